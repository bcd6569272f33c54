# shellcheck shell=bash
# Machines on one machine. Each host is a network namespace on a private bridge, and has a name on a
# private DNS server. These functions run inside the lab's own network, mount, UTS and PID namespaces,
# so they change nothing outside. They keep their files in the working directory.

lab_subnet=192.0.2
lab_patience_s=180

lab_fail() {
	echo "cluster: $*" >&2
	exit 1
}

# lab_until WHAT COMMAND...
lab_until() {
	local deadline=$((SECONDS + lab_patience_s)) n_attempts=0
	until "${@:2}" > last-attempt 2>&1; do
		[ $SECONDS -lt $deadline ] || lab_fail "timed out waiting for $1: $(cat last-attempt)"
		if [ $((++n_attempts)) -le 5 ]; then sleep 0.2; else sleep 1; fi
	done
}

# lab_spawn DIRECTORY NAME COMMAND...: writes DIRECTORY/NAME.pid, and appends the output to NAME.log.
lab_spawn() {
	setsid "${@:3}" < /dev/null >> "$1/$2.log" 2>&1 &
	echo $! > "$1/$2.pid"
	disown
}

# Reads the state, because the command line is empty for a moment during each exec.
lab_is_running() { [ -e "$1.pid" ] && grep -qs '^State:.[^ZX]' "/proc/$(cat "$1.pid")/status"; }
lab_has_ended() { ! lab_is_running "$1"; }

# lab_stop DIRECTORY/NAME [SIGNAL]
lab_stop() {
	! lab_is_running "$1" || kill "-${2:-TERM}" "$(cat "$1.pid")"
	lab_until "$1 to exit" lab_has_ended "$1"
	rm -f "$1.pid"
}

# Creates the bridge and the DNS server. The lab itself is the host "client".
lab_init() {
	[ /proc/1/cwd -ef . ] || lab_fail "the lab's first process must run in $PWD; this is not a lab"
	mkdir -p lab/names
	rm -f lab/names/* ./*/*.pid
	hostname client
	ip link set lo up
	ip link add lab type bridge
	ip address add "$lab_subnet.254/24" dev lab
	ip link set lab up
	echo '127.0.0.1 localhost' > lab/hosts
	echo "nameserver $lab_subnet.254" > lab/resolv.conf
	printf 'passwd: files\ngroup: files\nhosts: files dns\n' > lab/nsswitch.conf
	local file
	for file in hosts resolv.conf nsswitch.conf; do
		mount --bind "lab/$file" "/etc/$file"
	done
	echo "$lab_subnet.254 client" > lab/names/client
	lab_spawn lab dns dnsmasq --no-daemon --conf-file=/dev/null --no-resolv --no-hosts --local=/#/ \
		--addn-hosts="$PWD/lab/names"
	lab_until "the DNS server" getent hosts client
}

# lab_on HOST COMMAND...
lab_on() { nsenter --net --target "$(cat "$1/network.pid")" "${@:2}"; }

lab_has_network() { [ "$(tr -d '\0' < "/proc/$(cat "$1/network.pid")/cmdline")" = sleepinfinity ]; }
lab_resolves() { [ "$(getent ahostsv4 "$1" | awk '{ print $1; exit }')" = "$2" ]; }

# Gives HOST the next unused address. Packets to its previous address are lost, without a reset.
lab_new_address() {
	local number
	number=$(($(cat lab/last-number 2> /dev/null || echo 0) % 250 + 1))
	while grep -qs "^$lab_subnet.$number " lab/names/*; do number=$((number % 250 + 1)); done
	echo $number > lab/last-number
	lab_on "$1" ip -4 address flush dev eth0
	lab_on "$1" ip address add "$lab_subnet.$number/24" dev eth0
	echo "$lab_subnet.$number $1" > "lab/names/$1"
	kill -HUP "$(cat lab/dns.pid)"
	lab_until "the name $1" lab_resolves "$1" "$lab_subnet.$number"
}

lab_add_host() {
	local link
	mkdir -p "$1"
	lab_spawn "$1" network unshare --net sleep infinity
	lab_until "the network of $1" lab_has_network "$1"
	link=host$(cat "$1/network.pid")
	ip link add "$link" master lab type veth peer name eth0 netns "$(cat "$1/network.pid")"
	ip link set "$link" up
	lab_on "$1" ip link set lo up
	lab_on "$1" ip link set eth0 up
	lab_new_address "$1"
}

# lab_start HOST NAME COMMAND...: runs the command on the host, in the host's directory.
lab_start() {
	lab_spawn "$1" "$2" nsenter --net --target "$(cat "$1/network.pid")" env --chdir="$1" "${@:3}"
}
