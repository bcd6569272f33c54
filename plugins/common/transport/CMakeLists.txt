# Shared by the transports; obeys the plugins' rule: sdk/include only.
add_library(transport_common STATIC frames.c)
target_include_directories(transport_common PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
	${mosaic_SOURCE_DIR}/sdk/include)
