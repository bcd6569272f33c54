# Whole clusters in one thread under a virtual clock, label `sim`.
set(memory malloc calloc realloc free strdup)

# The store as it is, but what its disks hold outlives a node: it is not noted as the node's.
add_library(sim_store STATIC
	${CMAKE_SOURCE_DIR}/plugins/store-memory/store_memory.c
	${CMAKE_SOURCE_DIR}/plugins/store-memory/operations.c
	${CMAKE_SOURCE_DIR}/plugins/store-memory/streams.c
	${CMAKE_SOURCE_DIR}/plugins/store-memory/disk.c
	${CMAKE_SOURCE_DIR}/plugins/common/store-names/names.c)
target_include_directories(sim_store PRIVATE ${CMAKE_SOURCE_DIR}/sdk/include
	${CMAKE_SOURCE_DIR}/plugins/common/store-names)
target_compile_definitions(sim_store PRIVATE MOSAIC_PLUGIN_SYMBOL=mosaic_plugin_store_memory)
foreach(name ${memory})
	target_compile_definitions(sim_store PRIVATE ${name}=__real_${name})
endforeach()

# The world without a cluster in it.
add_library(sim_world STATIC simhost.c event_queue.c simnet.c
	$<IF:$<BOOL:${MOSAIC_SANITIZE}>,simheap.c,simheap_regions.c>)
# The compiler assumes that malloc() reads no variable that it can see, such as the current owner.
set_source_files_properties(simheap_regions.c PROPERTIES COMPILE_OPTIONS -fno-lto)
target_include_directories(sim_world PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_compile_options(sim_world PRIVATE -Wno-conversion)
target_link_libraries(sim_world PUBLIC all_features module_node lib::jansson)
mosaic_inside(sim_world PUBLIC node)
foreach(name ${memory})
	target_link_options(sim_world INTERFACE -Wl,--wrap=${name})
endforeach()

add_library(sim_cluster STATIC cluster.c cold_reads.c disk_copy.c simclient.c model.c scene.c
	failover_scene.c consumer_scene.c)
target_include_directories(sim_cluster PUBLIC ${CMAKE_SOURCE_DIR}/plugins/store-memory
	${CMAKE_SOURCE_DIR}/plugins/common/store-names)
target_compile_options(sim_cluster PRIVATE -Wno-conversion)
target_link_libraries(sim_cluster PUBLIC sim_world sim_store lib::cmocka plugin_transport_memory
	plugin_flush_sync plugin_flush_async plugin_repl_async plugin_repl_sync test_coord_memory
	module_replica module_coordinator)

file(GLOB roles CONFIGURE_DEPENDS roles/*.c failover/*.c small_disk/*.c)
add_executable(sim sim_main.c scenario.c year.c group.c mutants.c quiet_log.c ${roles})
mosaic_tool_sources(sim ${mosaic_promotion_sources})
foreach(rule gather_nothing succession_judge succession_has_quorum succession_cuts)
	target_link_options(sim PRIVATE -Wl,--wrap=${rule}) # mutants.c
endforeach()
foreach(rule change_apply_record replica_has_tables replica_may_serve_tables changes_replay_from
		deleted_request_rebuild log_raise_queue align_account align_replay)
	target_link_options(sim PRIVATE -Wl,--wrap=${rule}) # roles/mutants.c
endforeach()
target_link_options(sim PRIVATE -Wl,--wrap=host_log) # quiet_log.c
if(MOSAIC_ONLY_SIMULATOR)
	target_link_options(sim PRIVATE -Wl,--wrap=register_body_decode)
	target_sources(sim PRIVATE registration_cache.c)
	mosaic_inside(sim PRIVATE namesrv)
	# The linker cannot wrap a call that link-time optimization has resolved.
	set_source_files_properties(${CMAKE_SOURCE_DIR}/core/namesrv/register_body.c
		DIRECTORY ${CMAKE_SOURCE_DIR} PROPERTIES COMPILE_OPTIONS -fno-lto)
endif()
target_compile_options(sim PRIVATE -Wno-conversion)
target_link_libraries(sim PRIVATE sim_cluster)
mosaic_inside(sim PRIVATE pop)

mosaic_test(sim_transport_memory test_transport_memory.c contract
	LIBS sim_world plugin_transport_memory)

# Replication plugins on logs without brokers.
add_library(sim_replicas STATIC replicas.c)
target_compile_options(sim_replicas PRIVATE -Wno-conversion)
target_link_libraries(sim_replicas PUBLIC sim_world plugin_transport_memory plugin_repl_async
	plugin_repl_sync)
mosaic_test(sim_replicas_scenes test_replicas.c contract LIBS sim_replicas)
mosaic_test(sim_replicas_chaos test_replicas_chaos.c sim LIBS sim_replicas)
foreach(rule repl_meet repl_common_end repl_frame_bytes)
	target_link_options(sim_replicas_chaos PRIVATE -Wl,--wrap=${rule})
endforeach()

# The broker's rig as master and slave, which are killed as nodes are.
mosaic_test(sim_timers test_timers.c sim LIBS test_support sim_world sim_store
	plugin_filter_tag plugin_filter_sql92 lib::jansson)
mosaic_inside(sim_timers PRIVATE log timer)

# Whole brokers that copy from each other.
foreach(name repair succession stand_in operations metadata consumers forwarding relay group_start)
	mosaic_test(sim_${name} test_${name}.c sim LIBS sim_cluster)
endforeach()
target_link_options(sim_consumers PRIVATE -Wl,--wrap=document_saves_version)
target_link_options(sim_metadata PRIVATE -Wl,--wrap=changes_allow_offsets)
target_link_options(sim_repair PRIVATE -Wl,--wrap=reply_end_copy)

# Automatic failover, step by step, with a mutant for each of the rules F1 to F10.
foreach(name unconfirmed
		failover failover_rules health replaced_master lost_files lost_record recreation
		first_record ordered_ack slow_slave give_way)
	mosaic_test(sim_${name} test_${name}.c sim LIBS sim_cluster)
endforeach()
target_sources(sim_failover_rules PRIVATE failover_mutants.c)
foreach(rule replica_open replica_require in_sync_required membership_remove membership_is_proven
		election_judge election_propose election_cuts election_write_back_awaits
		lock_log_replay changes_wait)
	target_link_options(sim_failover_rules PRIVATE -Wl,--wrap=${rule})
endforeach()

# Consumer offsets across failovers, with a mutant for each of the rules M9 to M13 and F15.
mosaic_test(sim_state test_state.c sim LIBS sim_cluster)
target_link_libraries(sim_state PRIVATE module_monitor)
mosaic_inside(sim_state PRIVATE offsets)
foreach(rule offsets_plan_checkpoint state_copy_from_elected valid_ends_note_loss
		valid_ends_note_recreation changes_confirm_role changes_wait failover_refuses_read
		valid_ends_record_all offsets_tell_reset changes_may_lose_reset replica_report_read)
	target_link_options(sim_state PRIVATE -Wl,--wrap=${rule})
endforeach()

# Races and power cuts, reproduced with exact faults.
add_library(sim_fault_scene OBJECT fault_scene.c)
target_compile_options(sim_fault_scene PRIVATE -Wno-conversion)
target_link_libraries(sim_fault_scene PUBLIC sim_cluster)
target_link_options(sim_fault_scene INTERFACE -Wl,--wrap=dispatch_request)
foreach(name terms lock_races handover slave_offsets restarts outdated_record epoch_adoption
		planned_stop readiness store_faults polled_master slow_namesrv carryover lite held_address)
	mosaic_test(sim_${name} test_${name}.c sim LIBS sim_fault_scene)
endforeach()
mosaic_inside(sim_carryover PRIVATE cluster)
target_link_options(sim_held_address PRIVATE -Wl,--wrap=question_ask)
mosaic_inside(sim_epoch_adoption PRIVATE log)
target_link_options(sim_polled_master PRIVATE -Wl,--wrap=jw_put_bool,--wrap=table_fetch_begin)

# Rescued messages in a replica group, with mutants for the rules F18 to F20.
mosaic_test(sim_retention_replicas test_retention_replicas.c sim LIBS sim_fault_scene)
target_sources(sim_retention_replicas PRIVATE stuck_backlog.c)
target_link_options(sim_retention_replicas PRIVATE
	-Wl,--wrap=rescue_peers_forbid,--wrap=retention_move_below,--wrap=retention_secure)

mosaic_test(sim_rescue_replicas test_rescue_replicas.c sim LIBS sim_fault_scene)
target_sources(sim_rescue_replicas PRIVATE stuck_backlog.c)
foreach(rule rescue_peers_forbid rescue_judge_slave rescue_copy_has_all rescue_copy_is_starting
		rescue_peers_need_log replica_report_write)
	target_link_options(sim_rescue_replicas PRIVATE -Wl,--wrap=${rule})
endforeach()

mosaic_test(sim_rescue_pairs test_rescue_pairs.c sim LIBS sim_fault_scene)
target_sources(sim_rescue_pairs PRIVATE stuck_backlog.c)
target_link_options(sim_rescue_pairs PRIVATE
	-Wl,--wrap=rescue_adopt,--wrap=retention_rescue_free_bytes)

add_library(sim_gateway_scene STATIC gateway_scene.c)
target_compile_options(sim_gateway_scene PRIVATE -Wno-conversion)
target_link_libraries(sim_gateway_scene PUBLIC sim_cluster module_gateway)

# Every transition of a replica's state machine.
mosaic_test(sim_machine test_machine.c sim LIBS sim_cluster)
target_link_options(sim_machine PRIVATE -Wl,--wrap=states_allow)

# The restart of lost pulls at a restarted replica.
mosaic_test(sim_pull_restart test_pull_restart.c sim LIBS sim_cluster)
mosaic_inside(sim_pull_restart PRIVATE replica)
target_link_options(sim_pull_restart PRIVATE
	-Wl,--wrap=pull_restart_takes,--wrap=clients_wake_group,--wrap=call_begin
	-Wl,--wrap=clients_add_consumer)

# Run-time settings of a replica group.
mosaic_test(sim_settings test_settings.c sim LIBS sim_cluster)

# The cost of idle consumer groups.
mosaic_test(sim_full_disk test_full_disk.c sim LIBS sim_cluster)
mosaic_test(sim_idle_groups test_idle_groups.c sim LIBS sim_cluster)
mosaic_inside(sim_idle_groups PRIVATE offsets)
target_link_options(sim_idle_groups PRIVATE -Wl,--wrap=offsets_write,--wrap=offsets_set_copied)

# Memory and metadata files while tenants come and go.
mosaic_test(sim_churn test_churn.c sim LIBS sim_cluster plugin_auth_acl)

# Brokers that lack features.
mosaic_test(sim_features test_features.c sim LIBS sim_cluster)
target_link_libraries(sim_features PRIVATE sim_gateway_scene)

# The host side of gateways, in a cluster with two masters.
foreach(name gateway gateway_balance gateway_calls gateway_cluster gateway_mixed_groups
		gateway_repeats gateway_revocation)
	mosaic_test(sim_${name} test_${name}.c sim LIBS sim_cluster)
	target_link_libraries(sim_${name} PRIVATE sim_gateway_scene)
endforeach()
target_link_libraries(sim_unconfirmed PRIVATE sim_gateway_scene)
target_link_libraries(sim_gateway_calls PRIVATE plugin_filter_tag)
target_link_libraries(sim_gateway_mixed_groups PRIVATE plugin_filter_tag)
target_link_options(sim_gateway_cluster PRIVATE -Wl,--wrap=link_send -Wl,--wrap=check_access)
mosaic_inside(sim_gateway_repeats PRIVATE messages)

# Remoting clients that use only an endpoint.
add_library(sim_endpoint_scene STATIC endpoint_scene.c)
target_compile_options(sim_endpoint_scene PRIVATE -Wno-conversion)
target_link_libraries(sim_endpoint_scene PUBLIC sim_fault_scene sim_gateway_scene)
mosaic_test(sim_endpoint_choice test_endpoint_choice.c sim LIBS sim_endpoint_scene)
mosaic_test(sim_endpoint test_endpoint.c sim LIBS sim_endpoint_scene)
mosaic_test(sim_endpoint_consumers test_endpoint_consumers.c sim LIBS sim_endpoint_scene)
target_link_libraries(sim_endpoint_consumers PRIVATE plugin_filter_tag)
mosaic_test(sim_endpoint_ports test_endpoint_ports.c sim LIBS sim_endpoint_scene)
mosaic_test(sim_endpoint_serving test_endpoint_serving.c sim LIBS sim_endpoint_scene)
target_link_libraries(sim_endpoint_serving PRIVATE module_monitor)
target_link_options(sim_endpoint_serving PRIVATE -Wl,--wrap=broker_service_create)

# The relay's links, with a scripted client and scripted masters.
add_library(sim_link_scene OBJECT link_scene.c)
target_compile_options(sim_link_scene PRIVATE -Wno-conversion)
target_link_libraries(sim_link_scene PUBLIC sim_world lib::cmocka module_relay)
target_link_options(sim_link_scene INTERFACE
	-Wl,--wrap=link_open,--wrap=link_cancel,--wrap=guard_conn_set_receiver)
foreach(name lost_links departed_clients link_pool)
	mosaic_test(sim_${name} test_${name}.c sim LIBS sim_link_scene)
endforeach()
foreach(name mux_create mux_open mux_retire mux_is_retired mux_n_links mux_last_input_ns
		mux_link_set_receiver guard_link_open guard_conn_precedes_reload)
	target_link_options(sim_link_pool PRIVATE -Wl,--wrap=${name})
endforeach()

# Hundreds of clients whose links share connections.
mosaic_test(sim_fleet test_fleet.c sim LIBS sim_endpoint_scene)
mosaic_test(sim_relayed_service test_relayed_service.c sim LIBS sim_endpoint_scene)

# Every reader of routes while a NameServer fails.
mosaic_test(sim_namesrv_query test_namesrv_query.c sim LIBS sim_endpoint_scene)
mosaic_inside(sim_namesrv_query PRIVATE cluster)

# Strangers, copies, backups and forced promotions, with mutants for the rules F11 to F14.
mosaic_test(sim_identity test_identity.c sim LIBS sim_cluster)
mosaic_inside(sim_identity PRIVATE namesrv)
foreach(rule namesrv_objects replica_claim_is_stranger group_record_is_unrelated admission_judge
		failover_memory_set_store_id lineage_compare election_unlisted_allow_write_back
		election_is_rolled_back lease_holds)
	target_link_options(sim_identity PRIVATE -Wl,--wrap=${rule})
endforeach()

# The real logic of `mosaic promote` against whole brokers.
mosaic_test(sim_promote test_promote.c sim LIBS sim_fault_scene)
target_sources(sim_promote PRIVATE stuck_backlog.c)
target_link_options(sim_promote PRIVATE -Wl,--wrap=retention_move_below)
mosaic_tool_sources(sim_promote ${mosaic_promotion_sources})

# The states of `mosaic admin why` against what the consumers have received.
mosaic_test(sim_why test_why.c sim LIBS sim_cluster plugin_filter_tag)
mosaic_tool_sources(sim_why admin/why/why_state admin/why/why_events)

# The tasks of `mosaic mirror` between two clusters.
file(GLOB mirror CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tools/mirror/*.c)
list(FILTER mirror EXCLUDE REGEX "/(mirror|monitor|report)[.]c$")
add_library(sim_mirror_tasks STATIC ${mirror})
mosaic_tool_sources(sim_mirror_tasks admin/session/system_names common/command common/output
	common/response_text)
target_link_libraries(sim_mirror_tasks PUBLIC client_objects module_node)
mosaic_test(sim_mirror_timers test_mirror_timers.c sim IN_ORDER LIBS sim_mirror_tasks sim_cluster)
target_sources(sim_mirror_timers PRIVATE mirror_scene.c)
mosaic_test(sim_mirror test_mirror.c sim IN_ORDER LIBS sim_mirror_tasks sim_cluster)
target_sources(sim_mirror PRIVATE mirror_scene.c)
mosaic_test(sim_mirror_account test_mirror_account.c sim IN_ORDER LIBS sim_mirror_tasks sim_cluster)
target_sources(sim_mirror_account PRIVATE mirror_scene.c)

add_subdirectory(archive)

# A build with a sanitizer or without optimization gets fewer seeds; more are run by hand:
# sim --runs 100000.
set(runs 40)
set(repeated_runs 5)
if(MOSAIC_SANITIZE OR (CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT MOSAIC_COVERAGE))
	set(runs 3)
	set(repeated_runs 1)
endif()
# seeded_test(NAME LABEL FIRST RUNS OPTION...)   CI runs a part of these seeds, and --all draws others
function(seeded_test name label first runs)
	mosaic_run(${name} ${label} COMMAND tests/support/seeded ${first} ${runs}
		$<TARGET_FILE:sim> --seed %SEED% --runs %RUNS% ${ARGN})
endfunction()
mosaic_label(sim sim)
seeded_test(sim_scenarios sim 1 ${runs})
seeded_test(sim_same_seed_same_run sim 1 ${repeated_runs} --twice)
foreach(scenario single pair manual trio)
	seeded_test(sim_disk-${scenario} sim 1 2 --scenario disk-${scenario})
endforeach()
seeded_test(sim_disk-filled sim 1 12 --scenario disk-filled)
mosaic_run(sim_sweep sim COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_sweep $<TARGET_FILE:sim>)

if(MOSAIC_SANITIZE)
	return()
endif()

# Label `seeds`: runs of a master with its slaves, in parts that several cores can share.
set(MOSAIC_SEEDS_PERCENT 15 CACHE STRING "percentage of the simulator's seeds that the label `seeds` runs")
mosaic_label(seeds sim)
mosaic_run(sim_mutants_are_found seeds COMMAND sim --mutants --runs 500)
mosaic_run(sim_fixes_match lint COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_fixes)
mosaic_run(sim_fixes_are_tested seeds
	COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/check_fixes --build ${CMAKE_BINARY_DIR})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS fixes.ini)
file(STRINGS fixes.ini tests_of_fixes REGEX "^test = ")
list(TRANSFORM tests_of_fixes REPLACE "^test = " "")
mosaic_label(seeds ${tests_of_fixes})
function(seeds_test scenario first runs)
	math(EXPR runs "${runs} * ${MOSAIC_SEEDS_PERCENT} / 100")
	seeded_test(seeds_${scenario}_${first} seeds ${first} ${runs} --scenario ${scenario})
endfunction()
foreach(scenario pair-async pair-sync pair-promote pair-disks pair-trimmed trio trio-promote
		trio-async)
	seeds_test(${scenario} 1001 1600)
endforeach()
foreach(scenario pair durable trio acks2 async full)
	seeds_test(roles-${scenario} 1 1150)
endforeach()
seeds_test(roles-history 1 300)
foreach(scenario pair strict trio synced)
	seeds_test(failover-${scenario} 1 667)
	seeded_test(seeds_swarm-${scenario} seeds 1 25 --scenario failover-${scenario} --swarm)
endforeach()
foreach(scenario single pair manual trio)
	seeds_test(disk-${scenario} 1 400)
endforeach()
