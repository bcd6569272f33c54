mosaic_module(USES plugin dispatch rpc mux wire base)
