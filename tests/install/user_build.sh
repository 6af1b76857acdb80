#!/bin/sh
# A plain `meson setup` builds only the library and the program, and compiler warnings are not errors in it.
set -eu
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
meson setup "$build" "$1" >/dev/null
ninja -C "$build" -t commands all >"$build/commands"
grep -q ' -O2 .*src/.*\.cpp' "$build/commands"
if grep -E '(tests|examples)/|-Werror| -g ' "$build/commands" | head -n 3 | grep .; then
  echo "these commands do not belong in a build with default options"
  exit 1
fi
