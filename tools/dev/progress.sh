# shellcheck shell=bash
# Filters for the output of Ninja and ctest. On a terminal, they keep one line of progress up to date.

show_progress() { [[ ! -t 1 || ${TERM:-} = dumb ]] || printf '\r\033[K%s' "${1:0:79}"; }

build_progress() {
	local line
	while IFS= read -r line; do
		[[ ! $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || show_progress "    build step ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}"
	done
	show_progress ''
}

# Passes on everything that concerns a failure.
test_progress() {
	local line passed='^ *([0-9]+)/([0-9]+) Test +#[0-9]+: ([^ ]+) \.* +Passed '
	local routine='^ +Start |^Test project|^Internal ctest|^Total Test|^$'
	while IFS= read -r line; do
		if [[ $line =~ $passed ]]; then
			show_progress "    test ${BASH_REMATCH[1]} of ${BASH_REMATCH[2]}: ${BASH_REMATCH[3]}"
		elif [[ ! $line =~ $routine ]]; then
			show_progress ''
			printf '%s\n' "$line"
		fi
	done
	show_progress ''
}
