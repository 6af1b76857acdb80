#!/usr/bin/env bash
# In a scratch clone, sees each check of lint.sh fail on a new file, and sees old files stay exempt.
# It also sees that the cache of clang-tidy hides no finding.
set -Eeuo pipefail
source=$(realpath "$(dirname "$0")/..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "lint_test: FAILED in line $LINENO"; cat "$work/output"' ERR
touch "$work/output"
git clone --quiet --shared "$source" "$work/clone"
cd "$work/clone"
cp "$source"/{.clang-format,.clang-tidy,.flake8} .
cp "$source"/tests/{lint.sh,lint_tidy.py} tests
mkdir tests/javascript/node_modules
ln -s "$source"/tests/javascript/node_modules/{.bin,*} tests/javascript/node_modules
export XDG_CACHE_HOME=$work/cache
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
fails no-undef tests/planted.mjs 'planted();'
fails 'tsc FAILED' lib/typescript/src/planted.js 'export const planted = (x) => x;'
passes tests/planted.py 'def planted(x):\n    return x'
passes packaging/planted.py 'def planted(x: int) -> int:\n    return x'

echo 'inline int* planted = 0;' >>include/flotilla/version.h
passes src/base/planted.cpp '#include "flotilla/version.h"'

# ran COUNT: whether the last lint ran clang-tidy on its file, or found it in the cache.
ran() { grep -q "clang-tidy ran on $1 of 1 " "$work/output"; }
user=(src/base/planted.cpp '#include "planted.hpp"\n\n#include <cstddef>\nPointer planted = 0;')
good_header() { printf '#pragma once\n#ifndef PLANTED\nusing Pointer = int;\n#else\nusing Pointer = int*;\n#endif\n' >src/planted.hpp; }
rm src/base/planted.hpp
good_header
passes "${user[@]}"
ran 1
echo '#pragma once' >src/unrelated.hpp
passes "${user[@]}"
ran 0

# Another clone shares the cache. An entry that nobody uses goes away.
git clone --quiet --shared "$source" "$work/other clone"
cp --parents .clang-{format,tidy} tests/{lint.sh,lint_tidy.py} src/planted.hpp "$work/other clone"
touch -d '40 days ago' "$XDG_CACHE_HOME"/flotilla/lint/*
(cd "$work/other clone" && passes "${user[@]}")
ran 0
[ "$(find "$XDG_CACHE_HOME/flotilla/lint" -type f | wc -l)" = 1 ]

# The source stays the same, and gets a finding: from a changed header, twice because a failure is not kept, from a header
# that hides the first one, from the configuration, and from the flags.
echo 'using Pointer = int*;' >src/planted.hpp
fails 'planted.cpp.*modernize-use-nullptr' "${user[@]}"
fails 'planted.cpp.*modernize-use-nullptr' "${user[@]}"
good_header
echo 'using Pointer = int*;' >src/base/planted.hpp
fails 'planted.cpp.*modernize-use-nullptr' "${user[@]}"
rm src/base/planted.hpp
printf 'InheritParentConfig: true\nChecks: cppcoreguidelines-avoid-non-const-global-variables\n' >src/.clang-tidy
fails 'planted.cpp.*non-const-global' "${user[@]}"
rm src/.clang-tidy
meson configure build/lint -Dcpp_args=-DPLANTED >"$work/output"
fails 'planted.cpp.*modernize-use-nullptr' "${user[@]}"

# The scan does not see what the configuration includes, so such a run is not kept.
printf 'InheritParentConfig: true\nExtraArgsBefore: [-include, planted.hpp]\n' >src/.clang-tidy
echo 'using Pointer = int;' >src/planted.hpp
passes src/base/planted.cpp 'Pointer planted = 0;'
echo 'using Pointer = int*;' >src/planted.hpp
fails 'planted.cpp.*modernize-use-nullptr' src/base/planted.cpp 'Pointer planted = 0;'
rm src/.clang-tidy

# A source that includes a header does not show all of its findings.
echo 'int Planted();' >src/planted.hpp
passes src/base/planted.cpp '#include "planted.hpp"\n#define CALL Planted()\nint planted = CALL;'
fails 'planted.hpp.*identifier-naming' src/planted.hpp 'int Planted();'
# Together with that source, the header gets fewer checks of its own. Each kind of finding must still show.
printf '#include <cstddef>\n\n#include "planted.hpp"\n' >src/base/planted.cpp
for planted in 'modernize-use-nullptr|int* const planted = 0;' 'identifier-naming|int Planted();' 'std|std::size_t planted();'; do
  echo "${planted#*|}" >src/planted.hpp
  ! tests/lint.sh src/base/planted.cpp src/planted.hpp >"$work/output" 2>&1 || exit 1
  grep -q "planted.hpp.*error.*${planted%%|*}" "$work/output"
done

# Two sources are checked together. That hides neither a finding nor a missing include, and a name that both define is no finding.
together() {
  echo "$1" >src/base/planted_too.cpp
  printf '#include <cstddef>\nint planted = %s;\n' "${#1}" >src/base/planted.cpp
  tests/lint.sh src/base/planted{,_too}.cpp >"$work/output" 2>&1
}
together 'int other = 0;'
grep -q 'ran on 2 of 2 files, 0 alone' "$work/output"
together 'int planted = 1;'
printf 'namespace one {\nint planted = 0;\n}  // namespace one\nint main() {\n  return 0;\n}\n' >src/base/planted.cpp
sed s/one/two/ src/base/planted.cpp >src/base/planted_too.cpp
tests/lint.sh src/base/planted{,_too}.cpp >"$work/output" 2>&1
grep -q 'ran on 2 of 2 files, 0 alone' "$work/output"
for planted in 'int* other = 0;' 'std::size_t other = 0;'; do
  ! together "$planted" || exit 1
  grep -q 'FAILED on src/base/planted_too.cpp' "$work/output"
done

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
