add_library(resolver_common STATIC name_cache.c)
target_link_libraries(resolver_common PUBLIC pthread)
