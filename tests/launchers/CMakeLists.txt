# Proves that each launcher, and timed, fails a test whose process or thread misbehaves.
if(CMAKE_CROSSCOMPILING)
	return()
endif()
add_executable(launchers_stand_in stand_in.c)
set_target_properties(launchers_stand_in PROPERTIES OUTPUT_NAME mosaic)
target_link_libraries(launchers_stand_in PRIVATE pthread)

add_executable(launchers_user user.c)
target_link_libraries(launchers_user PRIVATE test_cases test_launcher ${CMAKE_DL_LIBS})

set(label unit)
if(MOSAIC_SANITIZE STREQUAL "thread")
	set(label thread)
endif()
mosaic_label(${label} launchers_stand_in launchers_user)
mosaic_run(launchers_selftest ${label} ENV "SANITIZER=${MOSAIC_SANITIZE}"
	COMMAND tests/launchers/selftest $<TARGET_FILE:launchers_stand_in> $<TARGET_FILE:launchers_user>)
