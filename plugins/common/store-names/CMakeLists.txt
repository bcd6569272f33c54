# Shared by the stores: which stream has which name.
add_library(store_names STATIC names.c)
target_include_directories(store_names PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${mosaic_SOURCE_DIR}/sdk/include)
