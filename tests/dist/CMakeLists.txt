# The tarball and the Python wheel. The tests build them in build/dist, with another compiler.
if(NOT MOSAIC_SANITIZE AND NOT CMAKE_CROSSCOMPILING AND CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
	add_executable(old_kernel old_kernel.c)
	mosaic_run(dist_tarball dist COMMAND tests/dist/tarball $<TARGET_FILE:old_kernel>)
	mosaic_run(dist_wheel dist COMMAND tests/process/run $<TARGET_FILE:mosaic> tests/dist/test_wheel.py)
	mosaic_label(dist old_kernel mosaic_program)
endif()
