# The image, the Compose files and the Helm chart of dist/. The image gets this build's binaries.
if(MOSAIC_SANITIZE OR CMAKE_CROSSCOMPILING OR NOT TARGET mosaic)
	return()
endif()
mosaic_label(containers mosaic_program)
set(image ${CMAKE_CURRENT_BINARY_DIR}/image)
mosaic_run(containers_image containers COMMAND tests/containers/build_image ${image} ${CMAKE_BINARY_DIR})
set_tests_properties(containers_image PROPERTIES FIXTURES_SETUP image)
foreach(name default compose rocketmq chart)
	mosaic_run(containers_${name} containers COMMAND tests/containers/${name} ${image})
	set_tests_properties(containers_${name} PROPERTIES FIXTURES_REQUIRED image)
endforeach()
mosaic_run(containers_podman containers COMMAND tests/containers/podman ${image} $<TARGET_FILE:mosaic>)
set_tests_properties(containers_podman PROPERTIES FIXTURES_REQUIRED image)
mosaic_run(containers_values containers COMMAND tests/containers/values $<TARGET_FILE:mosaic>)
# Not with the other linters, so that `./dev lint` needs no micromamba.
mosaic_run(containers_workflow containers COMMAND build/container-tools/bin/actionlint
	.github/workflows/ci.yml .github/workflows/release.yml)

# Clients time out after 3 s, so no other test may take the processors.
mosaic_label(kubernetes mosaic_program)
mosaic_run(containers_pods kubernetes COMMAND tests/containers/pods ${image})
set_tests_properties(containers_pods PROPERTIES FIXTURES_REQUIRED "image;interop" RUN_SERIAL ON TIMEOUT 1800)

# Only this test runs the Containerfile's first stage, which compiles everything.
mosaic_run(package_image package COMMAND tests/containers/build_image ${image}-from-source)
mosaic_run(package_image_runs package COMMAND tests/containers/default ${image}-from-source)
set_tests_properties(package_image PROPERTIES FIXTURES_SETUP image_from_source TIMEOUT 1800)
set_tests_properties(package_image_runs PROPERTIES FIXTURES_REQUIRED image_from_source)
