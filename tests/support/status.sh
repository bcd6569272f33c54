# shellcheck shell=bash
# exits_with STATUS COMMAND...: succeeds only if the command has that exit status. `! COMMAND` would
# also accept a crash or a timeout.
exits_with() {
	local actual=0
	"${@:2}" || actual=$?
	[ "$actual" != "$1" ] || return 0
	echo "exit status $actual instead of $1: ${*:2}" >&2
	return 1
}
