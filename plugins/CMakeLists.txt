# One directory per plugin, each with a CMakeLists.txt that calls mosaic_plugin(). common/ holds the
# static libraries that plugins share.
file(GLOB files CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt
	${CMAKE_CURRENT_SOURCE_DIR}/common/*/CMakeLists.txt)
foreach(file ${files})
	get_filename_component(folder ${file} DIRECTORY)
	add_subdirectory(${folder})
endforeach()
