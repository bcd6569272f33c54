mosaic_plugin(coord-raft
	SOURCES coord_raft.c server.c operations.c formation.c members.c table.c engine.c outgoing.c
		messages.c state.c links.c link_tls.c fields.c
	LIBS resolver_common tls_common lib::raft lib::deflate lib::uv pthread)

# The system's loader does not know the unpacked library, so an installation gets a private copy.
option(MOSAIC_BUNDLE_RAFT "install libraft with coord-raft if it comes from build/raft-root" ON)
if(NOT TARGET coord-raft OR NOT MOSAIC_raft_LIBRARY MATCHES "/build/raft-root/")
	return()
endif()
set_target_properties(coord-raft PROPERTIES INSTALL_RPATH_USE_LINK_PATH OFF)
if(MOSAIC_BUNDLE_RAFT)
	file(REAL_PATH ${MOSAIC_raft_LIBRARY} library)
	install(FILES ${library} DESTINATION lib/mosaic RENAME libraft.so.0)
	set_target_properties(coord-raft PROPERTIES INSTALL_RPATH "$ORIGIN/..")
endif()
