#!/usr/bin/env bash
# Three members of the bank serve redis-cli, also after the loss of one.
# usage: three_members.sh BANK      BANK is the program of bank.cpp.
set -euo pipefail
bank=$1
directory=$(mktemp -d)
processes=()
trap 'kill -9 "${processes[@]}" 2>/dev/null || true; wait 2>/dev/null || true; rm -rf "$directory"' EXIT
port=$((21000 + RANDOM % 9000))
all=(127.0.0.1:$port 127.0.0.1:$((port + 1)) 127.0.0.1:$((port + 2)))

# ask MEMBER COMMAND...: the reply of one member
ask() { redis-cli -p $((port + $1)) "${@:2}" 2>&1; }
# expect WANTED MEMBER COMMAND...
expect() {
  local wanted=$1 got
  got=$(ask "${@:2}")
  [ "$got" = "$wanted" ] || { printf '%s: got "%s" instead of "%s"\n' "${*:3}" "$got" "$wanted" >&2; exit 1; }
  echo "ok: ${*:3}"
}

for member in 0 1 2; do
  "$bank" "$directory/$member" "${all[member]}" "${all[@]}" 2>>"$directory/log" &
  processes+=($!)
  disown
done
for _ in $(seq 300); do
  [ "$(ask 1 deposit alice 9000)" = 9000 ] && break
  sleep 0.1
done

expect "ERR the amount must be a positive integer" 1 deposit alice nothing
expect 9000 2 balance alice
expect OK 0 transfer alice bob 2500
expect 2500 1 BALANCE bob
expect "NOFUNDS bob has only 2500" 2 transfer bob alice 3000
expect OK 2 set greeting hello
kill -9 "${processes[0]}"
expect OK 1 transfer alice bob 500
expect 3000 2 balance bob
expect hello 1 get greeting
