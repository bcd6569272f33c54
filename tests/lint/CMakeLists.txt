# Rules that a reader would have to remember otherwise. Only in the plain build with gcc.
if(MOSAIC_SANITIZE)
	return()
endif()

function(lint_test name)
	mosaic_run(lint_${name} lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${name} ${ARGN})
endfunction()

lint_test(layers ${CMAKE_SOURCE_DIR})
lint_test(names ${CMAKE_SOURCE_DIR})
lint_test(events ${CMAKE_SOURCE_DIR})
lint_test(headers ${CMAKE_SOURCE_DIR})
lint_test(manual ${CMAKE_SOURCE_DIR})
lint_test(guide ${CMAKE_SOURCE_DIR})
lint_test(same_blocks ${CMAKE_SOURCE_DIR}/README.md ${CMAKE_SOURCE_DIR}/README.zh-CN.md)
foreach(page tutorial production)
	mosaic_run(lint_same_blocks_${page} lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/same_blocks
		${CMAKE_SOURCE_DIR}/docs/${page}.md ${CMAKE_SOURCE_DIR}/docs/zh-CN/${page}.md)
endforeach()
lint_test(budgets ${CMAKE_SOURCE_DIR})
lint_test(tour ${CMAKE_SOURCE_DIR})
lint_test(links ${CMAKE_SOURCE_DIR})
lint_test(format ${CMAKE_SOURCE_DIR})
lint_test(machine ${CMAKE_SOURCE_DIR})
lint_test(structs ${CMAKE_SOURCE_DIR})

# The core is the lowest layer, so all its objects link with third-party libraries and the build id alone.
get_property(core GLOBAL PROPERTY MOSAIC_CORE_LIBS)
mosaic_third_party(third_party ${core})
list(TRANSFORM core REPLACE ".+" "$<TARGET_OBJECTS:\\0>" OUTPUT_VARIABLE core_objects)
file(CONFIGURE OUTPUT core_alone.c CONTENT "int main(void) { return 0; }\n")
add_executable(core_alone ${CMAKE_CURRENT_BINARY_DIR}/core_alone.c ${core_objects})
target_link_libraries(core_alone PRIVATE locked_build_id ${third_party})
mosaic_run(lint_core_alone lint COMMAND core_alone)
mosaic_label(lint core_alone)

lint_test(locked ${CMAKE_BINARY_DIR})
lint_test(exports ${CMAKE_BINARY_DIR})
lint_test(globals ${CMAKE_BINARY_DIR})
lint_test(circles ${CMAKE_BINARY_DIR})
# At low priority, because this test keeps every core busy for minutes beside other tests.
mosaic_run(lint_linters linters
	COMMAND nice -n 19 ${CMAKE_CURRENT_SOURCE_DIR}/linters --build ${CMAKE_BINARY_DIR})
set_tests_properties(lint_linters PROPERTIES COST 20) # long: start it first
lint_test(selftest)
mosaic_run(lint_selftest_linters linters COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/selftest_linters)
lint_test(dev_setup ${CMAKE_SOURCE_DIR})
