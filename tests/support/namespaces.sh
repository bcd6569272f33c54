# shellcheck shell=bash
# namespaces_enter "UNSHARE-OPTION..." [ARGUMENT...]: runs the calling script again, as the first process of
# new PID and network namespaces. The function returns only there, with a temporary directory in $folder.
#
# The outer process removes the directory. By then the kernel has ended every process of the namespace, so no
# server can still create files in it.
namespaces_enter() {
	local isolated
	read -ra isolated <<< "unshare --net --pid --fork --kill-child --mount-proc $1"
	folder=${MOSAIC_IN_LAB:-}
	[ -z "$folder" ] || return 0
	"${isolated[@]}" true || { echo "skipped: this user cannot create namespaces"; exit 77; }
	folder=$(mktemp -d)
	trap 'rm -rf "$folder"' EXIT
	MOSAIC_IN_LAB=$folder setpriv --pdeathsig KILL "${isolated[@]}" "$0" "${@:2}"
	exit
}
