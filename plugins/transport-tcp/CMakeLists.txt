mosaic_plugin(transport-tcp SOURCES transport_tcp.c LIBS tcp_common)
