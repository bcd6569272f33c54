# shellcheck shell=bash
# Runs the commands of the manual's page $page on the hosts of a lab. Source this file after enter.sh. It
# plays ssh, scp and systemd. A host's /etc/mosaic is the directory HOST/etc.
# shellcheck source=tests/support/page.sh
. "${root:?}/tests/support/page.sh"

scp() { cp "${@:1:$#-1}" "$(cut -d : -f 1 <<< "${*: -1}")/etc/"; }

# The page waits 30 seconds for Java clients, and polls without a limit.
sleep() {
	[ $SECONDS -lt 600 ] || lab_fail "the page's commands have not ended after 600 seconds"
	command sleep 0.2
}

# On an overloaded machine, an election can happen at any time. A reader would repeat these commands.
mosaic() {
	case $* in
	doctor | promote\ * | 'admin coordinator groups' | 'admin create-topic '* | 'admin broker '* | 'admin set '*)
		lab_until "mosaic $*" command mosaic "$@"
		cat last-attempt
		;;
	*) command mosaic "$@" ;;
	esac
}

# systemctl returns when the process has reported that it is ready, which it does with this line.
ssh() {
	local words=("${@//\/etc\/mosaic/${folder:?}/$1/etc}")
	case "${*:2}" in
	'chown mosaic '*) sh -c "ls ${words[*]:3}" > /dev/null ;;
	'mkdir -p /etc/systemd/system/mosaic.service.d' | 'systemctl daemon-reload') ;; # the lab's root has the capabilities
	'systemctl reload mosaic') kill -HUP "$(< "$1/mosaic.pid")" ;;
	'systemctl restart mosaic')
		lab_stop "$1/mosaic"
		[ ! -e "$1/mosaic.log" ] || cat "$1/mosaic.log" >> "$1/earlier.log"
		: > "$1/mosaic.log"
		sed -i '/relayOnStop/s/35s/3s/' "$1/etc/mosaic.json" # the tests' clients refresh their routes sooner
		sed -i 's/"timeout": "1s"/"timeout": "2s"/' "$1/etc/mosaic.json" # a busy machine stalls a master for a second
		lab_start "$1" mosaic env -u NAMESRV_ADDR mosaic run "$folder/$1/etc/mosaic.json"
		lab_until "$1 to start" grep -q '^listening' "$1/mosaic.log"
		;;
	*) other_command "$@" ;;
	esac
}

other_command() { lab_fail "unexpected command: ssh $*"; }

# follow SECTION
follow() {
	local block
	awk -v title="$1" 'sub(/^##+ /, "") { is_in = $0 == title } is_in' "${page:?}" | page_split "block.$1"
	for block in "block.$1".*; do
		if [[ $block == *.sh ]]; then page_run "$block" > output 2>&1; else page_shows "$block" output; fi
	done
}
