add_executable(reference_application application.c)
target_include_directories(reference_application PRIVATE ${CMAKE_SOURCE_DIR}/sdk/include)
target_link_libraries(reference_application PRIVATE mosaic_client)
add_dependencies(reference_application rocketmq) # for c_api_application.py

function(reference_wrapper name source)
	add_library(reference_${name} MODULE ${CMAKE_SOURCE_DIR}/${source})
	set_target_properties(reference_${name} PROPERTIES PREFIX "" OUTPUT_NAME ${name}
		LIBRARY_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}/plugins)
	target_include_directories(reference_${name} PRIVATE ${CMAKE_SOURCE_DIR}/sdk/include)
	add_dependencies(reference_application reference_${name})
endfunction()
reference_wrapper(store-cipher tests/plugins/store_cipher.c)
reference_wrapper(transport-allow examples/plugins/transport-allow.c)

mosaic_label(system reference_application)
set(run tests/production/reference/run $<TARGET_FILE:mosaic> --application $<TARGET_FILE:reference_application>)
# Each of about 100 commands and routes opens its own TLS connections. After every step, they would exceed five minutes.
mosaic_run(production_reference system COMMAND ${run} --rotate 4)
mosaic_run(production_large_reference system COMMAND ${run} --all)
set_tests_properties(production_large_reference PROPERTIES FIXTURES_REQUIRED interop TIMEOUT 5400)
set_property(TEST production_reference production_large_reference APPEND PROPERTY FIXTURES_REQUIRED release_28e1283d)
