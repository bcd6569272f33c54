# Built only for the plugins that link it, because OpenSSL is optional.
add_library(tls_common STATIC EXCLUDE_FROM_ALL tls_context.c tls_check.c)
target_include_directories(tls_common PUBLIC ${CMAKE_CURRENT_SOURCE_DIR}
	${mosaic_SOURCE_DIR}/sdk/include)
target_link_libraries(tls_common PUBLIC lib::ssl lib::crypto)
