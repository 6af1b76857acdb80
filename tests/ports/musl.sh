#!/usr/bin/env bash
# Prepares /opt/musl below the root of Debian 14: compilers for musl, and the libraries that Flotilla needs, from Debian's
# source packages. port.sh runs it there. Debian has musl, but no C++ library for it. Zig has both.
set -euo pipefail
prefix=/opt/musl
[ ! -e $prefix/complete ] || exit 0
./dev setup --only make perl
echo "deb-src $(sed -n 's/^deb //p' /etc/apt/sources.list)" >/etc/apt/sources.list.d/sources.list
apt-get update
rm -rf $prefix
mkdir -p $prefix/{bin,include,lib/pkgconfig,sources}

# Without optimisation, Zig would turn on its checks for undefined behaviour, and debug information.
# For the oldest processors, it would also forbid the CRC32C instruction in the one function that asks for it.
for tool in cc c++; do
  printf '#!/bin/sh\nexec /cache/zig/bin/zig %s -target x86_64-linux-musl -mcpu=x86_64_v2 -fno-sanitize=undefined -g0 "$@"\n' $tool >$prefix/bin/musl-$tool
  chmod +x $prefix/bin/musl-$tool
done
# Zig cannot link the thin archives that Meson asks for.
cat >$prefix/bin/musl-ar <<'SCRIPT'
#!/bin/bash
exec ar "${1/T/}" "${@:2}"
SCRIPT
chmod +x $prefix/bin/musl-ar
for headers in CLI boost doctest fmt msgpack msgpack.hpp nlohmann tl toml++ lmdb.h xxhash.h; do
  ln -s /usr/include/$headers $prefix/include
done

# describe NAME FLAGS LIBRARIES: writes the file for pkg-config, with the version of Debian's.
describe() {
  printf 'Name: %s\nDescription: for musl\nVersion: %s\nCflags: -I%s %s\nLibs: -L%s %s\n' \
    "$1" "$(pkg-config --modversion "$1")" $prefix/include "$2" $prefix/lib "$3" >"$prefix/lib/pkgconfig/$1.pc"
}

# library NAME SOURCE_OR_FLAG...
library() {
  $prefix/bin/musl-cc -fPIC -O1 -r "${@:2}" -o "$1.o"
  ar rcs "$prefix/lib/lib$1.a" "$1.o"
}

cd $prefix/sources
# The index may list several versions, of which a mirror has only some.
for package in lmdb lua5.1 openssl xxhash; do
  for version in $(apt-cache showsrc --only-source $package | sed -n 's/^Version: //p'); do
    if apt-get source --download-only "$package=$version"; then break; fi
  done
  mkdir $package
  tar -x -f "$package"_*.orig.tar.?z -C $package --strip-components=1 --no-same-owner
done
library lmdb lmdb/libraries/liblmdb/{mdb,midl}.c
library xxhash xxhash/xxhash.c
rm lua5.1/src/{lua,luac,print}.c
library lua -DLUA_USE_POSIX lua5.1/src/*.c
cp lua5.1/src/{lua,luaconf,lualib,lauxlib}.h /usr/include/lua5.1/lua.hpp $prefix/include
(
  cd openssl
  CC=$prefix/bin/musl-cc CFLAGS=-O0 ./Configure linux-x86_64 --prefix=$prefix --libdir=lib no-apps no-async no-dso \
    no-engine no-legacy no-shared no-tests
  make -j "${JOBS:-$(nproc)}" install_dev
)
describe lmdb '' -llmdb
describe libxxhash '' -lxxhash
describe lua5.1 '' -llua
describe fmt '-DFMT_HEADER_ONLY -DFMT_CONSTEVAL=' ''  # Clang 20 refuses how fmt 10 checks its own format strings
for name in CLI11 nlohmann_json tomlplusplus; do describe $name '' ''; done
rm -rf $prefix/sources
touch $prefix/complete
