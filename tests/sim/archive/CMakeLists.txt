# Brokers whose archive plugin runs its real logic on a simulated bucket.
foreach(name reading failovers)
	mosaic_test(sim_archive_${name} test_${name}.c sim LIBS sim_cluster module_archive archive_common
		plugin_filter_tag plugin_filter_sql92)
	target_sources(sim_archive_${name} PRIVATE bucket.c archive_scene.c)
endforeach()

# mutate(FILE FROM TO...): links a copy of a source of archive_common in which the variable
# archive_mutant can turn an invariant off. If FROM has gone, the mutant is not caught.
function(mutate file)
	set(source ${mosaic_SOURCE_DIR}/plugins/common/archive/${file})
	set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
	file(READ ${source} text)
	while(ARGN)
		list(POP_FRONT ARGN from to)
		string(REPLACE "${from}" "${to}" text "${text}")
	endwhile()
	file(CONFIGURE OUTPUT mutant_${file} CONTENT "extern int archive_mutant;\n@text@" @ONLY)
	target_sources(sim_archive_failovers PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/mutant_${file})
endfunction()
mutate(sync.c "survey_start(&s->survey, &s->a->calls, NULL)"
	"archive_mutant == 2 ? (s->a->claim = s->claim, s->a->is_writer = true, end_round(s, 0, true))
		: survey_start(&s->survey, &s->a->calls, NULL)")
mutate(writer.c "if (instance_keeps_claim(w->a, &u->top))" "if (instance_keeps_claim(w->a, &u->top) || archive_mutant == 3)")
mutate(sweep.c "bool has_committed = " "bool has_committed = archive_mutant < 0 ? false : archive_mutant == 6 || "
	"instance_keeps_claim(s->a, &s->top)" "if (archive_mutant != 6) instance_keeps_claim(s->a, &s->top)")

if(MOSAIC_SANITIZE)
	return()
endif()
mosaic_label(seeds sim_archive_failovers)
mosaic_run(seeds_archive_failovers seeds COMMAND sim_archive_failovers ENV FAILOVERS=1000)
mosaic_run(seeds_archive_mutants seeds COMMAND sim_archive_failovers ENV MUTANTS=1)
