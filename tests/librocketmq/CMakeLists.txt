# Each test_*.c uses librocketmq.so against the real program.
file(GLOB sources CONFIGURE_DEPENDS test_*.c)
foreach(source ${sources})
	get_filename_component(name ${source} NAME_WE)
	string(REPLACE test_ librocketmq_ name ${name})
	mosaic_test(${name} ${source} client LIBS robust_support rocketmq module_wire)
	target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests/robust)
	add_dependencies(${name} mosaic_program)
endforeach()
