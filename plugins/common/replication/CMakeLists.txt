# Shared by the replication plugins; obeys the plugins' rule: sdk/include only.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
add_library(repl_common STATIC ${sources})
target_include_directories(repl_common PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
	${mosaic_SOURCE_DIR}/sdk/include)
