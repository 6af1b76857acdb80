#!/usr/bin/env bash
# ./dev port: makes another system from nothing, builds Flotilla on it, and runs the program and tests.
#
# It calls itself twice for a Debian: with --enter in a mount namespace of its own, and with --inside below the new root.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
self=tests/ports/port.sh
cache=${XDG_CACHE_HOME:-$HOME/.cache}/flotilla/ports
unset CCACHE_PREFIX  # ./dev sets it again, with the path that the checkout has on the other system
ports='debian14 newest libcxx aarch64 musl'

# The main tests of the library, what depends on the C library or the processor, the program, and the servers.
main_tests=(members kill client state shapes raft log content recovery api demo model base surroundings float_sums cli_usage http redis)
conda_libraries=(meson ninja pkg-config cli11 cpp-expected doctest fmt libboost-headers lmdb msgpack-cxx nlohmann_json
  libsqlite openssl tomlplusplus xxhash)

die() {
  printf 'port: %s\n' "$*" >&2
  exit 1
}

# quietly WHAT COMMAND...: shows the output only if the command fails.
quietly() {
  local what=$1 log=build/port-$name.setup.log begin=$SECONDS
  shift
  if ! "$@" >"$log" 2>&1 </dev/null; then
    tail -n 20 "$log" >&2
    die "$what failed; its whole output: $log"
  fi
  [ $((SECONDS - begin)) -lt 3 ] || echo "$what: $((SECONDS - begin)) s"
}

# --- systems --------------------------------------------------------------------------------------------------------

# make_once FOLDER COMMAND...: a folder counts only once its command has ended well.
make_once() {
  local folder=$1
  shift
  (
    flock 3
    [ -z "$fresh" ] || rm -f "$folder.complete"
    [ ! -e "$folder.complete" ] || [ ! -d "$folder" ] || exit 0
    rm -rf --one-file-system "$folder" "$folder.complete"
    quietly "making ${folder##*/}" "$@"
    touch "$folder.complete"
  ) 3>"$folder.lock"
}

debian_mirror() {
  # shellcheck disable=SC2016  # apt fills in the field
  apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p
}

# Without a mirror, as on Ubuntu, debootstrap takes its own default.
bootstrap() {
  local suite=$1 mirror
  [ -n "$(debian_mirror)" ] || apt-get update
  mirror=$(debian_mirror)
  # In a namespace, because it mounts /proc. The folder can be made again, so dpkg need not sync.
  # All releases of Debian share the script of sid, and an older debootstrap does not know the name of a newer one.
  unshare --mount debootstrap --variant=minbase "$suite" "$cache/$suite" "$mirror" sid &&
    echo force-unsafe-io >"$cache/$suite/etc/dpkg/dpkg.cfg.d/unsafe-io"
}

# conda NAME PACKAGE...
conda() {
  command -v micromamba >/dev/null || die "$name needs micromamba, the small client of conda-forge. Put it on the PATH"
  make_once "$cache/$1" micromamba create --yes --prefix "$cache/$1" --override-channels --channel conda-forge "${@:2}"
}

# in_debian SUITE: runs the rest below a root of that release.
in_debian() {
  [ "$(id -u)" -eq 0 ] || die "$name needs root, for debootstrap and chroot"
  make_once "$cache/$1" bootstrap "$1"
  unshare --mount $self --enter "$cache/$1" --install "$name" "${wanted[@]}"
  # A namespace of users has its own table of interpreters (Linux 6.7), so qemu is registered only for this run.
  local -a users=()
  [ "$name" != aarch64 ] || users=(--map-root-user)
  unshare --mount "${users[@]}" $self --enter "$cache/$1" --inside "$name" "${wanted[@]}"
}

# The checkout is always /src, so that all clones share the compiler cache.
enter() {
  local root=$1
  shift
  mkdir -p "$root"/{src,cache} "$cache/ccache"
  cp --dereference /etc/hosts /etc/resolv.conf "$root/etc"
  apt-config dump | sed -nE '/^Acquire::(Check-|https?::)/p' >"$root/etc/apt/apt.conf.d/99host"
  mount --rbind /proc "$root/proc"
  mount --rbind /sys "$root/sys"
  mount --rbind /dev "$root/dev"
  mount --bind "$cache" "$root/cache"
  mount --bind . "$root/src"
  exec chroot "$root" env -u TMPDIR -u LD_LIBRARY_PATH -u PKG_CONFIG_PATH PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 HOME=/root \
    CCACHE_DIR=/cache/ccache /src/$self "$@"
}

install_packages() {
  quietly "ending an interrupted installation" dpkg --configure --pending
  quietly "installing packages" ./dev setup --main
  ./dev setup --check
  [[ " ${wanted[*]} " != *" python "* ]] || quietly "installing pip" ./dev setup --only python3-pip
  case $name in
    aarch64)
      dpkg --add-architecture arm64
      quietly "installing the cross compiler" ./dev setup --only g++-aarch64-linux-gnu qemu-user \
        {libfmt,liblmdb,liblua5.1-0,libsqlite3,libssl,libtomlplusplus,libxxhash}-dev:arm64
      ;;
    musl) quietly "building libraries for musl" tests/ports/musl.sh ;;
  esac
}

# --- building and testing -------------------------------------------------------------------------------------------

# configure NAME MESON_ARGUMENT...: without optimisation, which would take most of the time.
configure() {
  [ -f "build/port-$1/build.ninja" ] || quietly "configuring" meson setup "build/port-$1" -Dtests=true -Dexamples=true \
    --wrap-mode=nodownload -Dunity=on -Dunity_size=8 -Doptimization=0 -Ddebug=false "${@:2}"
}

# A release's compiler stays as it is, so there a warning can be an error.
configure_debian() { CXX="ccache g++" configure "$1" -Dlua=enabled -Dsqlite=enabled -Dwerror=true "${@:2}"; }

register_qemu() {
  local elf='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
  local mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
  mount -t binfmt_misc none /mnt || die "aarch64 needs Linux 6.7 or newer, with binfmt_misc"
  printf '%s' ":aarch64:M::$elf:$mask:/usr/bin/qemu-aarch64:" >/mnt/register
  # A common server processor. The default one also authenticates each return address, which is slow to emulate.
  export QEMU_CPU=neoverse-n1
  export UNDER_QEMU=1  # for the test cases that it cannot run
}

use_conda() {
  # conda-forge's LMDB comes without this file.
  printf 'Name: lmdb\nDescription: LMDB\nVersion: %s\nLibs: -llmdb\n' \
    "$(sed -nE 's/^#define MDB_VERSION_(MAJOR|MINOR|PATCH)\s+//p' "$1/include/lmdb.h" | paste -s -d .)" >"$1/lib/pkgconfig/lmdb.pc"
  export PATH=$1/bin:$PATH BOOST_ROOT=$1 PKG_CONFIG_LIBDIR=$1/lib/pkgconfig:$1/share/pkgconfig CCACHE_DIR=$cache/ccache
  export CPPFLAGS="-isystem $1/include" LDFLAGS="-L$1/lib -Wl,-rpath,$1/lib -Wl,-rpath-link,$1/lib"
}

build_and_test() {
  local program=build/port-$name/src/cli/flotilla
  ./dev port-build "$name" "${wanted[@]}"
  [ "$name" != aarch64 ] || { configure_debian debian14 && ./dev port-build debian14 cli_usage; }
  [ -z "$build_only" ] || return 0
  "$program" --version
  ./dev port-test "$name" "${wanted[@]}"
  # Members of both processors lead and follow each other, with a call to each built-in command that writes.
  [ "$name" != aarch64 ] || tests/formats/upgrade.py build/port-debian14/src/cli/flotilla "$program"
}

inside() {
  case $name in
    aarch64)
      register_qemu
      # Under emulation, an unoptimised library is too slow for the deadlines of its commands.
      configure_debian "$name" --cross-file tests/ports/aarch64.ini -Doptimization=g
      ;;
    musl) configure "$name" -Dlua=enabled -Dsqlite=disabled --cross-file tests/ports/musl.ini ;;
    *) configure_debian "$name" ;;
  esac
  build_and_test
}

# --- arguments ------------------------------------------------------------------------------------------------------

stage=outside
case ${1:-} in
  --enter) enter "${@:2}" ;;
  --install | --inside) stage=$1 && shift ;;
esac
name=${1:-}
[[ -n $name && " $ports " == *" $name "* ]] || die "name one of these systems: $ports"
shift
fresh='' wanted=()
export build_only=${build_only:-}
for word in "$@"; do
  case $word in
    --fresh) fresh=1 ;;
    --build) build_only=1 ;;
    --most) wanted+=(unit process) ;;
    -*) die "there is no option $word. ./dev port --help explains the usage" ;;
    *) wanted+=("$word") ;;
  esac
done
[ ${#wanted[@]} -gt 0 ] || wanted=("${main_tests[@]}")
mkdir -p build
case $stage in
  --install) install_packages ;;
  --inside) inside ;;
esac
[ "$stage" = outside ] || exit 0

mkdir -p "$cache"
[ -z "$fresh" ] || rm -rf "build/port-$name"
case $name in
  debian14 | aarch64) in_debian forky ;;
  musl)
    conda zig zig
    in_debian forky
    ;;
  newest)
    conda newest gxx_linux-64 "${conda_libraries[@]}"
    use_conda "$cache/newest"
    CXX="ccache x86_64-conda-linux-gnu-g++" CC=x86_64-conda-linux-gnu-gcc configure "$name"
    build_and_test
    ;;
  libcxx)
    conda libcxx clangxx libcxx-devel lld "${conda_libraries[@]}"
    use_conda "$cache/libcxx"
    # conda-forge's fmt is compiled for libstdc++.
    CXXFLAGS='-stdlib=libc++ -DFMT_HEADER_ONLY' LDFLAGS="$LDFLAGS -stdlib=libc++" \
      CXX="ccache clang++" CC=clang CXX_LD=lld configure "$name"
    build_and_test
    ;;
esac
echo "port $name: ok in $SECONDS s"
