# shellcheck shell=bash
# Background jobs and their timing. A lane runs its jobs in order, beside the other lanes.

declare -A last_job_of

# in_lane LANE OUTPUT COMMAND...: queues a job, and sets `job` to its process id
in_lane() {
	(
		trap 'exit 130' INT # a background job would ignore Ctrl-C
		[ -z "${last_job_of[$1]:-}" ] || tail --pid="${last_job_of[$1]}" -s 0.2 -f /dev/null
		"${@:3}"
	) < /dev/null &> "$2" &
	job=$!
	last_job_of[$1]=$job
}

# await_jobs [JOB...]: ignores their results. The caller repeats the work, or reads its report.
await_jobs() {
	local job
	for job; do
		[ -z "$job" ] || wait "$job" 2> /dev/null || true
	done
}

await_lanes() { await_jobs "${last_job_of[@]}"; }

# Ends the jobs that are left if ./dev exits early. Otherwise they would write to the reports of the next run.
stop_lanes() {
	local job
	[ -n "${last_job_of[*]:-}" ] || return 0
	for job in $(jobs -pr | tac); do
		stop_tree "$job"
	done
}

stop_tree() {
	local children child
	children=$(pgrep -P "$1") || true
	kill "$1" 2> /dev/null || true
	for child in $children; do
		stop_tree "$child"
	done
}

# with_priority low|idle COMMAND...: for a subshell, whose priority cannot be raised again.
# `low` yields to the tests, and `idle` also to `low`. Any other word leaves the priority unchanged.
with_priority() {
	local self=$BASHPID
	case $1 in
	low)  renice -n 12 -p $self > /dev/null || true ;;
	idle) chrt --idle -p 0 $self || true ;;
	esac
	"${@:2}"
}

# timed KIND NAME COMMAND...: as `attempt`. Adds the times to build/reports/KIND.times, and prints them on
# descriptor 3 at once, so that a run that is killed still shows where its time went.
timed() {
	local TIMEFORMAT='%R %U %S' times=build/reports/$2.time
	# The inner shell has no other children, whose time would be counted too.
	attempt measure "$times" "${@:3}"
	tr , . < "$times" | LC_ALL=C awk -v name="$2" -v file="build/reports/$1.times" -v now=$SECONDS '{
		printf "%s %.2f %.2f\n", name, $1, $2 + $3 >> file
		if ($1 >= 1) printf "    [%d:%02d] %s took %.0f s, and %.0f s of CPU\n", now / 60, now % 60, name, $1, $2 + $3 }' >&3
	rm "$times"
}

# measure FILE COMMAND...
measure() {
	{ time attempt "${@:2}" 2>&4 3>&- 4>&-; } 4>&2 2> "$1"
	# shellcheck disable=SC2154 # `attempt` sets it
	return "$attempted"
}

# Prints the seconds for which the processors of this machine have been busy, and taken by a hypervisor.
machine_seconds() {
	awk -v hz="$(getconf CLK_TCK)" '$1 == "cpu" { printf "%d %d\n", ($2 + $3 + $4 + $7 + $8) / hz, $9 / hz }' /proc/stat
}
