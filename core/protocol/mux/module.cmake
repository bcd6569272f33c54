mosaic_module(USES base PUBLIC mux.h)
