#!/usr/bin/env bash
# Lints the files that were added after release 1.0.0, including untracked ones. Older files are exempt, also after they move.
#
#   lint.sh [FILE...]    checks all new files, or those of them that are named
#   lint.sh --list       prints the new files
#   lint.sh --configure  only writes compile_commands.json, for editors
#   lint.sh --packages   prints the Debian packages that it needs, besides those that build the tests
set -euo pipefail
release=f676c2e0
build=build/lint
jobs=${JOBS:-$(nproc)}

die() {
  echo "lint: $*" >&2
  exit 2
}

# Prints each addition and rename since the release, oldest first. One comparison with the release would not recognise a
# file that moved and was then rewritten.
changes() {
  local -a what=(--name-status --find-renames -l0 --diff-filter=AR -z)
  git log --reverse --topo-order --format= --no-show-signature "${what[@]}" "$release..HEAD"
  cp "$(git rev-parse --git-path index)" "$work/index"
  GIT_INDEX_FILE=$work/index git add --intent-to-add .
  GIT_INDEX_FILE=$work/index git diff "${what[@]}" HEAD
}

new_files() {
  local -A old=()
  local change file target
  git ls-tree -r --name-only -z $release >"$work/released"
  changes >"$work/changes"
  while read -r -d '' file; do old[$file]=1; done <"$work/released"
  while read -r -d '' change && read -r -d '' file; do
    if [ "$change" = A ]; then old[$file]=; else read -r -d '' target && old[$target]=${old[$file]:-}; fi
  done <"$work/changes"
  git ls-files --cached --others --exclude-standard --deduplicate -z | while read -r -d '' file; do
    if [[ -z ${old[$file]:-} && -f $file && ! -L $file ]]; then printf '%s\0' "$file"; fi
  done
}

language() {
  local first=
  case $1 in
    *.cpp | *.cc | *.c) echo source ;;
    *.hpp | *.h) echo header ;;
    *.py | *.pyi) echo python ;;
    *.js | *.mjs | *.cjs | *.ts) echo script ;;
    *.sh | *.bash) echo shell ;;
    *)
      read -r -n 100 first <"$1" || true
      if [[ $first =~ ^#!.*[/\ ](ba|da)?sh($|\ ) ]]; then echo shell; elif [[ $first == '#!'*python* ]]; then echo python; fi
      ;;
  esac
}

# check COMMAND... -- FILE...: runs the command on each file, and shows the output of the runs that fail.
check() {
  local -a command=()
  while [ "$1" != -- ]; do command+=("$1") && shift; done
  shift
  [ $# -gt 0 ] || return 0
  command -v "${command[0]}" >/dev/null || die "${command[0]} is missing. ./dev lint installs it."
  # shellcheck disable=SC2016  # for the inner shell
  printf '%s\0' "$@" | xargs -0 -n 1 -P "$jobs" bash -c \
    'output=$("$@" 2>&1) || { printf "%s\nlint: %s FAILED on %s\n" "$output" "$1" "${!#}"; exit 1; }' - "${command[@]}" || failed=1
}

# check_with_node TOOL ARGUMENT...: these tools start slowly, so one run has all files.
check_with_node() {
  local tool=tests/javascript/node_modules/.bin/$1
  [ -x "$tool" ] || die "$1 is missing. ./dev lint installs it."
  "$tool" "${@:2}" || { echo "lint: $1 FAILED" && failed=1; }
}

# clang-tidy needs the flags of each source, which a unity build does not list. For a header, or a source that Meson does
# not build, it borrows those of a neighbour.
configure() {
  local -a how=(env CXX="$(clang_for_cpp)" CC="$clang" meson setup "$build" -Dtests=true -Dexamples=true -Dfuzz=true)
  [ ! -f $build/build.ninja ] || how=(ninja -C "$build" build.ninja)
  "${how[@]}" >"$work/meson.log" 2>&1 </dev/null || die "Meson could not configure $build:"$'\n'"$(tail -n 20 "$work/meson.log")"
  [ -e compile_commands.json ] || ln -sf $build/compile_commands.json .
}

if [ "${1:-}" = --packages ]; then
  echo clang-22 clang-format clang-tidy-22 clang-tools-22 flake8 git libfuse3-dev librocksdb-dev mypy python3-clang python3-psycopg shellcheck
  exit
fi
root=$(realpath "$(dirname "$0")/..")
declare -A named=()
if [[ $* != --list && $* != --configure ]]; then
  for file in "$@"; do
    [ -f "$file" ] || die "\"$file\" is no file. usage: lint.sh [--list | --packages | FILE...]"
    named[$(realpath --relative-to="$root" -- "$file")]=1
  done
fi
cd "$root"
# shellcheck source=dev/common/install.sh
. tests/dev/common/install.sh
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
[ "$*" != --configure ] || { configure; exit; }
git merge-base --is-ancestor $release HEAD 2>/dev/null ||
  die "the history must reach back to commit $release. In a shallow clone, run: git fetch --unshallow"
new_files >"$work/new"
if [ "$*" = --list ]; then
  tr '\0' '\n' <"$work/new"
  exit
fi

sources=() headers=() new_headers=() python=() typed=() shell=() scripts=()
while read -r -d '' file; do
  kind=$(language "$file")
  [ "$kind" != header ] || new_headers+=("$file")
  [[ $# -eq 0 || -n ${named[$file]:-} ]] || continue
  case $kind in
    source) sources+=("$file") ;;
    header) headers+=("$file") ;;
    shell) shell+=("$file") ;;
    script) scripts+=("$file") ;;
    python)
      python+=("$file")
      [[ /$file =~ /tests/|/test_[^/]*$|_test\.py$ ]] || typed+=("$file")
      ;;
  esac
done <"$work/new"

failed=0
check clang-format --dry-run -Werror -- "${sources[@]}" "${headers[@]}"
check shellcheck --external-sources --source-path=SCRIPTDIR -- "${shell[@]}"
check flake8 -- "${python[@]}"
# One at a time, because the runs share a cache, and two scripts may have the same name.
jobs=1 check mypy --strict --follow-imports=silent --cache-dir=build/mypy -- "${typed[@]}"
[ ${#scripts[@]} -eq 0 ] || check_with_node eslint --config tests/javascript/eslint.config.js --max-warnings 0 "${scripts[@]}"
[[ ${scripts[*]} != *lib/typescript/* ]] || check_with_node tsc --strict --noEmit --project lib/typescript
if [ $((${#sources[@]} + ${#headers[@]})) -gt 0 ]; then
  configure
  # Compiling all sources alone takes long, so `./dev release sources` does that.
  alone='(include|lib/flotilla)/'
  [ $# -eq 0 ] || alone+='|(src|lib)/.*\.cpp$'
  export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864  # huge pages make clang-tidy faster
  tests/lint_tidy.py $build "$jobs" "$alone" "${new_headers[@]}" -- "${sources[@]}" "${headers[@]}" || failed=1
fi
[ $failed -eq 0 ] || exit 1
echo "lint: ok (new files: $((${#sources[@]} + ${#headers[@]})) C++, ${#python[@]} Python, ${#shell[@]} shell, ${#scripts[@]} JavaScript)"
