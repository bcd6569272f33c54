# shellcheck shell=bash
# Two sites and their mirrors in the current directory, for make_stores and mirror_stores. Needs launcher.sh.

phases=(copy forward 'done')
declare -A sites=()

# start_sites STORE FLUSH [OPTION...]: also writes the file PHASE.json of each mirror. The options apply to the source.
start_sites() {
	local site phase options=("${@:3}")
	for site in source target; do
		cat > $site.json <<-END
		{ "namesrv": { "listen": "127.0.0.1:0" },
		  "broker": { "transport": { "listen": "127.0.0.1:0" }, "indexSlots": 100, "indexEntries": 2000,
		    "retention": { "time": "0s" }, "flush": { "plugin": "$2" },
		    "store": { "plugin": "store-$1", "dir": "$site", "segment": "8MiB", "queueSegment": 20000 } } }
		END
		mosaic_start $site.json $site.log "${options[@]}"
		options=()
		mosaic_await_log $site.log event=nameserver_registered
		sites[$site]=${namesrv:?}
	done
	for phase in "${phases[@]}"; do
		cat > "$phase.json" <<-END
		{ "name": "$phase", "topics": ["$phase"], "groups": ["$phase"],
		  "source": { "namesrv": "${sites[source]}" }, "target": { "namesrv": "${sites[target]}" } }
		END
	done
}

# at SITE produce|consume ARGUMENT...
at() { "${mosaic:?}" "${@:2}" --timeout 60 --namesrv "${sites[$1]}"; }

# bodies SITE TOPIC COUNT OPTION...: prints OFFSET=BODY for each message.
bodies() { at "$1" consume "$2" --count "$3" --format %o=%b, "${@:4}"; }

# eventually COMMAND...: retries for a minute.
eventually() {
	local deadline=$((SECONDS + 60))
	until "$@"; do
		[ "$SECONDS" -lt "$deadline" ] || { echo "timed out: $*" >&2; exit 1; }
		sleep 0.5
	done
}

# run_mirror PHASE: sets $mirror to the process ID.
run_mirror() {
	"$mosaic" mirror run "$1.json" &
	mirror=$!
}

# finish_mirror PHASE: the command refuses while messages wait to be forwarded.
finish_mirror() {
	eventually "$mosaic" mirror finish "$1.json"
	wait "$mirror"
}
