mosaic_module(USES relay node cluster metadata metrics config plugin access dispatch rpc mux wire base)
