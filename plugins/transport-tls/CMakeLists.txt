mosaic_plugin(transport-tls
	SOURCES transport_tls.c credentials.c self_signed.c reload.c session.c records.c handshake.c
		queue.c identity.c
	LIBS tcp_common tls_common)
