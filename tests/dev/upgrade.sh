# shellcheck shell=bash disable=SC2154
# usage: ./dev upgrade PROGRAM|REVISION... [--back]
#
# Starts three members with an older program `flotilla`, and upgrades one after the other to this build under load. On the
# way, each build leads, forwards all built-in commands, sends a snapshot to the other one, and is its client. All members
# must have the same data, and each acknowledged command must take effect once.
# With several older programs, oldest first, the cluster goes through each of them.
# A git revision is first built in build/upgrade, which takes some minutes. The test itself takes about 15 seconds.
# With a revision of release 1.1 or 1.2, an application with declared tables is also compiled against both, and migrates in mixed clusters.
# With one of release 1.2, so is a program whose commands crash or differ, and the cluster rolls back after its decisions.
# The last line says "upgrade: ok" or "upgrade: FAILED".
#
#   --back   Then go back to the older program, which a patch release must allow.

# build_revision COMMIT PRESET: builds the program of that commit below build/upgrade/COMMIT.
build_revision() {
  local tree=build/upgrade/$1
  if [ ! -d "$tree" ]; then
    mkdir -p "$tree.tmp" && git archive "$1" | tar -x -C "$tree.tmp" && mv "$tree.tmp" "$tree" || return 1
  fi
  say "building $tree"
  (cd "$tree" && build "$2" src/cli/flotilla)
}

# upgrade_schema TREE SCRIPT: runs today's accounts.cpp on the release that was built there, and on this build.
upgrade_schema() {
  grep -q accounts.cpp "$1/meson.build" ||
    echo "executable('accounts', '../../../tests/formats/accounts.cpp', dependencies: flotilla_dep)" >>"$1/meson.build"
  (cd "$1" && build quick accounts) && build release tests/formats/accounts &&
    python3 -B "tests/formats/$2" "$1/build/quick/accounts" build/release/tests/formats/accounts
}

# upgrade_answers TREE: runs today's fatal_commands.cpp on the release 1.2 that was built there, and on this build.
upgrade_answers() {
  grep -q fatal_commands.cpp "$1/meson.build" ||
    echo "executable('fatal', '../../../tests/cli/fatal_commands.cpp', dependencies: flotilla_dep)" >>"$1/meson.build"
  (cd "$1" && build quick fatal) && build release tests/cli/fatal_commands &&
    python3 -B tests/formats/answers.py "$1/build/quick/fatal" build/release/tests/cli/fatal_commands
}

[ $# -gt 0 ] || die "upgrade needs an older program or a git revision" "./dev upgrade --help says more"
install_missing "${library_packages[@]}" "${test_packages[@]}" git
programs=() flags=()
for word in "$@"; do
  [[ $word != --* ]] || { flags+=("$word"); continue; }
  older=$(cd "$origin" && realpath -m -- "$word")
  if [ ! -f "$older" ]; then
    commit=$(git rev-parse --quiet --verify "$word^{commit}") || die "\"$word\" is neither a program nor a git revision"
    build_revision "$commit" quick || exit 1
    older=build/upgrade/$commit/build/quick/src/cli/flotilla
    [[ $("$older" --version) != 'flotilla 1.1.'* ]] || upgrade_schema "build/upgrade/$commit" schema_upgrade.py || { echo "upgrade: FAILED"; exit 1; }
    [[ $("$older" --version) != 'flotilla 1.2.'* ]] || upgrade_schema "build/upgrade/$commit" derived_upgrade.py || { echo "upgrade: FAILED"; exit 1; }
    [[ $("$older" --version) != 'flotilla 1.2.'* ]] || upgrade_schema "build/upgrade/$commit" format_upgrade.py || { echo "upgrade: FAILED"; exit 1; }
    [[ $("$older" --version) != 'flotilla 1.2.'* ]] || upgrade_answers "build/upgrade/$commit" || { echo "upgrade: FAILED"; exit 1; }
  fi
  programs+=("$older")
done
build release src/cli/flotilla || exit 1
exec tests/formats/upgrade.py "${programs[@]}" build/release/src/cli/flotilla "${flags[@]}"
