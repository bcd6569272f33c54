# shellcheck shell=bash
# Source this file first in a test whose argument is the mosaic program. It restarts the test as the first
# process of a lab (examples/clusters/lab.sh) in a temporary directory, and sets `root` to the source tree.
root=$(realpath "$(dirname "$0")/../..")
PATH=$(realpath "$(dirname "$1")"):$PATH:/usr/sbin
# shellcheck source=tests/support/namespaces.sh
. "$root/tests/support/namespaces.sh"
# shellcheck source=tests/support/status.sh
. "$root/tests/support/status.sh"
namespaces_enter "--mount --uts" "$@"
trap '[ $? = 0 ] || tail -n 25 "$folder/output" "$folder"/*/mosaic.log >&3' EXIT
exec 3>&1
cd "$folder" || exit
: > output
# shellcheck source=examples/clusters/lab.sh
. "$root/examples/clusters/lab.sh"
