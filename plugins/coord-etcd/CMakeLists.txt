# Optional, so that the other plugins build without libcurl's headers.
find_package(PkgConfig REQUIRED)
pkg_check_modules(ETCD_LIBS QUIET IMPORTED_TARGET libcurl>=7.85 jansson nettle)
if(NOT ETCD_LIBS_FOUND)
	message(STATUS "coord-etcd is not built: it needs libcurl 7.85 or later (Debian: libcurl4-gnutls-dev)")
	return()
endif()
mosaic_plugin(coord-etcd SOURCES coord_etcd.c client.c gateway.c LIBS PkgConfig::ETCD_LIBS pthread)
