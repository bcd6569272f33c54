# shellcheck shell=bash
# Filters for the output of apt-get, Ninja and ctest. On a terminal, they keep one line of progress up to date.

has_terminal() { [[ -t 1 && ${TERM:-} != dumb ]]; }
show_progress() { ! has_terminal || printf '\r\033[K%s' "${1:0:79}"; }

# Without a terminal, prints a line for each quarter of each step.
install_progress() {
	local line total=0 step n
	local -A count=()
	while IFS= read -r line; do
		[[ ! $line =~ ^([0-9]+)\ upgraded,\ ([0-9]+)\ newly ]] || total=$((BASH_REMATCH[1] + BASH_REMATCH[2]))
		case $line in
		Get:*)          step=downloading ;;
		'Unpacking '*)  step=unpacking ;;
		'Setting up '*) step='setting up' ;;
		*)              continue ;;
		esac
		if [ "$total" = 0 ]; then
			show_progress "    updating the package lists"
			continue
		fi
		n=$((${count[$step]:-0} + 1))
		count[$step]=$n
		show_progress "    $step package $n of $total"
		has_terminal || [ $((4 * n / total)) = $((4 * (n - 1) / total)) ] || echo "    $step package $n of $total"
	done
	show_progress ''
}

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
