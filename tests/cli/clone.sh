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

clone_cluster() { (cd build/cluster && PATH=$build:$PATH "$root/examples/clusters/cluster" "$@"); }
