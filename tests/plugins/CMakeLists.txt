# The plugins themselves, linked in, against a host whose clock the test moves.
mosaic_test(plugins_flush test_flush.c unit LIBS test_support plugin_flush_sync plugin_flush_async)
target_sources(plugins_flush PRIVATE fake_log.c)
mosaic_test(plugins_balance test_balance.c unit LIBS test_support plugin_lb_roundrobin
	plugin_lb_hash)
mosaic_test(plugins_sql92 test_sql92.c unit LIBS test_support plugin_filter_sql92)
mosaic_test(plugins_acl test_acl.c unit LIBS test_support test_files plugin_auth_acl)
mosaic_test(plugins_pace test_pace.c unit LIBS test_support store_common)
mosaic_test(plugins_frames test_frames.c unit LIBS test_support transport_common)
mosaic_test(plugins_repl_rules test_repl_rules.c unit LIBS repl_common)
mosaic_run(plugins_macro unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/macro)
mosaic_run(plugins_outside unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/outside)
if(NOT MOSAIC_SANITIZE AND NOT CMAKE_CROSSCOMPILING) # cc links what is installed
	mosaic_run(plugins_new unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/new)
	mosaic_run(plugins_blocking unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/blocking)
endif()
add_custom_target(plugins_blocking DEPENDS mosaic_program)
add_custom_target(plugins_new DEPENDS mosaic_program mosaic-plugin-kit)
add_custom_target(plugins_outside DEPENDS mosaic_program mosaic-plugin-kit)
mosaic_label(unit plugins_new plugins_outside)
mosaic_test(plugins_bad_flush test_bad_flush.c unit LIBS robust_support)
add_dependencies(plugins_bad_flush mosaic_program bad_flush_early bad_flush_closes-twice
	bad_flush_never-closes)
mosaic_run(plugins_tls unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/tls $<TARGET_FILE:mosaic>)
mosaic_run(plugins_access unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/access $<TARGET_FILE:mosaic>)
mosaic_test(plugins_hooks test_hooks.c unit LIBS module_hooks module_broker test_support test_files
	plugin_store_memory plugin_filter_tag plugin_filter_sql92 plugin_hook_audit plugin_hook_quota)
mosaic_inside(plugins_hooks PRIVATE broker log)
if(NOT MOSAIC_SANITIZE AND NOT CMAKE_CROSSCOMPILING) # cc builds the example
	mosaic_run(plugins_hooks_installed unit COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/hooks)
endif()
add_custom_target(plugins_hooks_installed DEPENDS mosaic_program mosaic-plugin-kit)
