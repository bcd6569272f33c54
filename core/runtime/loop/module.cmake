target_link_libraries(module_loop PUBLIC uv)
