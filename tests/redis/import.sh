#!/usr/bin/env bash
# `flotilla import-redis` copies all types from a real redis-server, and continues after an interruption.
# usage: import.sh FLOTILLA
set -euo pipefail
flotilla=$1
directory=$(mktemp -d)
processes=()
trap 'kill "${processes[@]}" 2>/dev/null || true; wait; rm -rf "$directory"' EXIT
from=$((22000 + RANDOM % 4000)) to=$((26000 + RANDOM % 4000))
redis-server --port $from --save '' --databases 4 --dir "$directory" >/dev/null &
processes+=($!)
"$flotilla" serve "$directory/data" --listen 127.0.0.1:$to --redis >"$directory/log" 2>&1 &
processes+=($!)
for port in $from $to; do
  for _ in $(seq 200); do [ "$(redis-cli -p "$port" exists x 2>/dev/null)" = 0 ] && break; sleep 0.05; done
done

python3 - $from <<'PYTHON'
import socket, sys
commands = [f'SET s{i} {i}' for i in range(5000)] + [f'RPUSH list {i}' for i in range(3000)]
commands += [f'HSET hash f{i} v{i}' for i in range(3000)] + [f'ZADD scores {i % 9}.5 m{i}' for i in range(3000)]
# Of the pending entries, some were trimmed and one was deleted.
commands += [f'XADD stream {i}-1 a {i}' for i in range(3000)] + ['XGROUP CREATE stream g 0', 'XGROUP CREATECONSUMER stream g idle']
commands += ['XREADGROUP GROUP g alice COUNT 20 STREAMS stream >', 'XCLAIM stream g bob 0 9-1', 'XDEL stream 12-1 2999-1']
commands += ['XTRIM stream MINID 4', 'XGROUP CREATE empty g $ MKSTREAM']
commands += [f'PEXPIREAT {key} {2**63 - 1}' for key in ('list', 'hash', 'scores', 'stream')]
commands += ['SADD set a b c', 'SET soon x EX 1000', 'SELECT 3', 'SET other 3']
with socket.create_connection(('127.0.0.1', int(sys.argv[1]))) as server:
    server.sendall(''.join(command + '\r\n' for command in commands).encode())
    server.shutdown(socket.SHUT_WR)
    while server.recv(65536):
        pass
PYTHON

# A killed copy begins again, or goes on. What only the cluster has is counted, and removed on request.
import() { "$flotilla" import-redis 127.0.0.1:$from -c 127.0.0.1:$to "$@"; }
timeout -s KILL 0.15 "$flotilla" import-redis 127.0.0.1:$from -c 127.0.0.1:$to >/dev/null 2>&1 || true
import --continue
# After a complete copy, there is nothing to skip. A copy also survives Ctrl-Z.
"$flotilla" import-redis 127.0.0.1:$from -c 127.0.0.1:$to --continue >"$directory/said" &
for _ in $(seq 20); do
  sleep 0.01
  { kill -STOP $! && sleep 0.01 && kill -CONT $!; } 2>/dev/null || break
done
wait $!
grep -q 'not read again' "$directory/said" && exit 1
redis-cli -p $to rpush more a >/dev/null
redis-cli -p $from config set proto-max-bulk-len 20mb >/dev/null
redis-cli -p $from setrange long 9000000 end >/dev/null
library() { printf '#!lua name=%s\nredis.register_function("f", function() return %s end)' "$@"; }
redis-cli -p $from function load "$(library old 1)" >/dev/null
import | tee "$directory/said"
grep -q 'only in this cluster: 1\.' "$directory/said"
[ "$(redis-cli -p $to fcall f 0)" = 1 ]
redis-cli -p $from function flush >/dev/null
redis-cli -p $from function load "$(library new 2)" >/dev/null
import --delete | grep 'removed'
[ "$(redis-cli -p $to fcall f 0)" = 2 ]
[ "$(redis-cli -p $to strlen long)" = 9000003 ]
head -c 9000000 /dev/zero | redis-cli -p $from -x hset large field >/dev/null
import >"$directory/said" 2>&1 && exit 1
grep -q 'large: ' "$directory/said"
redis-cli -p $from config set proto-max-bulk-len 100mb >/dev/null
head -c 68000000 /dev/zero | redis-cli -p $from -x hset large field >/dev/null
import >"$directory/said" 2>&1 && exit 1
grep -q 'large: ' "$directory/said"
redis-cli -p $from del large >/dev/null
# An error of the source is no answer, so it neither removes nor skips keys.
for command in pttl type exists; do
  redis-cli -p $from acl setuser default -$command >/dev/null
  import --delete >"$directory/said" 2>&1 && exit 1
  grep -qi "refused $command" "$directory/said"
  redis-cli -p $from acl setuser default +$command >/dev/null
done
# A continued copy skips only what the interrupted one has stored.
import_until_refused() {  # KEY_PATTERN: the copy ends at the first key that does not match
  redis-cli -p $from acl setuser default resetkeys "~$1" >/dev/null
  import >/dev/null 2>&1 && exit 1
  redis-cli -p $from acl setuser default allkeys >/dev/null
}
start_proxy() {  # PORT: garbles SADD in the middle of a pipeline, and lets INFO report a field that expires
  read -r proxy < <(python3 -c '
import socket, sys, threading
socket.setdefaulttimeout(120)
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
client, member = listener.accept()[0], socket.create_connection(("127.0.0.1", int(sys.argv[1])))
def answer():
    for line in member.makefile("rb"):
        client.sendall(line.replace(b"expires=0,avg_ttl=0", b"subexpiry=1,other=0"))
threading.Thread(target=answer, daemon=True).start()
for line in client.makefile("rb"):
    member.sendall(line.replace(b"SADD", b"NONE"))
' "$1")
}
start_proxy $from
from=$proxy import 2>"$directory/said" && exit 1
grep -q HEXPIRE "$directory/said"
start_proxy $to
to=$proxy import_until_refused '[^o]*'
[ "$(redis-cli -p $to scard set)" = 0 ]
import --continue
[ "$(redis-cli -p $to scard set)" = 3 ]
import_until_refused '[^o]*'
redis-cli -p $from set s1 changed >/dev/null
import_until_refused nothing
import --continue
[ "$(redis-cli -p $to get s1)" = changed ]
import --continue --delete 2>/dev/null && exit 1
# Exchanged addresses change nothing.
"$flotilla" import-redis 127.0.0.1:$to -c 127.0.0.1:$from 2>"$directory/said" && exit 1
grep -q 'Nothing was written' "$directory/said"
# A cluster is not its own source, because the copy would overwrite what its clients write meanwhile.
"$flotilla" import-redis localhost:$to -c 127.0.0.1:$to 2>"$directory/said" && exit 1
grep -q 'same cluster' "$directory/said"
digest() {  # everything that the server on this port has
  local port=$1
  redis-cli -p "$port" keys '*' | sort
  for key in stream empty; do redis-cli -p "$port" xinfo stream $key full count 0 | sed -E '/radix-tree|seen-time/,+1d'; done
  for command in 'lrange list 0 -1' 'zrange scores 0 -1 withscores' 'get s4999' 'get soon'; do redis-cli -p "$port" $command; done
  redis-cli -p "$port" hgetall hash | paste - - | sort
  redis-cli -p "$port" smembers set | sort
  redis-cli -p "$port" -n 3 get other
}
diff <(digest $from) <(digest $to)
[ "$(redis-cli -p $to ttl soon)" -gt 900 ]
echo "all keys are equal"
