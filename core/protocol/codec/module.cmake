target_link_libraries(module_codec PUBLIC z lz4 zstd)
