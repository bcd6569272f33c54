target_link_libraries(module_namesrv PUBLIC z)
