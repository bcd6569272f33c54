# The real program against everything that a socket, a disk or a configuration can do to it.
if(NOT TARGET mosaic)
	return()
endif()

add_library(robust_support STATIC client.c load.c)
target_compile_options(robust_support PRIVATE -Wno-conversion)
target_link_libraries(robust_support PUBLIC test_launcher lib::cmocka lib::jansson)

foreach(name wire clients disk lost_files config life ports replica retention)
	mosaic_test(robust_${name} test_${name}.c robust LIBS robust_support)
	add_dependencies(robust_${name} mosaic_program bad_good bad_wrong-major bad_no-symbol
		bad_undefined bad_lacks-operation bad_bad-default)
endforeach()

# What files and crashes are about, with the other store that has files.
foreach(name disk lost_files life)
	mosaic_run(robust_${name}_uring robust COMMAND robust_${name} ENV ROBUST_STORE=store-uring)
endforeach()
mosaic_run(robust_replica_uring robust COMMAND robust_replica
	ENV ROBUST_STORE=store-uring MOSAIC_CASE=a_killed_slave)

# The same with I/O threads. Only a configuration with a broker can take the server's own variable.
mosaic_run(robust_clients_threads robust COMMAND robust_clients ENV MOSAIC__BROKER__IO_THREADS=2)

# Every deployment of examples/clusters, with clients at work while its processes die and return.
file(GLOB modes CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/examples/clusters/*/broker-a.json)
foreach(mode ${modes})
	get_filename_component(mode ${mode} DIRECTORY)
	get_filename_component(mode ${mode} NAME)
	mosaic_run(robust_mode_${mode} robust COMMAND tests/robust/modes $<TARGET_FILE:mosaic> ${mode})
endforeach()
foreach(mode sync-sync async-async)
	mosaic_run(robust_promote_${mode} robust
		COMMAND tests/robust/modes $<TARGET_FILE:mosaic> two-pairs-${mode} promote)
endforeach()

foreach(store mmap uring)
	mosaic_run(robust_cold_readers_${store} robust
		COMMAND tests/robust/cold_readers $<TARGET_FILE:mosaic> store-${store})
endforeach()
mosaic_run(robust_port_reservation robust COMMAND tests/support/test_ports)
mosaic_run(robust_relay robust COMMAND tests/robust/relay $<TARGET_FILE:mosaic>)
mosaic_run(robust_endpoint robust COMMAND tests/robust/endpoint $<TARGET_FILE:mosaic>)
mosaic_run(robust_endpoint_health robust COMMAND tests/robust/endpoint_health $<TARGET_FILE:mosaic>)
mosaic_run(robust_endpoint_tenants robust
	COMMAND tests/robust/endpoint_tenants $<TARGET_FILE:mosaic>)

# Every set of plugins that `mosaic check` takes.
mosaic_run(robust_matrix_failures matrix COMMAND tests/robust/matrix_failures $<TARGET_FILE:mosaic>)
mosaic_run(robust_matrix_broken_plugins matrix
	COMMAND tests/robust/matrix_broken_plugins $<TARGET_FILE:mosaic>)
mosaic_run(robust_matrix matrix COMMAND tests/robust/matrix $<TARGET_FILE:mosaic> ${CMAKE_BINARY_DIR}/matrix.xml)
mosaic_run(robust_matrix_pairwise matrix
	COMMAND tests/robust/matrix $<TARGET_FILE:mosaic> ${CMAKE_BINARY_DIR}/matrix-pairwise.xml --pairwise)
mosaic_run(robust_matrix_threads matrix
	COMMAND tests/robust/matrix $<TARGET_FILE:mosaic> ${CMAKE_BINARY_DIR}/matrix-threads.xml
		"\"store\":\"store-mmap\",\"flush\":\"flush-async\",\"replication\":\"repl-sync\",\"balance\":\"lb-hash\""
	ENV TEST_IO_THREADS=2)
mosaic_label(matrix mosaic_program)

# Only where races are seen: elsewhere it shows nothing that the programs above do not.
if(MOSAIC_SANITIZE STREQUAL "thread")
	mosaic_test(robust_threads test_threads.c thread LIBS robust_support)
	add_dependencies(robust_threads mosaic_program)
	mosaic_test(robust_tsan_close test_tsan_close.c thread LIBS lib::uv)
	# Its races are intended, so timed must not collect their reports.
	set_property(TEST robust_tsan_close APPEND PROPERTY ENVIRONMENT TSAN_OPTIONS=log_path=stderr)
endif()
