mosaic_plugin(archive-s3 SOURCES archive_s3.c client.c http.c keys.c response.c signature.c sts.c
	LIBS archive_common resolver_common lib::curl lib::jansson lib::nettle pthread)
