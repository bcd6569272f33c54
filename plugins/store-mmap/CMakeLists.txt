mosaic_plugin(store-mmap
	SOURCES store_mmap.c mmap_log.c log_ahead.c log_read.c log_sync.c log_zero.c log_guard.c
		log_remap.c log_buffer.c
	LIBS store_common)
