#!/usr/bin/env bash
# A test on the shell launcher: starts a server and applies $ACTIONS to it; see selftest. It ignores
# every result, so only the launcher can fail it.
mosaic=$MOSAIC_BUILD/mosaic
# shellcheck source=tests/support/launcher.sh
. "$(dirname "$0")/../support/launcher.sh"

mosaic_start mosaic.json "$folder/log"
launcher_timeout=$((STOP_LIMIT_MS / 1000))
for action in $ACTIONS; do
	case $action in
	ABRT | USR1) kill -s "$action" "$pid" && tail --pid="$pid" -s 0.02 -f /dev/null ;;
	STOP) kill -s STOP "$pid" ;;
	kill) mosaic_stop KILL ;;
	await) mosaic_await_exit 0 ;;
	job)
		FAULT=abort "$mosaic" run >> "$folder/log" &
		mosaic_await_log "$folder/log" listening
		;;
	esac
done
exit 0
