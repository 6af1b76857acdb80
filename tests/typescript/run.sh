#!/bin/sh
# run.sh FILE: runs a test of the TypeScript client. `./dev test` installs what this needs; without it, the test is skipped.
cd "$(dirname "$0")" || exit 1
if ! command -v node >/dev/null || [ ! -d node_modules ]; then
  echo "no Node.js: ./dev test typescript_client installs it"
  exit 77
fi
exec node "$@"
