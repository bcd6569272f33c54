# What mosaic_test() adds to cmocka: cases by name, skipped ones that are seen, callers of helpers.
add_library(test_cases OBJECT cases.c)
target_include_directories(test_cases PUBLIC ${CMAKE_SOURCE_DIR}/tests)
foreach(function main _skip _cmocka_run_group_tests)
	target_link_options(test_cases INTERFACE -Wl,--wrap=${function})
endforeach()

# Folders of tests, and the frames and stores in tests/vectors.
add_library(test_files STATIC scratch.c shell.c bad_disk.c vectors.c)
target_include_directories(test_files PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(test_files PRIVATE -Wno-conversion)
target_link_libraries(test_files PUBLIC module_base lib::jansson lib::z lib::cmocka)

# Fakes that unit tests of several floors share: a host with a manual clock, a transport in memory.
add_library(test_support STATIC fake_host.c fake_net.c)
target_include_directories(test_support PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(test_support PRIVATE -Wno-conversion)
target_link_libraries(test_support PUBLIC module_rpc module_wire module_base)

# A coordinator plugin whose store and faults the test controls.
add_library(test_coord_memory STATIC coord_memory.c)
target_include_directories(test_coord_memory PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(test_coord_memory PRIVATE -Wno-conversion)
target_link_libraries(test_coord_memory PUBLIC module_plugin module_base)

# Starts the program as a child process. launcher.sh and launcher.py do the same for scripts.
add_library(test_launcher STATIC launcher.c launcher_ports.c launcher_spawn.c)
target_compile_options(test_launcher PRIVATE -Wno-conversion)
target_link_libraries(test_launcher PUBLIC test_files)

# Defined here because the fuzz preset, which also uses it, does not read tests/plugins.
if(TARGET gateway-grpc)
	add_library(test_grpc_rig STATIC ../plugins/grpc/rig.c ../plugins/grpc/client.c
		../plugins/grpc/proto.c ../plugins/grpc/feed.c)
	target_compile_options(test_grpc_rig PRIVATE -Wno-conversion)
	target_link_libraries(test_grpc_rig PUBLIC test_support plugin_gateway_grpc)
endif()
