#!/bin/sh
# Tests the status page and the auction's page in a browser. `./dev test page` installs what this needs; without it, the test is skipped.
cd "$(dirname "$0")" || exit 1
if ! command -v chromium >/dev/null || ! command -v node >/dev/null || [ ! -d node_modules ]; then
  echo "no browser: ./dev test page installs one"
  exit 77
fi
[ $# -gt 0 ] || set -- ./*_test.mjs
status=0
for file in "$@"; do node --test --test-timeout=300000 --test-force-exit "$file" || status=1; done
exit $status
