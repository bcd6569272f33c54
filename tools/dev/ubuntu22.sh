# shellcheck shell=bash
# The part of ./dev that gives tests/cmake the tools and libraries of Ubuntu 22.04, the oldest supported system.

# Debian 11 has the same versions as Ubuntu 22.04 in the first list, and slightly older ones in the second.
ubuntu22_packages=(ninja-build libjansson{4,-dev} libnettle8 libhogweed6 nettle-dev libzstd{1,-dev} liblz4-{1,dev}
	libprotobuf-c{1,-dev} protobuf-c-compiler libproto{c,buf}23)
ubuntu22_packages+=(linux-libc-dev libdeflate{0,-dev} libmicrohttpd{12,-dev} libgnutls{30,28-dev}
	libcurl3-gnutls libcurl4-gnutls-dev libraft{0,-dev})

setup_old_cmake() {
	local venv=build/old-cmake
	[ ! -e "$venv/programs/cmake" ] || return 0
	setup_pip old-cmake cmake==3.22.1 --only-binary :all:
	ln -sr "$venv"/lib/python*/site-packages/cmake/data/bin "$venv/programs" # those in bin start Python
}

setup_ubuntu22() {
	local root=$PWD/build/ubuntu22/root architecture
	setup_old_cmake
	setup_conda ubuntu22/libuv libuv=1.43.0
	[ "$(cat "$root/complete" 2> /dev/null)" != "${ubuntu22_packages[*]}" ] || return 0
	echo "==> unpacking gcc 11 and libraries of Debian 11 into build/ubuntu22"
	architecture=$(dpkg --print-architecture)
	rm -rf "$root" "${root%/*}/gcc"
	unpack_packages "${root%/*}/gcc" "$architecture" bookworm download {gcc,cpp}-11 libgcc-11-dev libasan6 libubsan1
	unpack_packages "$root" "$architecture" bullseye download "${ubuntu22_packages[@]}"
	unpack_packages "$root" "$architecture" bullseye-security download libnghttp2-{14,dev}
	echo "${ubuntu22_packages[*]}" > "$root/complete"
}
