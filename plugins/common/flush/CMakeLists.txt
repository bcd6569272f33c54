# Shared by the flush plugins; obeys the plugins' rule: sdk/include only.
add_library(flush_common STATIC syncer.c)
target_include_directories(flush_common PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
	${mosaic_SOURCE_DIR}/sdk/include)
