# The set-up, the test runner and the release command of ./dev.
if(MOSAIC_SANITIZE OR CMAKE_CROSSCOMPILING)
	return()
endif()
mosaic_run(dev_setup lint COMMAND tests/dev/setup ${CMAKE_SOURCE_DIR})
mosaic_run(dev_stages lint COMMAND tests/dev/stages ${CMAKE_SOURCE_DIR})
mosaic_run(dev_release lint COMMAND tests/dev/release ${CMAKE_SOURCE_DIR})
mosaic_run(dev_timed lint COMMAND tests/dev/timed $<TARGET_FILE:timed>)
mosaic_run(dev_seeded lint COMMAND tests/dev/seeded)
