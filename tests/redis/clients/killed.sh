#!/bin/bash
# Runs programs that were written for Redis while leaders are killed. Each checks that nothing is lost or done twice.
# usage: killed.sh FLOTILLA [KILLS]
set -u
program=$(realpath "$1") kills=${2:-5}
cd "$(dirname "$0")" || exit 1
log=$(mktemp)
trap 'rm -f "$log"' EXIT

failed=0
run() {  # run INTERPRETER SCRIPT
  echo -n "$2${RECONNECTS:+, connected to the leader}: "
  if ../leader_killed.py "$program" "$kills" "$@" URL >"$log" 2>&1 </dev/null; then
    grep -E '^[0-9]+ (leaders|[a-z]+:)' "$log" | paste -sd ';' | sed 's/;/; /g'
  else
    failed=$((failed + 1))
    echo failed
    tail -n 20 "$log" | cut -c1-300
  fi
}
for script in bullmq_jobs.mjs redlock_locks.mjs rate_limiter.mjs socket_io.mjs; do run node $script; done
for script in django_channels.py celery_tasks.py rq_jobs.py; do run /usr/bin/python3 $script; done
run /usr/bin/ruby sidekiq_load.rb
# Only these two promise anything if a connection breaks.
for script in bullmq_jobs.mjs redlock_locks.mjs; do RECONNECTS=1 run node $script; done
[ $failed -eq 0 ]
