cmake_minimum_required(VERSION 3.25)
project(mosaic VERSION 0.1.0 LANGUAGES C)

list(APPEND CMAKE_MODULE_PATH ${mosaic_SOURCE_DIR}/cmake)
if(NOT PROJECT_IS_TOP_LEVEL) # by FetchContent: only what the other project links is built
	set_property(DIRECTORY PROPERTY EXCLUDE_FROM_ALL ON)
endif()
include(options)   # compiler flags, sanitizers
include(floors)    # mosaic_floor(), mosaic_plugin()
include(man)       # mosaic_man()

# The floors, lowest first. Each sees the headers of the floors it names and no others; of those with
# PUBLIC only these.
mosaic_floor(base)
mosaic_floor(wire     USES base
	PUBLIC codes.h frame.h header.h json.h language.h light.h message.h property_lines.h props.h
	recall_handle.h receipt.h)
mosaic_floor(rpc      USES wire base)
mosaic_floor(dispatch USES rpc wire base)
mosaic_floor(loop     USES base
	PUBLIC host.h host_events.h host_loop.h logger.h loop_watch.h replace_file.h)
mosaic_floor(plugin   USES base
	PUBLIC compose.h guard.h kind.h loaded.h plugins.h probe.h problems.h)
mosaic_floor(config   USES plugin base PUBLIC config.h describe.h)
mosaic_floor(records  USES wire base)
mosaic_floor(index    USES records wire base PUBLIC index.h)
mosaic_floor(recovery USES index records wire base PUBLIC recovery.h)
mosaic_floor(log      USES recovery index records wire base
	PUBLIC deletions.h epoch_file.h epochs.h gate.h hide.h kept_tail.h lend.h log.h
	replica_port.h retention.h)
mosaic_floor(tables   USES log records rpc wire base
	PUBLIC attributes.h clients.h data_version.h deleted.h documents.h earlier_life.h groups.h
	identity.h limits.h locks.h modes.h names.h offsets.h stats.h subscription.h system_topics.h tables.h
	topics.h filters.h mappings.h agreement.h)
mosaic_floor(messages USES tables log records rpc wire base
	PUBLIC burst.h gather.h hold.h limits.h pulls.h send_back.h sends.h)
mosaic_floor(wait     USES messages tables log records rpc wire base)
mosaic_floor(delay    USES wait messages tables log records rpc wire base PUBLIC levels.h)
mosaic_floor(transaction USES wait messages tables log records rpc wire base PUBLIC transactions.h)
mosaic_floor(pop      USES wait messages tables log records rpc wire base PUBLIC pops.h)
mosaic_floor(timer    USES wait messages tables log records rpc wire base PUBLIC timers.h)
mosaic_floor(cluster  USES timer delay messages tables log records rpc wire base
	PUBLIC master_look.h question.h registrar.h roll_call.h roster.h stand_in.h state_copy.h
	succession.h neighbours.h)
mosaic_floor(reply    USES cluster messages tables log records rpc wire base PUBLIC replies.h)
mosaic_floor(moved    USES cluster messages tables log records rpc wire base PUBLIC moved.h)
mosaic_floor(control  USES cluster transaction pop timer delay messages tables log index records rpc wire base
	PUBLIC control.h requests.h settings.h)
mosaic_floor(broker   USES control moved cluster transaction pop reply timer delay wait messages tables log records dispatch rpc wire base
	PUBLIC broker.h keep.h role.h unfinished.h)
mosaic_floor(namesrv  USES dispatch rpc wire base PUBLIC namesrv.h)
mosaic_floor(node     USES broker control moved cluster transaction pop reply timer messages tables namesrv log index records config
	plugin loop dispatch rpc wire base PUBLIC kv_file.h node.h options.h requests_page.h)

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME broker) # beside it: client, plugin
add_subdirectory(plugins)
add_subdirectory(sdk/client)
add_subdirectory(sdk/kit)
add_subdirectory(sdk/plugin)
add_subdirectory(tools)
if(MOSAIC_TESTS)
	enable_testing()
	include(tests)     # mosaic_test(), mosaic_run(), mosaic_label()
	add_subdirectory(tests)
endif()

# cmake --build build/release --target uninstall: takes away what the last install has put there.
if(PROJECT_IS_TOP_LEVEL)
	add_custom_target(uninstall COMMAND ${CMAKE_COMMAND} -P ${mosaic_SOURCE_DIR}/cmake/uninstall.cmake
		WORKING_DIRECTORY ${mosaic_BINARY_DIR})
endif()
