#!/usr/bin/env bash
# outside_test.sh PROGRAM [PROGRAM_OF_1.0]: an operator reaches one follower of a healthy cluster, as through a forwarded port.
# The names of the members resolve only for the members. With a second argument, they run that program.
set -eu
if [ -z "${IN_NAMESPACE:-}" ]; then
  unshare -Urnm true || exit 77
  IN_NAMESPACE=1 exec unshare -Urnm bash "$0" "$@"
fi
program=$(realpath "$1")
served=$(realpath "${2:-$1}")
PATH=$PATH:/usr/sbin:/sbin
unset FLOTILLA FLOTILLA_CLUSTER_ID
directory=$(mktemp -d)
members=()
trap '{ kill -9 "${members[@]}"; wait; } 2>/dev/null; rm -rf "$directory"' EXIT
cd "$directory"
ip link set lo up || exit 77
echo '127.0.0.1 localhost' | tee hosts >outside.hosts
for i in 1 2 3; do echo "127.0.1.$i m$i.test" >>hosts; done
mount --bind hosts /etc/hosts
export FLOTILLA_SECRET=$directory/secret
"$program" secret secret >/dev/null
all=m1.test:7481,m2.test:7481,m3.test:7481
for i in 1 2 3; do
  "$served" serve "n$i" --listen "m$i.test:7481" --cluster $all --secret secret >"n$i.log" 2>&1 &
  members+=($!)
done
"$program" status --wait -c $all >/dev/null || [ $? = 1 ] # a small disk is a warning
follower=$("$program" members -c $all | awk '/voter/ {print substr($1, 2, 1); exit}')

# expect TEXT WORD...: the verb prints this text, from outside.
expect() {
  unshare -m sh -c 'mount --bind outside.hosts /etc/hosts && exec "$@"' sh "$program" "${@:2}" \
    -c "127.0.1.$follower:7481" >output 2>&1 || true
  grep -q "$1" output && ! grep -q recover output && return
  echo "'${*:2}' should say '$1', but says:"
  cat output
  exit 1
}

expect "m3.test:7481" members
if [ "$served" = "$program" ]; then
  expect '3 of 3 voters work, 1 may fail' status
  expect '3 of 3 members were compared' compare
  expect 'is already a voter' add "m$follower.test:7481" --yes
else
  expect '^degraded' status
fi
if [ "$served" = "$program" ]; then # on the operator's side, the names now belong to another cluster
  for i in 1 2 3; do echo "127.0.2.$i m$i.test" >>outside.hosts; done
  for i in 1 2 3; do
    unshare -m sh -c 'mount --bind outside.hosts /etc/hosts && exec "$@"' sh \
      "$program" serve "local$i" --listen "m$i.test:7481" --cluster $all --secret secret >"local$i.log" 2>&1 &
    members+=($!)
  done
  for i in 1 2 3; do until "$program" put -c "127.0.2.$i:7481" t k v 2>/dev/null; do sleep 0.1; done; done
  expect '3 of 3 voters work, 1 may fail' status
  expect '3 of 3 members were compared' compare
fi
expect "m$follower.test:7481 leads" transfer "m$follower.test:7481"
expect 'leads\|has changed' transfer
