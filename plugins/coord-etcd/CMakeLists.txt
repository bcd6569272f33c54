mosaic_plugin(coord-etcd SOURCES coord_etcd.c client.c gateway.c
	LIBS resolver_common lib::curl lib::jansson lib::nettle pthread)
