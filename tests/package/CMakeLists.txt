# Debian's packages, on a system that has nothing else. It builds them itself: from a copy, as dpkg does.
if(NOT MOSAIC_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
	mosaic_run(package_install package COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install)
	set_tests_properties(package_install PROPERTIES TIMEOUT 1800) # compiles everything

	add_executable(package_confine confine.c)
	mosaic_label(package package_confine)
	mosaic_run(package_release package COMMAND tests/package/release $<TARGET_FILE:package_confine>)
	# It compiles everything twice, and shares build/package with package_install.
	set_tests_properties(package_release PROPERTIES TIMEOUT 3600 RUN_SERIAL ON)

	mosaic_label(debian13 package_confine)
	mosaic_run(package_debian13 debian13 COMMAND tests/package/debian13 $<TARGET_FILE:package_confine>)

	mosaic_label(ubuntu package_confine)
	mosaic_run(package_ubuntu22 ubuntu COMMAND tests/package/ubuntu $<TARGET_FILE:package_confine> jammy)
	mosaic_run(package_ubuntu24 ubuntu COMMAND tests/package/ubuntu $<TARGET_FILE:package_confine> noble)
	# Each compiles everything, on all cores.
	set_tests_properties(package_ubuntu22 package_ubuntu24 PROPERTIES TIMEOUT 3600 RUN_SERIAL ON)

	mosaic_run(package_manual unit COMMAND tests/package/manual)
	mosaic_label(unit mosaic_product)
endif()
