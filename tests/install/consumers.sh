#!/usr/bin/env bash
# Builds and runs the three projects in this folder, as applications outside this tree.
#
#   consumers.sh BUILD_DIRECTORY   They use the files of the Debian package, which is unpacked to another place.
#   consumers.sh --from-source     They compile the library themselves from a git URL, as a Meson subproject and by
#                                  FetchContent. So does pip.
set -eu
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "consumers: FAILED in line $LINENO"' ERR
cp -r "$source/tests/install" "$source/tests/c" "$work"
version=$(sed -n "s/^  version: '\(.*\)',/\1/p" "$source/meson.build")
awk '/^```/ { if (found) exit; text = ""; next } { text = text $0 "\n" } /^int main/ { found = 1 } END { printf "%s", text }' \
  "$source/README.md" >"$work/install/readme.cpp"
meson_options=(--buildtype=plain) cmake_options=(-G Ninja)

if [ "$1" = --from-source ]; then
  # A repository with the files as they are now, even if they are not committed.
  git init --quiet --initial-branch=main "$work/repository"
  git -C "$work/repository" --work-tree="$source" add --all
  git -C "$work/repository" -c user.name=test -c user.email=test@example.org commit --quiet --no-gpg-sign -m test
  url=file://$work/repository
  CXXFLAGS=-O0 "$source/tests/install/wheel.sh" "git+$url"
  mkdir "$work/install/meson/subprojects"
  printf '[wrap-git]\nurl = %s\nrevision = main\n' "$url" >"$work/install/meson/subprojects/flotilla.wrap"
  meson_options+=(--force-fallback-for=flotilla -Dunity=on -Dunity_size=8)
  cmake_options+=("-DFETCH=$url" -DFLOTILLA_MESON_OPTIONS=-Doptimization=0)
else
  dpkg-deb --extract "$("$source/packaging/deb.sh" "$1" "$work")" "$work/root"
  libdir=$(dirname "$(find "$work/root" -name libflotilla.so)")
  sed -i "s|^prefix=|prefix=$work/root|" "$libdir"/pkgconfig/*.pc
  export PKG_CONFIG_PATH=$libdir/pkgconfig
  [[ $(pkg-config --cflags flotilla) != *lua* && $(pkg-config --static --libs flotilla) == *-llua* ]]
  for case in "1...$version 1" "1...<$version 0" "$version...<99 1" "0.1...1.2 0" "98...99 0"; do
    mkdir -p "$work/range"
    printf 'cmake_minimum_required(VERSION 4.4)\nproject(range C)\nfind_package(flotilla %s QUIET)\nmessage("found: ${flotilla_FOUND}")\n' \
      "${case% *}" >"$work/range/CMakeLists.txt"
    [[ $(cmake -S "$work/range" -B "$work/range/build" "-DCMAKE_PREFIX_PATH=$work/root/usr" 2>&1) == *"found: ${case#* }"* ]]
  done
  [[ $(c++ -E $(pkg-config --cflags flotilla-core flotilla) -include flotilla/flotilla.hpp -x c++ /dev/null 2>&1 >/dev/null || true) == *"not both"* ]]
  cmake_options+=("-DCMAKE_PREFIX_PATH=$work/root/usr")
  [ "$("$work/root/usr/bin/flotilla" --version)" = "flotilla $version" ]
  FLOTILLA_LIBRARY=$libdir/libflotilla-c.so.1 PYTHONPATH=$work/root/usr/lib/python3/dist-packages \
    python3 -c "import flotilla.aio, flotilla.remote; flotilla.DB('$work/python').command('noop')"
  [ -f "$work/root/usr/lib/python3/dist-packages/flotilla/py.typed" ]
  sed -n '/^```c$/,/^```$/{/^```/!p}' "$source/docs/c.md" >"$work/install/make/visits.c"
  make -C "$work/install/make"
  LD_LIBRARY_PATH=$libdir "$work/install/make/service"
  for run in 1 2; do [ "$(LD_LIBRARY_PATH=$libdir "$work/install/make/visits" "$work/visits")" = "visit $run: /home $run" ]; done
fi

cd "$work"
meson setup meson install/meson "${meson_options[@]}"
cmake -B cmake -S install/cmake "${cmake_options[@]}"
[ "$1" != --from-source ] || grep -q 'unity0\.cpp' cmake/_deps/flotilla-build/meson/compile_commands.json
for project in meson cmake; do
  ninja -C $project -j "${JOBS:-2}"
  [ "$($project/hello $project/data)" = "hello from $version" ]
  for run in 1 2; do [ "$(cd $project && ./readme)" = "hello, visit number $run" ]; done
  $project/simulated
  [ "$($project/hello_core $project/data)" = "hello from $version" ]
  [ "$(ldd $project/hello_core | grep -cE 'flotilla|lua|sqlite')" = 0 ]
  $project/simulated_core
done
[ "$(cmake/hello_static cmake/data)" = "hello from $version" ]
[[ $(ldd cmake/hello) == *"libflotilla.so.${version%.*} "* && $(ldd cmake/hello_static) != *libflotilla* ]]
cmake/c_test cmake/c.data
[[ $(cmake -B cmake -S install/cmake -DMIXED=ON 2>&1 || true) == *FLOTILLA_CORE_OR_WHOLE* ]]
echo "consumers: ok"
