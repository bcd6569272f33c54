# shellcheck shell=bash
# Gives a page's commands a clone of the repository in which the release build is the build under
# test. The commands use fixed ports, so they get a network namespace of their own.
# Set $root and $build, and source this file after `set -e`.
# shellcheck disable=SC2154 # the caller sets root and build
# shellcheck source=tests/support/namespaces.sh
. "$root/tests/support/namespaces.sh"

# clone_enter ARGUMENT...: runs the calling script again in the namespace, and creates the clone there. If the
# script fails, the clone's file `output` and its logs are printed.
clone_enter() {
	namespaces_enter "" "$@"
	ip link set lo up
	exec 3>&1
	trap '[ $? = 0 ] || tail -n 30 "$folder/output" "$folder"/build/{run,cluster/*}/log >&3' EXIT
	cd "$folder" || exit
	mkdir -p build/cluster
	ln -s "$build" build/release
	ln -s "$root/examples" examples
}

# clone_run: does what `./dev run` does after its build, and returns while the broker runs.
clone_run() {
	local deadline=$((SECONDS + 120))
	local -x PATH=$build:$PATH
	mkdir build/run
	(cd build/run && eval "$(grep -F '|| mosaic init' "$root/dev")")
	env -C build/run mosaic run mosaic.json > build/run/log 2>&1 &
	until grep -qs '^listening: ' build/run/log; do
		kill -0 $!
		[ $SECONDS -lt $deadline ] || { echo "the broker did not start"; exit 1; }
		sleep 0.1
	done
	eval "$(sed -n 's/^\tshow mosaic/mosaic/p' "$root/dev")" > /dev/null
}

# clone_open_urls FILE...: each local address in these files must respond.
clone_open_urls() {
	local url urls
	urls=$(grep -ohE 'http://127[0-9.:a-z/]+' "$@")
	for url in $urls; do
		no_proxy='*' python3 -c 'import sys, urllib.request; urllib.request.urlopen(sys.argv[1])' "$url"
	done
}

clone_cluster() { (cd build/cluster && PATH=$build:$PATH "$root/examples/clusters/cluster" "$@"); }
