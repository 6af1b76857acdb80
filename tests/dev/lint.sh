# shellcheck shell=bash disable=SC2154
# usage: ./dev lint [--all] [FILE...]
#        ./dev lint --workflows
#
# Checks the format and the layering of all sources. Then it lints the files that were added after release 1.0.0, or those
# of them that you name, with clang-tidy, flake8, mypy and shellcheck.
# clang-tidy skips what has passed before. Its cache is $XDG_CACHE_HOME/flotilla/lint, by default below ~/.cache.
#
#   --all         Also run clang-tidy on the older sources. Most of its findings there are only warnings.
#   --workflows   Only check .github/workflows, with actionlint from the PATH or from conda-forge.

if [ "$*" = --workflows ]; then
  command -v actionlint >/dev/null || use_conda actionlint actionlint || die "this needs actionlint on the PATH, or micromamba to install it"
  actionlint .github/workflows/*.yml && say "workflows: ok"
  exit
fi

install_linters
bad=0
./dev format --check || bad=1
tests/layers.sh || bad=1
if [ "${1:-}" = --all ]; then
  configure clang || exit 1
  git ls-files -z '*.cpp' |
    xargs -0 -n 1 -P "$jobs" clang-tidy-22 -p build/clang --quiet --extra-arg=-Wno-unknown-warning-option 2>/dev/null || bad=1
  shift
fi
JOBS=$jobs tests/lint.sh "$@" || bad=1
exit $bad
