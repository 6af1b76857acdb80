#!/bin/bash
# Runs the tests of Redis 7.0 itself against `flotilla serve --redis`. Their sources come from Debian's package `redis`.
# usage: suite.sh FLOTILLA [UNIT...]      FOLLOWER=1: through a follower of three members
# Ends with 0 if all pass but those in left_out.txt, and with 77 if the sources cannot be fetched.
set -u
program=$1
shift
here=$(cd "$(dirname "$0")" && pwd)
suite=${SUITE:-$here/../../build/redis-suite}
units=("$@")
[ ${#units[@]} -gt 0 ] || units=(unit/type/string unit/type/incr unit/type/hash unit/type/list unit/type/list-2 unit/type/list-3
  unit/type/set unit/type/zset unit/keyspace unit/scan unit/expire unit/multi unit/protocol unit/quit unit/other
  unit/type/stream unit/type/stream-cgroups unit/sort unit/bitops unit/bitfield unit/geo unit/hyperloglog unit/lazyfree
  unit/scripting unit/functions unit/pubsub unit/tracking unit/slowlog unit/pause unit/introspection unit/introspection-2)

fetch() {
  local lists=$suite.apt
  mkdir -p "$lists/parts" "$lists/lists/partial" "$suite.part"
  sed 's/^Types: deb$/Types: deb-src/' /etc/apt/sources.list.d/debian.sources >"$lists/parts/src.sources" || return
  local -a apt=(apt-get -qq -o Dir::Etc::sourcelist=/dev/null -o "Dir::Etc::sourceparts=$lists/parts"
    -o "Dir::State::lists=$lists/lists" -o APT::Sandbox::User=root)
  (cd "$lists" && "${apt[@]}" update && "${apt[@]}" source --download-only redis &&
    tar xzf redis_*.orig.tar.gz -C "$suite.part" --strip-components=1) && mv "$suite.part" "$suite"
}
[ -d "$suite/tests" ] || fetch >&2 || { echo "the sources of Redis' tests cannot be fetched"; exit 77; }
command -v tclsh >/dev/null || { echo "tcl is missing"; exit 77; }

work=$(mktemp -d)
members=()
trap 'kill "${members[@]}" 2>/dev/null; wait; rm -rf "$work"' EXIT
start() {  # start NUMBER ARGUMENT...
  "$program" serve "$work/$1" --listen 127.0.0.1:$((port + $1)) --redis "${@:2}" >"$work/$1.log" 2>&1 &
  members+=($!)
}
port=$((10000 + RANDOM % 5000))  # below the ports that the system gives to clients
if [ -n "${FOLLOWER:-}" ]; then
  all=127.0.0.1:$port,127.0.0.1:$((port + 1)),127.0.0.1:$((port + 2))
  for number in 0 1 2; do start $number --cluster "$all"; done
else
  start 0
fi
for _ in $(seq 200); do
  "$program" call -c 127.0.0.1:$port get x x >/dev/null 2>&1
  grep -q ' leads in term' "$work/0.log" && break
  sleep 0.1
done
# The member with the lowest address forms the cluster and leads it at first.
[ -z "${FOLLOWER:-}" ] || port=$((port + 1))

grep -v '^#' "$here/left_out.txt" | grep . >"$work/skip"
bad=0 passed=0 failed=0
for unit in "${units[@]}"; do
  begin=$SECONDS
  (cd "$suite" && tclsh tests/test_helper.tcl --host 127.0.0.1 --port $port --baseport $((port + 5000)) --portcount 100 --timeout 1000 --durable --ignore-encoding --ignore-digest \
    --tags "-needs:debug -needs:repl -needs:save -needs:pfdebug -needs:config-maxmemory -needs:config-resetstat -needs:latency" \
    --skipfile "$work/skip" --single "$unit") >"$work/log" 2>&1 </dev/null || bad=1
  sed -i 's/\x1b\[[0-9;]*m//g' "$work/log"
  ok=$(grep -c '^\[ok\]' "$work/log") wrong=$(grep -c '^\*\*\* \[\(err\|TIMEOUT\)\]' "$work/log")
  printf '%-18s %4d passed %3d failed %4d s\n' "$unit" "$ok" "$wrong" $((SECONDS - begin))
  grep -aA 4 -E '^(\*\*\* )?\[(err|exception|TIMEOUT)\]' "$work/log" | cut -c1-300
  [ $((ok + wrong)) -gt 0 ] || tail -n 5 "$work/log"
  passed=$((passed + ok)) failed=$((failed + wrong))
done
echo "$passed passed, $failed failed"
[ $bad -eq 0 ]
