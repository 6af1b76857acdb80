#!/usr/bin/env bash
# Runs s3_test.py in namespaces of its own: its network has only loopback, and all its processes end with it.
# The tools come from the PATH, or else from conda-forge. Without them, the exit status is 77.
# usage: s3.sh PROGRAM
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
tools=$source/build/s3-tools
skip() {
  echo "archive_s3: skipped, because $*"
  exit 77
}

namespaces=(unshare --net --pid --fork --kill-child)
[ "$(id -u)" = 0 ] || namespaces+=(--map-root-user)
PATH=$tools/bin:$PATH:/usr/sbin:/sbin
"${namespaces[@]}" ip link set lo up || skip "it needs the program ip, and a machine that allows namespaces"
if ! hash rclone weed 2>/dev/null; then
  hash micromamba 2>/dev/null || skip "it needs rclone and SeaweedFS, or micromamba"
  micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge rclone seaweedfs
fi
"${namespaces[@]}" sh -c 'ip link set lo up && exec "$@"' - python3 "$source/tests/archive/s3_test.py" "$@"
