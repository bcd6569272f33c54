mosaic_module()
