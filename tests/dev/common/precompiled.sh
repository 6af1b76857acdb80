#!/usr/bin/env bash
# Runs a compiler with precompiled.hpp, which it precompiles once for each set of flags. usage: precompiled.sh COMPILER...
#
# ./dev lets ccache run this for what is not in its cache. Meson would precompile the header again for each target, and
# ccache could then share nothing between clones. Only unity builds use it, so the others find missing includes.
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864  # huge pages make every compiler faster
[[ ($1 == */g++ || $1 == */clang++*) && " $* " == *" -c "* && " $* " == *" -I../.. "* && $* == *-unity*.cpp* ]] || exec "$@"
header=tests/support/precompiled.hpp
# One header of each package that it reads, so that an upgrade of any of them makes it anew.
libraries=(/usr/include/{errno.h,linux/errno.h,fmt/format.h,tl/expected.hpp})
[ -f ../../$header ] && versions=$(stat -L -c %Y "$1" ../../$header "${libraries[@]}" 2>/dev/null) || exec "$@"

flags=(-pthread)
for word in "$@"; do
  case $word in -O* | -g* | -std=* | -f* | -Wpedantic | -D_* | -DFMT_* | --gcc-install-dir=*) flags+=("$word") ;; esac
done
[[ $1 == */g++ ]] || flags+=(-fpch-instantiate-templates)
folder=precompiled/$(cksum <<<"${flags[*]} $versions" | cut -d ' ' -f 1)
made=$folder/$header.gch
mkdir -p "${made%/*}"
# While another compiler precompiles the header, this one reads it as text instead of waiting.
(
  flock -n 3 || exit
  [ -f "$made" ] || { "$1" "${flags[@]}" -MD -MF /dev/null -x c++-header ../../$header -o "$made.new" && mv "$made.new" "$made"; }
) 3>"$folder/lock"
if [[ $1 == */clang++* ]]; then
  [ -f "$made" ] || exec "$@"
  exec "$1" -include-pch "$made" -pthread "${@:2}"
fi
# With a larger heap, the compiler collects its garbage less often.
exec "$1" -I"$folder" -include $header -fpch-deps -pthread --param ggc-min-heapsize=1048576 "${@:2}" -Wno-invalid-pch
