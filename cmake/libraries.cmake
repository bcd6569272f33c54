# Every third-party library. A target links lib::NAME; find_libraries.cmake explains the lookup.
# A comment names what sets the minimum version.
include(find_libraries)

#              NAME        pkg-config    minimum header                  Debian package
mosaic_library(uv          libuv         1.43    uv.h                    libuv1-dev) # uv_ip_name
mosaic_library(jansson     jansson       2.13    jansson.h               libjansson-dev)
mosaic_library(ltdl        libltdl       2.2     ltdl.h                  libltdl-dev) # lt_dlvtable
mosaic_library(nettle      nettle        3.6     nettle/siv-cmac.h       nettle-dev) # SIV-CMAC
target_include_directories(lib::nettle INTERFACE ${CMAKE_CURRENT_LIST_DIR}/include)
mosaic_library(deflate     libdeflate    1.0     libdeflate.h            libdeflate-dev)
mosaic_library(z           zlib          1.2     zlib.h                  zlib1g-dev)
mosaic_library(lz4         liblz4        1.8     lz4frame.h              liblz4-dev)
mosaic_library(zstd        libzstd       1.4     zstd.h                  libzstd-dev) # ZSTD_compress2
mosaic_library(yaml        yaml-0.1      0.1     yaml.h                  libyaml-dev)
mosaic_library(ssl         libssl        3.0     openssl/ssl.h           libssl-dev) # SSL_get0_peer_certificate
mosaic_library(crypto      libcrypto     3.0     openssl/core.h          libssl-dev) # EVP_PKEY_Q_keygen
mosaic_library(microhttpd  libmicrohttpd 0.9.71  microhttpd.h            libmicrohttpd-dev) # MHD_Result
mosaic_library(gnutls      gnutls        3.6.3   gnutls/gnutls.h         libgnutls28-dev) # gnutls_cert_retr_st
mosaic_library(protobuf-c  libprotobuf-c 1.3.3   protobuf-c/protobuf-c.h libprotobuf-c-dev)
mosaic_library(cmocka      cmocka        1.1.5   cmocka.h                libcmocka-dev)
mosaic_library(curl        libcurl       7.80    curl/curl.h             libcurl4-gnutls-dev) # CURLOPT_PREREQFUNCTION
# The pkg-config file of liburing 2.1, which Ubuntu 22.04 has, reports 2.0.
mosaic_library(uring       liburing      2.1     liburing.h              liburing-dev
	OR_IF "sizeof(&io_uring_register_buffers_tags)")
# Distributions have added these two defences against floods to older versions.
mosaic_library(nghttp2     libnghttp2    1.61    nghttp2/nghttp2.h       libnghttp2-dev
	OR_IF "sizeof(&nghttp2_option_set_max_continuations)
		&& sizeof(&nghttp2_option_set_stream_reset_rate_limit)")
# Debian 12's version loses committed entries. There and on Ubuntu, ./dev unpacks a newer one into build/raft-root.
mosaic_library(raft        raft          0.22    raft.h                  "libraft-dev, on 12 from backports"
	OR_IF "RAFT_VERSION_MAJOR > 0 || RAFT_VERSION_MINOR >= 22"
	PREFIX ${mosaic_SOURCE_DIR}/build/raft-root/usr)

if(MOSAIC_jansson_INCLUDE)
	file(STRINGS ${MOSAIC_jansson_INCLUDE}/jansson.h has_key_lengths REGEX json_object_getn)
	if(NOT has_key_lengths) # -I precedes the libraries' directories, which are passed with -isystem
		target_compile_options(lib::jansson INTERFACE -I${CMAKE_CURRENT_LIST_DIR}/include/old_jansson)
	endif()
endif()

# Before glibc 2.34, threads and dlopen() are in libraries of their own.
include(CheckFunctionExists)
check_function_exists(dlopen MOSAIC_LIBC_HAS_DLOPEN)
if(NOT MOSAIC_LIBC_HAS_DLOPEN)
	string(APPEND CMAKE_C_STANDARD_LIBRARIES " -pthread -ldl")
endif()

find_program(PROTOC_C protoc-c)
find_program(PROTOC_GEN_C protoc-gen-c)
if(PROTOC_GEN_C) # protobuf-c 1.5 may come only as this plugin of protoc
	find_program(PROTOC_C protoc)
endif()
if(NOT PROTOC_C)
	set_property(TARGET lib::protobuf-c APPEND PROPERTY MOSAIC_NEEDS
		"protoc-c (Debian: protobuf-c-compiler)")
endif()
