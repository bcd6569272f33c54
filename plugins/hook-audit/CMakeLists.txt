mosaic_plugin(hook-audit SOURCES hook_audit.c record.c writer.c)
