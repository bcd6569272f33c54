# shellcheck shell=bash
# The part of ./dev that obtains libraft for coord-raft. The versions in Debian 12 and in Ubuntu 22.04 and 24.04 are
# too old, so all three get the build of bookworm-backports. It needs only glibc 2.17, libuv and LZ4.
# shellcheck disable=SC2154 # `dev` sets attempted

# Ubuntu lacks Debian's keys, so there checksums authenticate the files. They are from the signed index of
# bookworm-backports. To update them, run sha256sum on the files that Debian 12 downloads into build/raft-root.
raft_version='0.22.1-1~bpo12+1'
declare -A raft_checksums=(
	[libraft0_amd64]=349c4d9dc162e723a9a88750661046c59f808dc07be08323936b24fd7042e50c
	[libraft-dev_amd64]=aaf38adf1b2b0428f34501957ab1b7138e144919c044a6f007ab4ffbcb2405d4
	[libraft0_arm64]=1e592c5b3dc53028571a6c98c3149308d6d4e33dc19c2898a2f583b913cbb0e3
	[libraft-dev_arm64]=de064a183c15980c2b096232c547761a8f829a5585e8dfa4c15f8b01601c65e4
)
# Debian moves a suite to the second address when its support ends.
raft_mirrors=${MOSAIC_DEBIAN_MIRROR:-http://deb.debian.org/debian http://archive.debian.org/debian}

# setup_raft [ROOT ARCHITECTURE]: unpacks libraft, unless the system has 0.22 or later. If that fails, everything
# else is still built.
setup_raft() {
	local root=${1:-$PWD/build/raft-root}
	has_old_raft && [ ! -e "$root/usr/include/raft.h" ] || return 0
	[ $# -gt 0 ] || ! pkg-config --atleast-version=0.22 raft || return 0
	echo "==> unpacking libraft from Debian's bookworm-backports into ${root#"$PWD"/}"
	attempt unpack_raft "$root" "${2:-$(dpkg --print-architecture)}"
	[ "$attempted" = 0 ] || echo "dev: coord-raft is not built, because libraft 0.22 could not be downloaded" >&2
}

# unpack_raft ROOT ARCHITECTURE: the downloaded files stay in ROOT.
unpack_raft() {
	local package
	if is_debian || is_bookworm; then
		unpack_backports "$1" "$2" libraft0 libraft-dev
		return
	fi
	has_apt || fail "only Debian and Ubuntu can download libraft"
	mkdir -p "$1"
	download_raft "$1" "$2" libraft0
	download_raft "$1" "$2" libraft-dev
	for package in libraft0 libraft-dev; do
		dpkg -x "$1/${package}_${raft_version}_$2.deb" "$1"
	done
}

# download_raft DIRECTORY ARCHITECTURE PACKAGE: apt-helper uses apt's proxy, and verifies the checksum.
download_raft() {
	local name=$3_${raft_version}_$2.deb checksum=${raft_checksums[$3_$2]:-} mirror
	[ -n "$checksum" ] || fail "tools/dev/raft.sh has no checksum of $3 for $2"
	for mirror in $raft_mirrors; do
		! /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User="$(id -un)" -o Acquire::Retries=3 \
			download-file "${mirror%/}/pool/main/r/raft/$name" "$1/$name" "SHA256:$checksum" || return 0
		rm -f "$1/$name" "$1/$name.FAILED"
	done
	fail "cannot download $name; set MOSAIC_DEBIAN_MIRROR to the URL of a Debian mirror that you can reach"
}
