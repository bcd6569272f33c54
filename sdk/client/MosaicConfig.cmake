# find_package(Mosaic) gives mosaic::client, the C client.
# This file runs in the caller's scope, so its variable has a name that the caller will not use.
get_filename_component(_mosaic_prefix "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)
if(NOT EXISTS "${_mosaic_prefix}/include/mosaic/client.h")
	# The package was found through a symbolic link, such as /lib -> /usr/lib.
	get_filename_component(_mosaic_prefix "${CMAKE_CURRENT_LIST_DIR}" REALPATH)
	get_filename_component(_mosaic_prefix "${_mosaic_prefix}/../../.." ABSOLUTE)
endif()
if(NOT TARGET mosaic::client)
	add_library(mosaic::client SHARED IMPORTED)
	set_target_properties(mosaic::client PROPERTIES
		IMPORTED_LOCATION "${_mosaic_prefix}/lib/libmosaic.so"
		INTERFACE_INCLUDE_DIRECTORIES "${_mosaic_prefix}/include")
endif()
unset(_mosaic_prefix)
