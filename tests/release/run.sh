#!/usr/bin/env bash
# ./dev release: runs the checks that are too long for each change, and remembers on which files each one has passed.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit 1
export WERROR=1
passes=build/passed
ports=(port-debian12 port-debian13 port-newest port-libcxx port-musl port-aarch64)
long=(seeds lifecycle crash chaos fuzz mutants)
stages=(tests asan tsan install upgrade limits sources "${ports[@]}" "${long[@]}" records)

# run STAGE HASH
run() {
  local seed=$((16#${2:0:7}))  # other code gets other seeds
  local -a releases
  case $1 in
    tests) ./dev test --preset release all -limits && ./dev test --redis-clients --preset release ;;
    asan) ./dev test --preset asan unit process sim ;;
    tsan) ./dev test --preset tsan threads ;;
    install) ./dev test --preset release install package wheel npm containers symbols && ./dev package --from-source ;;
    upgrade)
      # Release 0.1.0 cannot share a cluster with a later one.
      mapfile -t releases < <(awk '/^[1-9]/ { print $2 }' tests/release/commits.txt)
      # Only the second run has the oldest release beside this build.
      ./dev upgrade "${releases[@]}" && ./dev upgrade "${releases[0]}"
      ;;
    limits) ./dev test --preset release limits ;;
    sources) ./dev lint && tests/lint_test.sh && ./dev lint --workflows && ./dev docs && ./dev build clang ;;
    port-*) ./dev port "${1#port-}" ;;
    seeds) ./dev sim --seeds 500 --from $seed --threads "${JOBS:-$(nproc)}" ;;
    lifecycle)
      ./dev test --preset release --build lifecycle && build/release/tests/lifecycle/lifecycle --seeds 5000 --from $seed
      ;;
    crash) ./dev crash --images 10000 --seed $seed ;;
    chaos) ./dev chaos --minutes 30 --seed $seed ;;
    fuzz) ./dev fuzz 5 ;;
    mutants) ./dev mutants ;;
    records) tests/release/records.sh ;;
  esac
}

# hash_for STAGE: a hash of all files that git does not ignore, as they are now. The longest stages read no document.
hash_for() (
  folder=$(mktemp -d) || exit
  trap 'rm -rf "$folder"' EXIT
  export GIT_INDEX_FILE=$folder/index
  files=(.)
  [[ " upgrade ${ports[*]} ${long[*]} " != *" $1 "* ]] || files+=(':!*.md')
  git add --all -- "${files[@]}" && git write-tree
)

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
  local before begin=$SECONDS
  echo "== release $1"
  before=$(hash_for "$1") || return
  rm -f "$passes/$1"
  if ! run "$1" "$before" 2>&1 </dev/null | tee "$passes/$1.log"; then
    echo "release $1: FAILED after $((SECONDS - begin)) s; its output: $passes/$1.log"
  elif [ "$(hash_for "$1")" != "$before" ]; then
    echo "release $1: does not count, because files changed while it ran"
  else
    echo "$before" >"$passes/$1"
    echo "release $1: ok in $((SECONDS - begin)) s"
  fi
}

wanted=() mode=resume
for word in "$@"; do
  case $word in
    --list | --again) mode=$word ;;
    -*) echo "dev: release has no option $word. ./dev release --help says more" >&2 && exit 1 ;;
    ports) wanted+=("${ports[@]}") ;;
    long) wanted+=("${long[@]}") ;;
    *)
      [[ -n $word && $word != *' '* && " ${stages[*]} " == *" $word "* ]] ||
        { echo "dev: there is no stage \"$word\". There are: ${stages[*]}, and the groups ports and long" >&2; exit 1; }
      wanted+=("$word")
      ;;
  esac
done
[ ${#wanted[@]} -gt 0 ] || wanted=("${stages[@]}")
[ -e .git ] || { echo "dev: release needs a git clone, with its history" >&2; exit 1; }
mkdir -p $passes
trap 'exit 130' INT
for stage in "${wanted[@]}"; do
  if [[ $mode == --again || ($mode == resume && $(state_of "$stage") != passed) ]]; then attempt "$stage"; fi
done

open=0
for stage in "${wanted[@]}"; do
  state=$(state_of "$stage")
  [ "$state" = passed ] || open=$((open + 1))
  printf '%-14s %s\n' "$stage" "$state$(sed -n 's/^skipped under [a-z0-9-]*:/; skipped/p' "$passes/$stage.log" 2>/dev/null | tr -d '\n')"
done
echo "release: $((${#wanted[@]} - open)) of ${#wanted[@]} stages have passed on this code"
[[ $open -eq 0 || $mode == --list ]]
