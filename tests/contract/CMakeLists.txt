# Contracts of the plugin kinds (rules STORE-.., TRANS-.. of sdk/include/mosaic), label `contract`.
foreach(name kit_transport kit_transport_tcp kit_transport_bytes kit_transport_limit
		kit_transport_proxy)
	mosaic_test(${name} ${name}.c contract LIBS plugin_transport_tcp module_threads module_node module_base)
	target_sources(${name} PRIVATE kit_transport_kit.c)
	if(NOT name STREQUAL kit_transport_proxy)
		mosaic_run(${name}_threads contract COMMAND ${name} ENV TEST_IO_THREADS=2)
	endif()
endforeach()
target_link_options(kit_transport_limit PRIVATE -Wl,--wrap=setsockopt)
mosaic_test(kit_gateway_proxy kit_gateway_proxy.c contract LIBS module_threads module_node module_base)

# Stores: every rule against every plugin.
add_library(kit_support STATIC loop_host.c store_kit.c)
target_include_directories(kit_support PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(kit_support PRIVATE -Wno-conversion)
find_package(Threads REQUIRED)
target_link_libraries(kit_support PUBLIC test_files module_plugin module_base lib::cmocka Threads::Threads)
mosaic_test(kit_store kit_store.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring plugin_store_memory)
mosaic_test(kit_store_files kit_store_files.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
target_sources(kit_store_files PRIVATE faults.c)
foreach(call openat posix_fallocate msync pwritev fdatasync fsync renameat io_uring_submit)
	target_link_options(kit_store_files PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_uring kit_store_uring.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
target_sources(kit_store_uring PRIVATE faults.c)
foreach(call openat posix_fallocate msync pwritev fdatasync fsync renameat io_uring_submit)
	target_link_options(kit_store_uring PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_buffers kit_store_buffers.c contract LIBS kit_support plugin_store_mmap plugin_store_uring)
target_sources(kit_store_buffers PRIVATE faults.c)
foreach(call openat posix_fallocate msync pwritev fdatasync fsync renameat io_uring_submit)
	target_link_options(kit_store_buffers PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_presence kit_store_presence.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
mosaic_test(kit_store_no_holes kit_store_no_holes.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
foreach(call lseek fallocate posix_fallocate pread pwritev fsync)
	target_link_options(kit_store_no_holes PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_vectors kit_store_vectors.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
mosaic_test(kit_store_pacing kit_store_pacing.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
target_link_options(kit_store_pacing PRIVATE -Wl,--wrap=nanosleep)
mosaic_test(kit_store_writeback kit_store_writeback.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
foreach(call sync_file_range syncfs fdatasync fsync pwritev openat fstatfs)
	target_link_options(kit_store_writeback PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_stalls kit_store_stalls.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
foreach(call posix_fallocate unlinkat fdatasync)
	target_link_options(kit_store_stalls PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_memory_limit kit_store_memory_limit.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
foreach(call msync fdatasync sync_file_range pwritev)
	target_link_options(kit_store_memory_limit PRIVATE -Wl,--wrap=${call})
endforeach()
mosaic_test(kit_store_reads kit_store_reads.c contract
	LIBS kit_support plugin_store_mmap plugin_store_uring)
foreach(call pread mincore posix_fadvise io_uring_submit sysconf)
	target_link_options(kit_store_reads PRIVATE -Wl,--wrap=${call})
endforeach()

# mosaic-plugin-kit: our plugins pass it, mutants do not.
add_library(store-lies MODULE store_lies.c)
set_target_properties(store-lies PROPERTIES PREFIX "")
target_include_directories(store-lies PRIVATE ${CMAKE_SOURCE_DIR}/sdk/include)
target_link_libraries(store-lies PRIVATE plugin_store_mmap)
target_link_options(store-lies PRIVATE -Wl,--wrap=msync)
add_library(auth-lies MODULE auth_lies.c)
set_target_properties(auth-lies PROPERTIES PREFIX "")
target_include_directories(auth-lies PRIVATE ${CMAKE_SOURCE_DIR}/sdk/include)
target_link_libraries(auth-lies PRIVATE plugin_auth_acl)
if(NOT MOSAIC_SANITIZE AND NOT CMAKE_CROSSCOMPILING) # they test the kit, and are compiled by cc
	mosaic_run(kit_mutants contract COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutants)
	add_custom_target(kit_mutants DEPENDS mosaic-plugin-kit store-lies auth-lies store-mmap
		transport-tcp flush-sync)
	mosaic_label(contract kit_mutants)
endif()
mosaic_run(kit_ours contract COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/ours)
add_custom_target(kit_ours DEPENDS mosaic-plugin-kit mosaic_program)
mosaic_label(contract kit_ours)
mosaic_run(kit_rules unit COMMAND tests/cli/same_output docs/plugin-rules.md $<TARGET_FILE:mosaic-plugin-kit> --rules)
mosaic_label(unit mosaic-plugin-kit)
