# shellcheck shell=bash
# namespaces_enter "UNSHARE-OPTION..." [ARGUMENT...]: runs the calling script again, in new PID and
# network namespaces. The function returns only there, with a temporary directory in $folder.
#
# The outer process removes the directory. By then the kernel has ended every process of the namespace, so no
# server can still create files in it.
namespaces_enter() {
	local isolated init=() timed=${MOSAIC_BUILD:-}/tests/timed
	read -ra isolated <<< "unshare --net --pid --fork --kill-child --mount-proc $1"
	folder=${MOSAIC_IN_LAB:-}
	[ -z "$folder" ] || return 0
	"${isolated[@]}" true || { echo "skipped: this user cannot create namespaces"; exit 77; }
	folder=$(mktemp -d)
	trap 'rm -rf "$folder"' EXIT
	# As process 1, timed sees the crashes of detached servers. A lab requires that process to run in $folder.
	[ ! -x "$timed" ] || init=(env -C "$folder" "$(realpath "$timed")" "${0##*/}" env -C "$PWD")
	MOSAIC_IN_LAB=$folder setpriv --pdeathsig KILL "${isolated[@]}" "${init[@]}" "$0" "${@:2}"
	exit
}
