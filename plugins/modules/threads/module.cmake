mosaic_module(USES node config plugin loop base LIBS lib::uv)
mosaic_locked(modules/threads MODULES threads)
