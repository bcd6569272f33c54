mosaic_module(
	USES base
	LIBS lib::ltdl
	PUBLIC compose.h guard.h guard_auth.h guard_coordinator.h guard_format.h guard_links.h
		guard_streams.h kind.h loaded.h plugins.h probe.h problems.h wrap.h)
