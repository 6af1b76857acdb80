#!/usr/bin/env bash
# ./dev release: runs the checks that are too long for each change, and remembers on which files each one has passed.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
export WERROR=1
passes=build/passed
history=tests/release/extended.txt

# The stages of a release, in order, with their budgets in minutes on two cores with empty caches. The stage `tests` has
# the optimised build, which the others share; only `tsan` and `fuzz` need their own.
budgets=(records=1 tests=53 upgrade=8 tsan=20 seeds=3 lifecycle=6 crash=3 chaos=6 fuzz=14)
stages=("${budgets[@]%=*}")
ports=(port-debian14 port-newest port-libcxx port-musl port-aarch64)
extended=(asan install containers redis-clients namespace upgrades limits sources soak mutants "${ports[@]}")

# A failure can be repeated after its fix, and each version still tries other seeds.
seed=$(sed -n "s/^  version: '\(.*\)',/\1/p" meson.build | cksum | cut -c 1-8)

# play_stories COUNT: the program has one thread, and is twice as fast if its files are in memory. COUNT is a multiple of 500.
play_stories() (
  [ ! -w /dev/shm ] || export TMPDIR=/dev/shm
  seq "$seed" 500 $((seed + $1 - 1)) | xargs -n 1 -P "${JOBS:-$(nproc)}" build/release/tests/lifecycle/lifecycle --seeds 500 --from
)

# run STAGE
run() {
  local -a releases
  # Release 0.1.0 had no server.
  mapfile -t releases < <(awk '/^[1-9]/ { print $2 }' tests/release/commits.txt)
  case $1 in
    records) tests/release/records.sh ;;
    tests) ./dev test --preset release all -extended ;;
    upgrade) ./dev upgrade "${releases[-1]}" ;;
    tsan) ./dev test --preset tsan threads ;;
    seeds) ./dev sim --seeds "${2:-100}" --from "$seed" --threads "${JOBS:-$(nproc)}" ;;
    lifecycle) ./dev test --preset release --build lifecycle && play_stories "${2:-1000}" ;;
    crash) ./dev crash --images "${2:-2000}" --seed "$seed" ;;
    chaos) ./dev chaos --minutes "${2:-5}" --seed "$seed" ;;
    fuzz) ./dev fuzz "${2:-30s}" --seed "$seed" ;;

    asan) ./dev test --preset asan unit process sim ;;
    install) ./dev package --core && ./dev package --from-source ;;
    containers) ./dev test --preset release containers ;;
    redis-clients) ./dev test --redis-clients --preset release ;;
    namespace) ./dev examples && examples/namespace/check.sh build/quick/examples docs ;;
    upgrades) ./dev upgrade "${releases[@]}" ;;
    limits) ./dev test --preset release limits ;;
    sources) ./dev lint && tests/lint_test.sh && ./dev lint --workflows && ./dev docs && ./dev build clang ;;
    soak) run seeds 500 && run lifecycle 5000 && run crash 10000 && run chaos 30 && run fuzz 5 ;;
    mutants) ./dev mutants ;;
    port-*) ./dev port "${1#port-}" ;;
  esac
}

# inputs_of STAGE: prints the paths on which its result depends. These are the product, and the stage's own tests.
inputs_of() {
  local -a own
  case $1 in
    records | tests | sources) echo . && return ;;  # these also read the documents
    upgrade | upgrades) own=(tests/formats tests/redis tests/release/commits.txt tests/dev/upgrade.sh) ;;
    tsan)
      mapfile -t own < <(git grep --untracked -l "'threads'" -- 'tests/*/meson.build' | xargs -r dirname)
      own+=(tests/support tests/sim/member tests/lib/sql tests/bench/delay_line.hpp examples/catalog)
      ;;
    seeds) own=(tests/sim tests/support) ;;
    lifecycle | crash | chaos | fuzz | limits) own=("tests/$1" tests/support tests/journal/random_work.hpp "tests/dev/$1.sh") ;;
    install | containers) own=(tests/install tests/formats/program.py tests/c packaging examples pyproject.toml) ;;
    redis-clients) own=(tests/redis) ;;
    *) own=(tests examples) ;;
  esac
  printf '%s\n' meson.build meson_options.txt include src lib subprojects tests/dev/common/build.sh "${own[@]}" ':!*.md'
}

# hash_for STAGE: a hash of its inputs as they are now, unless git ignores them. The record of passes is no input.
hash_for() (
  folder=$(mktemp -d) || exit
  trap 'rm -rf "$folder"' EXIT
  export GIT_INDEX_FILE=$folder/index
  mapfile -t paths < <(inputs_of "$1")
  git add --all && git ls-files --stage -- "${paths[@]}" ":!$history" | sha256sum
)

is_extended() { [[ " ${extended[*]} " == *" $1 "* ]]; }

state_of() {
  if [ ! -f "$passes/$1" ]; then
    echo "has not passed"
  elif [ "$(<"$passes/$1")" = "$(hash_for "$1")" ]; then
    echo passed
  else
    echo "has passed only on other code"
  fi
}

attempt() {
  local before budget begin=$SECONDS
  budget=$(printf '%s\n' "${budgets[@]}" | sed -n "s/^$1=\(.*\)/, with a budget of \1 min/p")
  echo "== release $1"
  before=$(hash_for "$1") || return
  rm -f "$passes/$1"
  if ! run "$1" 2>&1 </dev/null | tee "$passes/$1.log"; then
    echo "release $1: FAILED after $((SECONDS - begin)) s; its output: $passes/$1.log"
  elif [ "$(hash_for "$1")" != "$before" ]; then
    echo "release $1: does not count, because files changed while it ran"
  else
    echo "$before" >"$passes/$1"
    echo "release $1: ok in $((SECONDS - begin)) s$budget"
    if is_extended "$1"; then
      sed -i "/^$1 /d" $history
      echo "$1 $(date -u +%F) $(git describe --always --abbrev=8 --exclude='*')" >>$history
    fi
  fi
}

wanted=() mode=resume
for word in "$@"; do
  case $word in
    --list | --again) mode=$word ;;
    -*) echo "dev: release has no option $word. ./dev release --help says more" >&2 && exit 1 ;;
    ports) wanted+=("${ports[@]}") ;;
    extended) wanted+=("${extended[@]}") ;;
    *)
      [[ -n $word && $word != *' '* && " ${stages[*]} ${extended[*]} " == *" $word "* ]] ||
        { echo "dev: there is no stage \"$word\". There are: ${stages[*]} ${extended[*]}, and the groups ports and extended" >&2; exit 1; }
      wanted+=("$word")
      ;;
  esac
done
others=()
[ ${#wanted[@]} -gt 0 ] || wanted=("${stages[@]}") others=("${extended[@]}")
[ -e .git ] || { echo "dev: release needs a git clone, with its history" >&2; exit 1; }
mkdir -p $passes
trap 'exit 130' INT
for stage in "${wanted[@]}"; do
  if [[ $mode == --again || ($mode == resume && $(state_of "$stage") != passed) ]]; then attempt "$stage"; fi
done

for stage in "${others[@]}"; do
  last=$(sed -n "s/^$stage \(.*\) /last passed on \1, at commit /p" $history)
  printf '%-14s %s\n' "$stage" "is an extended check; ${last:-no pass is on record}"
done
open=0
for stage in "${wanted[@]}"; do
  state=$(state_of "$stage")
  [ "$state" = passed ] || open=$((open + 1))
  printf '%-14s %s\n' "$stage" "$state$(sed -n 's/^skipped under [a-z0-9-]*:/; skipped/p' "$passes/$stage.log" 2>/dev/null | tr -d '\n')"
done
echo "release: $((${#wanted[@]} - open)) of ${#wanted[@]} stages have passed on this code, after $SECONDS s"
[[ $open -eq 0 || $mode == --list ]]
