#!/usr/bin/env bash
# demo.sh [MOSAIC]: shows the effect of @NAME@ on a message. The broker uses free ports, and keeps
# its files in build/demo.
# shellcheck disable=SC2317 # not every demonstration uses every function
set -euo pipefail
program=$(realpath "$(command -v "${1:-mosaic}")")
rm -rf build/demo
mkdir -p build/demo
for file in *.json; do
	sed -E 's/"build"/".."/; s/(127\.0\.0\.1):[0-9]+/\1:0/' "$file" > "build/demo/$file"
done
cd build/demo
trap 'stop' EXIT

# await TEXT: waits until a server has logged the text.
await() {
	for _ in {1..600}; do
		if grep -q "$1" log; then return; fi
		sleep 0.1
	done
	cat log
	exit 1
}

# start FILE [OPTION...]: runs a server, and sets $listening to the line with its addresses.
start() {
	mkfifo ready
	"$program" run "$@" > ready 2>> log &
	exec {output}< ready
	rm ready
	read -r listening <&"$output" || { cat log; wait; exit 1; }
	if [[ $listening =~ NameServer\ ([^ ,]+) ]]; then
		export NAMESRV_ADDR=${BASH_REMATCH[1]}
		await "nameserver_registered address=$NAMESRV_ADDR "
	fi
}
stop() { for job in $(jobs -p); do kill "$job" && wait "$job"; done; }

mosaic() {
	printf '$ mosaic'
	for word; do
		if [[ $word = *' '* ]]; then printf ' "%s"' "$word"; else printf ' %s' "$word"; fi
	done
	echo
	"$program" "$@"
}
send() { mosaic produce "$@" --format text; }
receive() { mosaic consume "$@" --from first --count 1 --timeout 30 --format 'received %b\n'; }
refused() { if "$@"; then echo "this should have been refused"; exit 1; fi; }

