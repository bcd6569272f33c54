# The test runner of ./dev, and the duration of CI.
if(MOSAIC_SANITIZE OR CMAKE_CROSSCOMPILING)
	return()
endif()
mosaic_run(dev_setup lint COMMAND tests/dev/setup ${CMAKE_SOURCE_DIR})
mosaic_run(dev_stages lint COMMAND tests/dev/stages ${CMAKE_SOURCE_DIR})
mosaic_run(dev_timed lint COMMAND tests/dev/timed $<TARGET_FILE:timed>)
mosaic_run(dev_seeded lint COMMAND tests/dev/seeded)
# Default tests, so that a change meets the budget and the rules before it reaches CI.
mosaic_run(dev_inputs unit COMMAND tools/dev/inputs check ${CMAKE_BINARY_DIR})
mosaic_run(dev_costs unit COMMAND tools/dev/costs predict ${CMAKE_BINARY_DIR})
