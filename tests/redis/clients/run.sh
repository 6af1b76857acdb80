#!/bin/bash
# Runs programs that were written for Redis against `flotilla serve --redis`. Each script does what users of its program do.
# usage: run.sh FLOTILLA [SCRIPT...]
# Without SCRIPT, it runs all whose program is installed, and ends with 77 if there is none.
# A script also works with a real redis-server: /usr/bin/python3 redis_py.py redis://127.0.0.1:6379
set -u
program=$(realpath "$1")
shift
cd "$(dirname "$0")" || exit 1

# Each script, and the library that it needs
scripts=(redis_py.py:redis django_cache.py:django_redis celery_tasks.py:celery sidekiq_jobs.rb:sidekiq php_session.php:redis
  node_redis.mjs:redis ioredis.mjs:ioredis sessions.mjs:connect-redis rq_jobs.py:rq django_channels.py:channels_redis
  bullmq_jobs.mjs:bullmq redlock_locks.mjs:redlock rate_limiter.mjs:rate-limiter-flexible socket_io.mjs:socket.io)

# The libraries for Python, Ruby and PHP are packages of Debian, so their interpreters must be Debian's, too.
run() {  # run SCRIPT URL
  case $1 in
    *.py) timeout 120 /usr/bin/python3 "$@" ;;
    *.rb) timeout 120 /usr/bin/ruby "$@" ;;
    *.php) timeout 120 /usr/bin/php "$@" ;;
    *.mjs) timeout 120 node "$@" ;;
  esac
}
installed() {  # installed SCRIPT LIBRARY
  case $1 in
    *.py) /usr/bin/python3 -c "import $2" ;;
    *.rb) /usr/bin/ruby -e "require '$2'" ;;
    *.php) /usr/bin/php -r "exit(extension_loaded('$2') ? 0 : 1);" ;;
    *.mjs) command -v node && [ -d "node_modules/$2" ] ;;
  esac >/dev/null 2>&1
}

if [ $# -eq 0 ]; then
  for entry in "${scripts[@]}"; do
    script=${entry%:*} library=${entry#*:}
    if installed "$script" "$library"; then set -- "$@" "$script"; else echo "$script: $library is not installed"; fi
  done
  [ $# -gt 0 ] || exit 77
fi

work=$(mktemp -d)
"$program" serve "$work/data" --listen 127.0.0.1:0 --redis >"$work/member" 2>&1 &
member=$!
trap 'kill $member; wait $member; rm -rf "$work"' EXIT
for _ in $(seq 300); do
  address=$(sed -n 's/^This member listens at \([^,]*\),.*/\1/p' "$work/member")
  [ -n "$address" ] && grep -q ' leads in term' "$work/member" && break
  sleep 0.1
done
[ -n "$address" ] || { cat "$work/member"; exit 1; }

failed=0
for script in "$@"; do
  begin=$SECONDS
  if run "$script" "redis://$address" >"$work/log" 2>&1 </dev/null; then
    echo "$script: passed after $((SECONDS - begin)) s"
  else
    failed=$((failed + 1))
    echo "$script: failed after $((SECONDS - begin)) s"
    tail -n 20 "$work/log" | cut -c1-300
  fi
done
echo "$(($# - failed)) passed, $failed failed"
[ $failed -eq 0 ]
