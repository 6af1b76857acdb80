#!/usr/bin/env bash
# pack.sh DIRECTORY: makes the npm package there, and prints its path. `./dev package` installs the compiler that this needs.
# The sources are JavaScript with type annotations, so that a page can import them as they are. Only their declarations are generated.
set -euo pipefail
target=$(realpath "${1:?usage: pack.sh DIRECTORY}")
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
version=$(sed -n "s/^  version: '\(.*\)',$/\1/p" ../../meson.build)
cp -r package.json README.md ../../LICENSE src bin example "$work"
../../tests/javascript/node_modules/.bin/tsc --declaration --emitDeclarationOnly --outDir "$work" >&2
cd "$work"
rm bin/*.d.ts src/types.ts
npm pkg set version="$version"
name=$(npm pack --loglevel error --pack-destination "$target")
echo "$target/$name"
