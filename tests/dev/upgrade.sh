# shellcheck shell=bash disable=SC2154
# usage: ./dev upgrade [REVISION...]
#
# Kills three members of an earlier release under load, and starts them with this build. They must have every acknowledged
# write, also if one of them lags and if the old entries have to run again. Members and clients of that release must be refused.
# Without a git revision, it takes the newest release of tests/release/commits.txt.
# Each revision is first built in build/upgrade, which takes some minutes. The test itself takes less than one.

[ $# -gt 0 ] || set -- "$(awk 'END { print $2 }' tests/release/commits.txt)"
install_missing "${library_packages[@]}" "${test_packages[@]}"
build quick src/cli/flotilla tests/formats/accounts || exit 1
for revision in "$@"; do
  commit=$(git rev-parse --quiet --verify "$revision^{commit}") || die "\"$revision\" is no git revision of this clone"
  build_revision "$commit" && python3 -B tests/formats/upgrade.py "build/upgrade/$commit/build/quick" build/quick || exit 1
done
