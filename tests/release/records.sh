#!/usr/bin/env bash
# Checks that everything is recorded which a release of this version needs. tests/formats/README.md has the steps.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
version=$(sed -n "s/^  version: '\(.*\)',/\1/p" meson.build)
examples=tests/formats/examples/$version.tar.xz
status=0
lacks() {
  echo "records: $*"
  status=1
}

released=$(awk -v version="$version" '$1 == version { print $2 }' tests/release/commits.txt)
[ -z "$released" ] || { lacks "version $version is already released. Raise the version in meson.build"; exit 1; }
[ -z "$(git status --porcelain)" ] || lacks "some changes are not committed"
[[ $(grep -m 1 '^## ' CHANGELOG.md) == "## $version ("????-??-??")" ]] || lacks "CHANGELOG.md does not begin with \"## $version (DATE)\""
[ -f "tests/formats/sets/$version.tar.xz" ] || lacks "the golden set is missing. Record it with ./dev golden"
cmp -s <(git archive HEAD examples docs/tutorial.md | tar -xO) <(tar -xOf "$examples" 2>/dev/null) ||
  lacks "$examples does not hold the present examples and tutorial: git archive HEAD examples docs/tutorial.md | xz >$examples"
[ $status -ne 0 ] || echo "records: ok. Once all stages have passed: git tag v$version, and add the commit to tests/release/commits.txt"
exit $status
