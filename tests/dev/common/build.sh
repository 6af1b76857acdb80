# shellcheck shell=bash disable=SC2154
# The presets of ./dev, and how it configures and builds them.

# Debug information is most of a cold build's time and disk; only debug has all of it, the sanitizers have lines.
# Headers are most of the rest. A unity build reads them once for several sources. The preset clang compiles each source
# alone, so that it finds missing includes. With sanitizers, clang++ needs half of the time that g++ needs.
# The preset quick serves the demo, the examples and the tests: with little optimisation, the library compiles in 60 % of the time.
# The preset asan-quick leaves the checks that precede every use of a pointer to the preset asan.
configure() {
  local preset=$1 compiler
  local -a options ours=(-Dtests=true -Dexamples=true -Dlua=enabled) unity=(-Dunity=on -Dunity_size=8)
  ! grep -qs "'sqlite'" meson_options.txt || ours+=(-Dsqlite=enabled)  # `./dev upgrade` also builds releases without it
  # The checks for undefined behaviour make even the smallest functions too large for inlining, which halves the speed.
  # A check that never returns is smaller. Only the one that tests/support/ubsan.txt names must be able to return.
  local fatal='-fno-sanitize-recover=all -fsanitize-recover=pointer-overflow'
  local inlining="$fatal -mllvm -inline-threshold=800"
  case $preset in
    release) compiler=g++ options=("${unity[@]}" -Doptimization=2 -Ddebug=false) ;;
    quick) compiler=g++ options=("${unity[@]}" -Doptimization=g -Ddebug=false) ;;
    debug) compiler=g++ options=(-Dbroken_invariant=abort --buildtype=debug) ;;
    clang) compiler=clang++ options=(-Doptimization=0 -Ddebug=false) ;;
    asan) compiler=clang++ options=("${unity[@]}" -Dbroken_invariant=abort -Doptimization=1 -Ddebug=false "-Dcpp_args=-g1 -fno-sanitize=vptr $inlining" '-Db_sanitize=address,undefined' -Db_lundef=false) ;;
    asan-quick) compiler=clang++ options=("${unity[@]}" -Dbroken_invariant=abort -Doptimization=0 -Ddebug=false "-Dcpp_args=-g1 -fno-sanitize=vptr,null,alignment,object-size,function,pointer-overflow $fatal" '-Db_sanitize=address,undefined' -Db_lundef=false) ;;
    fuzz) compiler=clang++ options=("${unity[@]}" -Dbroken_invariant=abort -Dfuzz=true -Doptimization=1 -Ddebug=false "-Dcpp_args=-g1 -fno-sanitize=vptr" '-Db_sanitize=address,undefined' -Db_lundef=false) ;;
    tsan) compiler=clang++ options=("${unity[@]}" -Dbroken_invariant=abort -Doptimization=1 -Ddebug=false -Dcpp_args=-g1 -Db_sanitize=thread -Db_lundef=false) ;;
    coverage) compiler=g++ options=(-Dbroken_invariant=abort -Doptimization=0 -Ddebug=true -Db_coverage=true -Dcpp_args=-fprofile-update=atomic -Dexamples=false) ;;
    port-*) compiler=g++ options=() ;;  # tests/ports/port.sh has configured it
    *) die "no preset \"$preset\"" "there are: release, quick, debug, clang, asan, asan-quick, tsan" ;;
  esac
  local c_compiler=gcc
  [ "$compiler" = g++ ] || c_compiler=$clang compiler=$(clang_for_cpp)
  command -v ccache >/dev/null && compiler="ccache $compiler"
  # These linkers take a third of the time or less. What gets packaged is linked by the system's usual one.
  local -a linker=()
  case $preset in
    quick) command -v ld.gold >/dev/null && linker=(CXX_LD=gold CC_LD=gold) ;;
    asan* | tsan) linker=(CXX_LD=lld CC_LD=lld) ;;
  esac
  mkdir -p build
  # A directory that is there may be older than its options and targets.
  local -a how=(env CXX="$compiler" CC="$c_compiler" "${linker[@]}" meson setup build/"$preset" "${ours[@]}" "${options[@]}")
  # A newer compiler has new warnings, which must not stop a user. So only WERROR=1 makes them errors.
  local werror=false
  [ "${WERROR:-0}" = 0 ] || werror=true
  how+=("-Dwerror=$werror")
  if [ -f build/"$preset"/build.ninja ]; then
    # Configuring again rewrites the units, and so links every program again.
    [[ -z ${WERROR:-} || $preset == port-* ]] || grep -qx "werror = $werror" build/"$preset"/meson-private/cmd_line.txt ||
      meson configure build/"$preset" -Dwerror=$werror >/dev/null
    how=(ninja -C build/"$preset" build.ninja)
  else
    check_tools
    say "configuring build/$preset" >&2
  fi
  if ! "${how[@]}" >build/"$preset".log 2>&1 </dev/null; then
    tail -n 20 build/"$preset".log >&2
    say "configuring build/$preset failed; its whole output: build/$preset.log. If a dependency is missing: ./dev setup"
    has_apt || say_what_to_install
    return 1
  fi
  # Meson lists the sources of a unity build with their whole paths, which differ between clones. With paths from the
  # repository's root, one clone can use what the compiler cache has from another.
  grep -rlZ --include='*-unity*.cpp' "<$PWD/" build/"$preset" | xargs -0 -r sed -i "s|<$PWD/build/$preset/../../|<|; s|<$PWD/|<|"
  return 0
}

# progress PRESET: reads the output of ninja, and says how far it is: in one line on a terminal, and otherwise every 15 seconds.
# shellcheck disable=SC2059  # the format is one of the two below
progress() {
  local line steps='' begin=$SECONDS shown=$SECONDS pause=15 format='%s\n'
  [ ! -t 1 ] || pause=1 format='\r%s\e[K'
  while read -r -t 1 line || [ $? -gt 128 ]; do
    [[ ! $line =~ ^\[([0-9]+)/([0-9]+)\] ]] || steps="${BASH_REMATCH[1]} of ${BASH_REMATCH[2]} steps, "
    [ $((SECONDS - shown)) -ge $pause ] || continue
    shown=$SECONDS
    printf "$format" "building $1: $steps$((SECONDS - begin)) s"
  done
  [ ! -t 1 ] || printf "$format" ''
}

# build PRESET [TARGET...]
build() {
  local preset=$1 begin=$SECONDS
  shift
  configure "$preset" || return 1
  if ! NINJA_STATUS='[%f/%t] ' ninja -C build/"$preset" -j "$jobs" "$@" 2>&1 </dev/null | tee build/"$preset".log | progress "$preset"; then
    grep -vE '^(\[[0-9]+/|ninja: Entering)' build/"$preset".log | tail -n 60 >&2
    say "building build/$preset failed; its whole output: build/$preset.log"
    return 1
  fi
  say "built $preset in $((SECONDS - begin)) s"
}

# build_revision COMMIT: builds the programs of that commit below build/upgrade/COMMIT.
build_revision() {
  local tree=build/upgrade/$1
  local -a programs=(src/cli/flotilla)
  if [ ! -d "$tree" ]; then
    mkdir -p "$tree.tmp" && git archive "$1" | tar -x -C "$tree.tmp" && mv "$tree.tmp" "$tree" || return 1
  fi
  [ ! -f "$tree/tests/formats/accounts.cpp" ] || programs+=(tests/formats/accounts)
  say "building $tree"
  (cd "$tree" && WERROR=0 build quick "${programs[@]}")
}
