#!/bin/sh
# A plain `meson setup` builds only the library and the program, and compiler warnings are not errors in it.
set -eu
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
meson setup "$build" "$1" --buildtype=release >/dev/null
ninja -C "$build" -t commands all >"$build/commands"
grep -q 'src/.*\.cpp' "$build/commands"
if grep -E '(tests|examples)/|-Werror' "$build/commands" | head -n 3 | grep .; then
  echo "these commands do not belong in a build with default options"
  exit 1
fi
