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

# run_on_both TREE PROGRAM SCRIPT: compiles today's tests/PROGRAM.cpp against the release that was built in TREE and against this
# build, and passes both programs to the script. The copy gets a new name, because the release has an older file of the same one.
run_on_both() {
  local name=todays_${2##*/}
  cmp -s "tests/$2.cpp" "$1/$name.cpp" || cp "tests/$2.cpp" "$1/$name.cpp" || return 1
  grep -q "$name" "$1/meson.build" || echo "executable('$name', '$name.cpp', dependencies: flotilla_dep)" >>"$1/meson.build"
  (cd "$1" && build quick "$name") && build release "tests/$2" &&
    python3 -B "tests/formats/$3" "$1/build/quick/$name" "build/release/tests/$2"
}

# check_programs TREE VERSION: runs the checks with own programs that this release allows.
check_programs() {
  case $2 in
    'flotilla 1.1.'*) run_on_both "$1" formats/accounts schema_upgrade.py ;;
    'flotilla 1.2.'*)
      run_on_both "$1" formats/accounts derived_upgrade.py && run_on_both "$1" formats/accounts format_upgrade.py &&
        run_on_both "$1" cli/fatal_commands answers.py
      ;;
  esac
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
    check_programs "build/upgrade/$commit" "$("$older" --version)" || { echo "upgrade: FAILED"; exit 1; }
  fi
  programs+=("$older")
done
build release src/cli/flotilla || exit 1
exec tests/formats/upgrade.py "${programs[@]}" build/release/src/cli/flotilla "${flags[@]}"
