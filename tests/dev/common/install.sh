# shellcheck shell=bash disable=SC2034
# How ./dev installs packages, and the lists that several of its commands share.

library_packages=(g++ ccache meson ninja-build pkg-config libboost-dev liblmdb-dev libfmt-dev libxxhash-dev libssl-dev libexpected-dev
  libmsgpack-cxx-dev nlohmann-json3-dev libcli11-dev libtomlplusplus-dev liblua5.1-0-dev libsqlite3-dev doctest-dev
  libnats-dev)  # only for an example, but Meson must find it when it configures the one build that all commands share
test_packages=(curl e2fsprogs git lmdb-utils mount openssl python3)
redis_packages=(redis-server redis-tools tcl)
sanitizer_packages=(clang-22 libclang-rt-22-dev lld-22 llvm-22)  # a suppression names a function, which only llvm-symbolizer finds

clang='clang-22'

# Prints the command for Clang. It gets the standard library of the g++ on the PATH, which may be newer than the system's.
clang_for_cpp() { echo "${clang/clang/clang++} --gcc-install-dir=$(dirname "$(realpath "$(g++ -print-libgcc-file-name)")")"; }

# Debian, Ubuntu and their relatives. Other systems may have dpkg as well, but not its packages.
has_apt() { grep -qsE '^ID(_LIKE)?=.*(debian|ubuntu)' /etc/os-release; }

say_what_to_install() {
  say "Only on Debian and Ubuntu does ./dev install packages. Install these yourself:"
  cat <<'TEXT'
  Tools       GCC 16, Meson 1.0, Ninja, pkg-config, Python 3
  Libraries   with their headers: Boost 1.74, OpenSSL 3.0, SQLite 3.40 for SQL, and Lua 5.1.5 if the Redis server is to run scripts
  Also        fmt, LMDB, xxHash, tl::expected, msgpack-cxx, nlohmann/json, CLI11, toml++ and doctest.
              Meson downloads those of them that are missing or too old, and needs git for that.
  For tests   Node.js 26, Clang 22, curl, openssl, mke2fs, mount, and LMDB's tools, such as mdb_stat
The files in tests/dev name Debian's packages for the other commands, and each test names its own in its meson.build.
TEXT
}

# is_older VERSION OTHER
is_older() { [[ -n $1 ]] && ! printf '%s\n' "$2" "$1" | sort -V -c 2>/dev/null; }

# check_release FILE: ends ./dev if the system that this os-release file describes has too old packages.
check_release() {
  local id version base name oldest=0
  # shellcheck source=/dev/null
  IFS='|' read -r id version base name < <(. "$1" && echo "${ID:-}|${VERSION_ID:-}|${UBUNTU_CODENAME:-}|${PRETTY_NAME:-this system}")
  case $id in
    debian | raspbian) oldest=12 ;;
    ubuntu) oldest=24.04 ;;
  esac
  if is_older "$version" $oldest || [[ $base =~ ^(bionic|focal|jammy)$ ]]; then
    die "$name is too old. Nothing was installed" "./dev needs Debian 12, Ubuntu 24.04 or a later release, which may run in a container" \
      "with GCC 16 and Meson 1.0 from elsewhere, you can call Meson yourself: see docs/install.md"
  fi
}

check_tools() {
  local version
  version=$(g++ -dumpfullversion 2>/dev/null)
  ! is_older "$version" 16 || die "g++ $version is too old. Put GCC 16 or a later one on the PATH"
  version=$(meson --version 2>/dev/null)
  ! is_older "$version" 1.0 || die "Meson $version is too old. Put Meson 1.0 or a later one on the PATH"
}

install_missing() {
  if ! has_apt; then
    local tool
    for tool in meson ninja pkg-config python3; do
      command -v $tool >/dev/null || { say_what_to_install >&2; die "$tool is missing"; }
    done
    return
  fi
  local package
  local -a missing=()
  for package in "$@"; do
    [ "$(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} -eq 0 ] && return
  check_release /etc/os-release
  say "installing ${missing[*]}"
  local -a as_root=()
  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || die "neither root nor sudo" "as root: apt-get install ${missing[*]}"
    as_root=(sudo)
  fi
  mkdir -p build
  if ! { "${as_root[@]}" apt-get update && DEBIAN_FRONTEND=noninteractive \
    "${as_root[@]}" apt-get install -y --no-install-recommends "${missing[@]}"; } >build/apt.log 2>&1 </dev/null; then
    tail -n 5 build/apt.log >&2
    die "apt-get could not install what is missing" "by hand, as root: apt-get install ${missing[*]}" \
      "its whole output: build/apt.log"
  fi
}

# install_servers PACKAGE...: a package of a server must not start one.
install_servers() {
  has_apt || return 0
  local policy=/usr/sbin/policy-rc.d made=''
  local -a as_root=()
  [ "$(id -u)" -eq 0 ] || as_root=(sudo)
  if [ ! -e $policy ] && [ "$(dpkg-query -W -f '${db:Status-Status} ' "$@" 2>/dev/null | wc -w)" -lt $# ]; then
    printf '#!/bin/sh\nexit 101\n' | "${as_root[@]}" tee $policy >/dev/null && "${as_root[@]}" chmod 755 $policy && made=1
  fi
  (install_missing "$@")
  local installed=$?
  [ -z "$made" ] || "${as_root[@]}" rm -f $policy
  return $installed
}

# use_conda NAME PACKAGE: puts the program NAME of a package of conda-forge on the PATH. Fails without micromamba.
use_conda() {
  local tools=${XDG_CACHE_HOME:-$HOME/.cache}/flotilla/${2//=/-}
  if [ ! -x "$tools/only/$1" ]; then
    command -v micromamba >/dev/null || return 1
    say "installing $2"
    micromamba create --quiet --yes --prefix "$tools" --override-channels --channel conda-forge "${@:2}" </dev/null || return 1
    # The package's other programs stay off the PATH. Another clang-format, for example, would format differently.
    mkdir -p "$tools/only" && ln -sf "$tools/bin/$1" "$tools/only"
  fi
  PATH=$tools/only:$PATH
}

install_linters() {
  local -a packages
  read -r -a packages < <(tests/lint.sh --packages)
  install_missing "${library_packages[@]}" "${packages[@]}"
  install_node_modules tests/javascript
}

# install_node_modules FOLDER: what its package-lock.json names.
install_node_modules() {
  local version
  version=$(node --version 2>/dev/null) || version=v0
  ! is_older "${version#v}" 26 || die "Put Node.js 26 or a later one on the PATH"
  [ "$1/node_modules/.package-lock.json" -nt "$1/package-lock.json" ] && return
  mkdir -p build
  npm --prefix "$1" ci --no-audit --no-fund >build/npm.log 2>&1 ||
    die "npm could not install what $1/package.json names" "its whole output: build/npm.log"
}
