# shellcheck shell=bash disable=SC2154
# usage: ./dev chaos [--minutes N] [--seed S] [--members 3|5] [--nemesis NAME,...]
#        ./dev chaos --failover N
#        ./dev chaos --list
#
# Runs members and clients as processes with networks and disks of their own, and disturbs the members for 5 minutes. All
# answers must be linearizable, including reads on followers. Each request with an id must take effect once. At the end,
# all members must have the same data.
# This needs root. It cleans up after itself, even after Ctrl-C.
# The last line says "chaos: ok", or how many violations there are and how to repeat them.
#
#   --list         List all nemeses, which are the ways to disturb members.
#   --nemesis      Use only these nemeses.
#   --seed S       Choose the nemeses and the requests of the clients in the same order as an earlier run. Their timing
#                  still differs.
#   --failover N   Kill the leader N times, and measure how long writes are unavailable.

chaos_packages=(iproute2 nftables python3 util-linux)

[ "${1:-}" != --list ] || exec tests/chaos/run.py build/release --list
install_missing "${library_packages[@]}" "${chaos_packages[@]}"
build release tests/chaos/{member0,member1,member2,clients,libchaos_clock.so} src/cli/flotilla || exit 1
exec tests/chaos/run.py build/release "$@"
