#!/usr/bin/env bash
# Month two of examples/tpcc adds or changes at most 20 lines, without blank lines and comments. Prints them.
set -euo pipefail
cd "$(dirname "$0")/../../examples/tpcc"

code() { sed -E 's| *//.*||; /^$/d' "$1"; }

changed=$(diff <(code month_one.hpp) <(code month_two.hpp) | grep '^>' || true)
count=$(grep -c '^>' <<<"$changed")
printf '%s\n%s lines\n' "$changed" "$count"
[ "$count" -le 20 ]
