#!/usr/bin/env bash
# In a scratch clone, sees each check of lint.sh fail on a new file, and sees old files stay exempt.
set -Eeuo pipefail
source=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "lint_test: FAILED in line $LINENO"; cat "$work/output"' ERR
touch "$work/output"
git clone --quiet --shared "$source" "$work/clone"
cd "$work/clone"
cp "$source"/{.clang-format,.clang-tidy,.flake8} .
cp "$source/tests/lint.sh" tests
commit() { git add --all && git -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign -m "$1"; }

# passes FILE TEXT, and fails FINDING FILE TEXT
passes() {
  printf '%b\n' "$2" >"$1"
  tests/lint.sh "$1" >"$work/output" 2>&1
}
fails() {
  if passes "$2" "$3"; then echo "lint.sh accepted $2" >"$work/output" && return 1; fi
  grep -q -e "$1" "$work/output"
}

fails 'clang-format FAILED' src/base/planted.cpp 'int  planted();'
fails 'planted.cpp.*modernize-use-nullptr' src/base/planted.cpp 'int* planted = 0;'
fails 'planted.hpp.*modernize-use-nullptr' src/base/planted.hpp '#pragma once\ninline int* planted = 0;'
fails F401 'tests/planted ü.py' 'import os'
fails no-untyped-def packaging/planted.py 'def planted(x):\n    return x'
fails SC2086 tests/planted.sh "#!/bin/sh\necho \$1"
fails SC2086 packaging/planted "#!/usr/bin/env bash\necho \$1"
passes tests/planted.py 'def planted(x):\n    return x'
passes packaging/planted.py 'def planted(x: int) -> int:\n    return x'

echo 'inline int* planted = 0;' >>include/flotilla/version.h
passes src/base/planted.cpp '#include "flotilla/version.h"'

# An old file moves, is rewritten, and moves again without git's knowledge. A new file takes its first name.
git mv tests/catalogue.sh tests/moved.sh
commit move
passes tests/moved.sh "#!/bin/sh\necho \$1 moved"
commit rewrite
mv tests/moved.sh tests/moved_again.sh
tests/lint.sh tests/moved_again.sh >"$work/output"
commit 'move again'
fails SC2086 tests/catalogue.sh "#!/bin/sh\necho \$2"
tests/lint.sh --list >"$work/output"
[ "$(grep -c -e moved_again -e '^tests/planted.sh$' "$work/output")" = 1 ]
echo "lint_test: ok"
