# shellcheck shell=bash
# The part of ./dev that sets up the cross build for 64-bit Arm, and its two emulators.
# shellcheck disable=SC2154,SC2086 # `dev` sets the lists of packages

# The first four tests compile code with this machine's compiler. The others need what the emulator
# lacks: errors from posix_spawn(), 64 GiB mappings and a second user, epoll_pwait2(), TCP_INFO, SO_BUF_LOCK,
# or statx()'s alignment for direct I/O and an mremap() that duplicates a mapping.
not_emulated='cli_warnings|cli_matrix|plugins_macro|plugins_outside'
not_emulated+='|cli_init|cli_store|bench_compare|monitoring_listener|kit_transport_limit|kit_transport_limit_threads'
not_emulated+='|kit_store_buffers'

# The libraries of an Arm server lie in a folder of their own: the packages of this machine stay as
# they are.
setup_arm64() {
	local root=$PWD/build/arm64-root
	setup "$arm64_packages"
	setup_toolchain arm64
	[ "$(cat "$root/complete" 2> /dev/null)" != "$arm64_libraries" ] || { setup_raft "$root" arm64; return; }
	echo "==> downloading the arm64 libraries"
	rm -rf "$root"
	unpack_packages "$root" arm64 "$(os_release VERSION_CODENAME)" \
		install --download-only --no-install-recommends $arm64_libraries
	rm "$root"/*.deb
	[ -e "$root/lib" ] || ln -s usr/lib "$root/lib"
	# The package's link is absolute, so the linker would fall back to the static library.
	ln -sfr "$root"/lib/aarch64-linux-gnu/libz.so.1 "$root/usr/lib/aarch64-linux-gnu/libz.so"
	echo "$arm64_libraries" > "$root/complete"
	setup_raft "$root" arm64
}

# emulated COMMAND...: programs of an Arm server run in there as if they were of this machine. Only in
# there: the kernel keeps a list of emulators for each user namespace (Linux 6.7).
emulated() {
	QEMU_LD_PREFIX=$PWD/build/arm64-root unshare --user --map-root-user --mount bash -c '
		mount -t binfmt_misc none /proc/sys/fs/binfmt_misc &&
		cat /usr/lib/binfmt.d/qemu-aarch64.conf > /proc/sys/fs/binfmt_misc/register &&
		exec "$@"' emulated "$@"
}

# Unpacks the kernel and the programs of the virtual machine in tests/arm64.
setup_arm64_guest() {
	local root=$PWD/build/arm64-guest suite kernel
	local programs="bash busybox coreutils curl grep openssl sed util-linux"
	[ "$(cat "$root/complete" 2> /dev/null)" != "$programs" ] || return 0
	echo "==> downloading an arm64 kernel with 16 KiB pages into build/arm64-guest"
	rm -rf "$root"
	suite=$(os_release VERSION_CODENAME)
	unpack_packages "$root/system" arm64 "$suite" install --download-only --no-install-recommends $programs
	! is_bookworm || suite+=-backports
	unpack_packages "$root/kernel" arm64 "$suite" download linux-image-arm64-16k
	kernel=$(dpkg-deb --field "$root"/kernel/*.deb Depends | grep -o 'linux-image-[^ ,]*')
	unpack_packages "$root/kernel" arm64 "$suite" download "$kernel"
	rm -r "$root"/*/*.deb "$root/system/usr/share"
	echo "$programs" > "$root/complete"
}
