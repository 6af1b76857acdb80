# shellcheck shell=bash disable=SC2154
# How ./dev chooses, builds and runs tests. Each test declares its tier and its packages; see tests/meson.build.

passed=0
failed=0
failures=  # repeated at the end, because a long run's reader may see only its last lines

# selection names|targets|apt|npm PRESET WORD...: prints the tests that the words name, or what they need.
selection() { tests/dev/common/selection.py "$1" "build/$2" "${@:3}"; }

# choose PRESET WORD...: sets the array `tests`, or ends ./dev if a word is wrong.
# shellcheck disable=SC2034  # for the commands
choose() {
  local names
  names=$(selection names "$@") || exit 1
  [ -n "$names" ] || die "these words leave no test to run" "./dev test --help says more"
  mapfile -t tests <<<"$names"
}

# install_for PRESET WORD...: installs the tools that these tests run.
install_for() {
  local folder
  local -a packages
  configure "$1" || return 1
  mapfile -t packages < <(selection apt "$@")
  install_servers "${test_packages[@]}" "${packages[@]}" || return 1
  for folder in $(selection npm "$@"); do
    (install_node_modules "$folder") || say "the tests that need $folder/package.json will be skipped"
  done
}

# build_tests PRESET WORD...: builds what these tests or suites need.
build_tests() {
  local names
  local -a targets
  configure "$1" && names=$(selection targets "$@") || return 1
  mapfile -t targets <<<"${names:-build.ninja}"  # a test of sources needs nothing built
  build "$1" "${targets[@]}"
}

# run_tests PRESET [MESON ARGUMENT...]: adds to the totals.
run_tests() {
  local preset=$1 begin=$SECONDS at_once=$jobs output ok bad
  shift
  output=build/$preset.tests.log
  say "tests, $preset"
  # Many tests wait for elections and timers more than they compute. Sanitized ones compute more.
  case $preset in
    port-aarch64) at_once=$(((jobs + 1) / 2)) ;;  # emulation takes ten times as long
    release | quick | port-*) at_once=$((5 * jobs / 2)) ;;
    asan) at_once=$((2 * jobs)) ;;
    asan-quick | tsan) at_once=$((3 * jobs / 2)) ;;
  esac
  # The timeouts of the tests are for an idle machine.
  meson test -C build/"$preset" --no-rebuild --print-errorlogs --num-processes "$at_once" --timeout-multiplier 4 "$@" </dev/null 2>&1 | tee "$output" |
    grep --line-buffered -vE '^(ninja: |Full log written|(Ok|Expected Fail|Fail|Unexpected Pass|Skipped|Timeout): |$)'
  ok=$(awk '/^Ok:|^Expected Fail:/ {n += $NF} END {print n + 0}' "$output")
  bad=$(awk '/^Fail:|^Unexpected Pass:|^Timeout:/ {n += $NF} END {print n + 0}' "$output")
  passed=$((passed + ok))
  failed=$((failed + bad))
  if [ $((ok + bad)) -eq 0 ]; then
    say "no test ran under $preset"
    failed=$((failed + 1))
  fi
  [ "$bad" -eq 0 ] || failures+="failed under $preset; all output: $output"$'\n'$(
    grep -E 'ERROR|Error|FAIL|TIMEOUT|TEST CASE|values:|SUMMARY' "$output" | cut -c 1-250 | awk '!seen[$0]++' | tail -n 16)$'\n'
  awk -v preset="$preset" '{ for (i = 2; i <= NF; ++i) if ($i == "SKIP") names = names " " $(i - 1) }
    END { if (names) print "skipped under " preset ":" names }' "$output"
  say "tests, $preset: $ok passed, $bad failed in $((SECONDS - begin)) s"
}

# Lets tests keep their files in memory if there is room, because a disk's syncs are most of their time.
files_in_memory() {
  local free
  free=$(df --output=avail -k /dev/shm 2>/dev/null | tail -n 1)
  [ "${free:-0}" -gt $((4 << 20)) ] && memory=$(mktemp -d /dev/shm/flotilla-tests-XXXXXX) || return
  trap 'rm -rf "$memory"' EXIT
  chmod go+x "$memory"  # some tests run PostgreSQL as another user
  # A container may forbid programs there, and some tests build one.
  printf '#!/bin/sh\n' >"$memory/program" && chmod +x "$memory/program" && "$memory/program" 2>/dev/null && export TMPDIR=$memory
}
