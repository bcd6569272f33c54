# mosaic_fuzz(NAME LIBS LIB...)   fuzz_NAME.c over corpus/NAME
#
# MOSAIC_FUZZ=ON (clang): a libFuzzer program that searches for some seconds. What it finds stays in
# the build folder; files worth keeping are copied into corpus/NAME by hand. Otherwise the corpus is
# replayed once, as a unit test.
function(mosaic_fuzz name)
	cmake_parse_arguments(F "" "" "LIBS" ${ARGN})
	set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
	if(MOSAIC_FUZZ)
		set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${name})
		file(MAKE_DIRECTORY ${found})
		add_executable(fuzz_${name} fuzz_${name}.c)
		target_compile_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
		target_link_options(fuzz_${name} PRIVATE -fsanitize=fuzzer)
		# libFuzzer's default status for a failure is 77, which ctest would report as a skip.
		mosaic_run(fuzz_${name} fuzz COMMAND tests/support/seeded 1 4 $<TARGET_FILE:fuzz_${name}>
			-error_exitcode=1 -max_total_time=5 -seed=%SEED%
			-max_len=4096 -timeout=5 -artifact_prefix=${found}/ ${found} ${corpus})
		mosaic_label(fuzz fuzz_${name})
	else()
		add_executable(fuzz_${name} fuzz_${name}.c replay.c)
		mosaic_run(fuzz_${name} unit COMMAND fuzz_${name} ${corpus})
		mosaic_label(unit fuzz_${name})
	endif()
	target_include_directories(fuzz_${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests)
	target_compile_options(fuzz_${name} PRIVATE -Wno-conversion)
	target_link_libraries(fuzz_${name} PRIVATE ${F_LIBS})
endfunction()

# Optimizing the whole broker would take much longer than all fuzzers run, so only the decoders are optimized.
foreach(decoder module_base module_wire plugin_filter_sql92 plugin_auth_acl plugin_gateway_grpc)
	if(MOSAIC_FUZZ AND TARGET ${decoder})
		target_compile_options(${decoder} PRIVATE -O1)
	endif()
endforeach()

mosaic_fuzz(frame LIBS module_wire)
mosaic_fuzz(header LIBS module_wire)
mosaic_fuzz(message LIBS module_wire)
mosaic_fuzz(props LIBS module_wire)
mosaic_fuzz(json LIBS module_wire)
mosaic_fuzz(mux LIBS module_mux test_support lib::cmocka)
mosaic_fuzz(sql92 LIBS test_support plugin_filter_sql92 lib::cmocka)
mosaic_fuzz(acl_users LIBS test_support plugin_auth_acl lib::jansson lib::cmocka)
mosaic_fuzz(acl_plain LIBS test_support plugin_auth_acl lib::cmocka)
mosaic_fuzz(register LIBS module_namesrv test_support)
mosaic_inside(fuzz_register PRIVATE namesrv)
mosaic_fuzz(bodies LIBS all_features test_support plugin_store_memory plugin_filter_tag
	plugin_filter_sql92 lib::cmocka)
mosaic_inside(fuzz_bodies PRIVATE log broker)
if(TARGET gateway-grpc)
	mosaic_fuzz(grpc LIBS test_grpc_rig)
endif()
