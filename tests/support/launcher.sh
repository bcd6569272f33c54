# shellcheck shell=bash
# Starts and stops `mosaic run` for tests in shell. Set $mosaic to the program, then source this file.
#
# Sourcing creates the temporary directory $folder and installs an EXIT trap. The trap stops all
# background processes, prints the brokers' logs if the test failed, and removes $folder. A script that
# installs its own EXIT trap must call `launcher_cleanup STATUS` from it.
#
# Every process counts. The test fails, even if it ignores a function's result, if a server exits
# unexpectedly or with a wrong status, or if another background process crashes when it is stopped.
#
# Configurations listen on port 0. The kernel picks free ports and mosaic_start reports them.

folder=$(mktemp -d)
launcher_timeout=60                   # seconds, for every wait
declare -A launcher_output=()         # pid -> descriptor that reads its standard output
declare -A launcher_logs=()           # the keys are the log files
launcher_failed=$folder/.failed       # a file, so that subshells can report a failure
trap 'launcher_cleanup $?' EXIT

# reserve_ports COUNT: prints ports, one per line, that belong to this script until it exits.
launcher_ports=$(realpath "$(dirname "${BASH_SOURCE[0]}")/ports.py")
reserve_ports() { python3 "$launcher_ports" "$1" $$; }

# mosaic_start CONFIG LOG [OPTION...]
# Runs `mosaic run CONFIG OPTION...` in the current directory, appends its log to LOG and waits until
# it accepts connections. Sets pid, namesrv, broker and gateway (HOST:PORT of the last one; empty if the
# process has none) and listening (the line that names all addresses).
# Prints the log and returns 1 if the process exits or does not become ready.
mosaic_start() { mosaic_launch "$2" run "$1" "${@:3}"; }

# mosaic_launch LOG COMMAND [ARGUMENT...]: the same for any command that runs a server.
# shellcheck disable=SC2034 # the variables are results for the caller
mosaic_launch() {
	local log=$1 fifo=$folder/launcher.$BASHPID fd
	mkfifo "$fifo"
	# The kernel kills the process if this shell is killed before its trap can run.
	setpriv --pdeathsig KILL "${mosaic:?}" "${@:2}" < /dev/null 2>> "$log" > "$fifo" &
	pid=$! namesrv='' broker='' gateway=''
	exec {fd}< "$fifo"
	rm "$fifo"
	launcher_output[$pid]=$fd
	launcher_logs[$(realpath "$log")]=1
	if ! read -r -t "$launcher_timeout" listening <&"$fd"; then
		echo "mosaic ${*:2:2} did not become ready" >&2
		launcher_print_log "$log"
		unset "launcher_logs[$(realpath "$log")]" # already printed
		launcher_signal KILL "$pid" || true
		launcher_wait "$pid" || true
		return 1
	fi
	if [[ $listening =~ NameServer\ ([^ ,]+) ]]; then namesrv=${BASH_REMATCH[1]}; fi
	if [[ $listening =~ .*\ broker\ [^\ ]+\ ([^ ,]+) ]]; then broker=${BASH_REMATCH[1]}; fi
	if [[ $listening =~ .*,\ [^\ ,]+\ ([^ ,]+)(,|$) ]]; then gateway=${BASH_REMATCH[1]}; fi
}

# mosaic_stop [SIGNAL [PID]]
# Sends SIGNAL (default: TERM) to PID (default: $pid) and waits until the process has exited. It must
# have been alive, and must exit with status 0 unless SIGNAL is KILL.
# shellcheck disable=SC2120 # the arguments are optional
mosaic_stop() { mosaic_stop_together "${1:-TERM}" "${2:-$pid}"; }

# mosaic_stop_all [SIGNAL]: the same for every process that has not been stopped.
mosaic_stop_all() { mosaic_stop_together "${1:-TERM}" "${!launcher_output[@]}"; }

# mosaic_stop_together SIGNAL PID...: signals all of them first, so a master has no successor to wait for.
mosaic_stop_together() {
	local target expected=0 result=0
	[ "$1" != KILL ] || expected=137
	for target in "${@:2}"; do
		launcher_signal "$1" "$target" || launcher_fail "mosaic (process $target) ended by itself" || result=1
	done
	for target in "${@:2}"; do
		mosaic_await_exit $expected "$target" || result=1
	done
	return $result
}

# mosaic_await_exit STATUS [PID]: waits until PID (default: $pid) exits, and requires that status.
mosaic_await_exit() {
	local target=${2:-$pid} status=0
	launcher_wait "$target" || status=$?
	[ $status = "$1" ] || launcher_fail "mosaic (process $target) exited with status $status instead of $1"
}

# mosaic_await_job PID: waits for any other background process. Only a crash is a failure.
mosaic_await_job() {
	local status=0
	wait "$1" 2> /dev/null || status=$?
	case $status in # SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV, SIGSYS
	13[2-6] | 139 | 159) launcher_fail "the background process $1 crashed with status $status" ;;
	esac
}

# launcher_signal SIGNAL PID: returns 1 if the process has exited. Its pid may then be in use again.
launcher_signal() {
	[[ $'\n'$(jobs -rp; jobs -sp)$'\n' == *$'\n'$2$'\n'* ]] || return 1
	# First, because SIGCONT would disturb the leak check at the exit.
	[ "$1" != TERM ] || kill -s CONT "$2" || return 1
	kill -s "$1" "$2"
} 2> /dev/null

# launcher_wait PID: returns the exit status. A process that does not exit in time is killed.
launcher_wait() {
	local fd=${launcher_output[$1]} status=0
	# Its standard output closes when it exits.
	if ! timeout "$launcher_timeout" cat <&"$fd" > /dev/null; then
		launcher_fail "mosaic (process $1) did not stop within $launcher_timeout s" 2>&9 || kill -s KILL "$1"
	fi
	wait "$1" || status=$?
	exec {fd}<&-
	unset "launcher_output[$1]"
	return $status
} 9>&2 2> /dev/null # hides the shell's notice of a killed job

launcher_fail() {
	echo "$1" >&2
	: > "$launcher_failed"
	return 1
}

# mosaic_await_log LOG PATTERN [COUNT [PID]]
# Waits until COUNT lines (default: 1) of LOG match PATTERN. Returns 1 if PID (default: $pid) exits
# first or the wait times out.
mosaic_await_log() {
	local log=$1 pattern=$2 count=${3:-1} target=${4:-$pid} fd found follower
	exec {fd}< <(exec tail -n +1 -f --pid="$target" "$log")
	follower=$!
	found=$(timeout "$launcher_timeout" grep -c -m "$count" -- "$pattern" <&"$fd") || true
	kill "$follower" 2> /dev/null || true
	exec {fd}<&-
	[ "$found" != "$count" ] || return 0
	echo "$log does not have $count line(s) that match: $pattern" >&2
	return 1
}

launcher_print_log() {
	[ -s "$1" ] || return 0
	echo "---- last lines of $1 ----" >&2
	tail -n 40 "$1" >&2
}

# launcher_cleanup STATUS: STATUS is the test's exit status; 77 means skipped.
# Exits with status 1 if the test has passed but one of its processes has failed.
launcher_cleanup() {
	local status=$1 log job
	if [[ $1 =~ ^(0|77)$ ]]; then mosaic_stop_all || true; else mosaic_stop_all KILL || true; fi
	for job in $(jobs -p); do
		kill "$job" 2> /dev/null || true
		mosaic_await_job "$job" || true
	done
	[[ ! -e $launcher_failed || ! $1 =~ ^(0|77)$ ]] || status=1
	if [[ ! $status =~ ^(0|77)$ ]]; then
		for log in "${!launcher_logs[@]}"; do
			launcher_print_log "$log"
		done
	fi
	rm -rf "$folder"
	[ "$status" = "$1" ] || exit 1
}
