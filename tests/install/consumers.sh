#!/usr/bin/env bash
# Builds and runs the three projects in this folder, as applications outside this tree.
#
#   consumers.sh BUILD_DIRECTORY   They use the files of the Debian package, which is unpacked to another place.
#   consumers.sh --from-source     They compile the library themselves, as a Meson subproject and by FetchContent.
set -eu
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "consumers: FAILED in line $LINENO"' ERR
cp -r "$source/tests/install" "$source/tests/c" "$work"
version=$(sed -n "s/^  version: '\(.*\)',/\1/p" "$source/meson.build")
meson_options=(--buildtype=plain) cmake_options=(-G Ninja)

if [ "$1" = --from-source ]; then
  mkdir "$work/install/meson/subprojects"
  ln -s "$source" "$work/install/meson/subprojects/flotilla"
  meson_options+=(--force-fallback-for=flotilla -Dunity=on -Dunity_size=8)
  cmake_options+=("-DFETCH=$source" "-DFLOTILLA_MESON_OPTIONS=-Doptimization=0;-Dunity=on;-Dunity_size=8")
else
  dpkg-deb --extract "$("$source/packaging/deb.sh" "$1" "$work")" "$work/root"
  libdir=$(dirname "$(find "$work/root" -name libflotilla.so)")
  sed -i "s|^prefix=|prefix=$work/root|" "$libdir"/pkgconfig/*.pc
  export PKG_CONFIG_PATH=$libdir/pkgconfig
  cmake_options+=("-DCMAKE_PREFIX_PATH=$work/root/usr")
  [ "$("$work/root/usr/bin/flotilla" --version)" = "flotilla $version" ]
  FLOTILLA_LIBRARY=$libdir/libflotilla-c.so.1 PYTHONPATH=$work/root/usr/lib/python3/dist-packages \
    python3 -c "import flotilla; flotilla.DB('$work/python').command('noop')"
  sed -n '/^```c$/,/^```$/{/^```/!p}' "$source/docs/c.md" >"$work/install/make/visits.c"
  make -C "$work/install/make"
  LD_LIBRARY_PATH=$libdir "$work/install/make/service"
  for run in 1 2; do [ "$(LD_LIBRARY_PATH=$libdir "$work/install/make/visits" "$work/visits")" = "/home $run" ]; done
fi

cd "$work"
meson setup meson install/meson "${meson_options[@]}"
cmake -B cmake -S install/cmake "${cmake_options[@]}"
for project in meson cmake; do
  ninja -C $project -j "${JOBS:-2}"
  [ "$($project/hello $project/data)" = "hello from $version" ]
  $project/simulated
done
[ "$(cmake/hello_static cmake/data)" = "hello from $version" ]
[[ $(ldd cmake/hello) == *"libflotilla.so.${version%.*} "* && $(ldd cmake/hello_static) != *libflotilla* ]]
cmake/c_test cmake/c.data
echo "consumers: ok"
