target_link_libraries(module_node PUBLIC uv)
