mosaic_module(USES dismissal relay node cluster metadata metrics config plugin access dispatch rpc mux wire base)
