#!/usr/bin/env bash
# Runs containers.py in namespaces of its own: its network has only loopback, and all its processes end with it.
# The tools come from the PATH, or else from conda-forge. Without them, the exit status is 77.
# usage: containers.sh FLOTILLA AUCTION
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
tools=$source/build/container-tools
skip() {
  echo "containers: skipped, because $*"
  exit 77
}

namespaces=(unshare --mount --net --pid --fork --kill-child)
[ "$(id -u)" = 0 ] || namespaces+=(--map-root-user)
"${namespaces[@]}" true || skip "this machine does not allow namespaces"
PATH=$tools/bin:$PATH:/usr/sbin:/sbin
if ! hash docker-compose etcd helm kube-apiserver kubectl 2>/dev/null; then
  hash micromamba 2>/dev/null || skip "it needs docker-compose, etcd, helm, kube-apiserver and kubectl, or micromamba"
  micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge \
    docker-compose etcd kubernetes-client kubernetes-helm kubernetes-server
  hash -r
fi
"${namespaces[@]}" "$source/tests/install/containers.py" "$@"
