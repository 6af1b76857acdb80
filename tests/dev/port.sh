# shellcheck shell=bash disable=SC2154
# usage: ./dev port NAME [--fresh] [--build] [--most | TEST...]
#
# Makes another system, and builds there without optimisation into build/port-NAME. Then it starts the program, and runs the
# main tests and those of the program and the servers. The last line says "port NAME: ok".
#
#   debian14   Debian 14, from debootstrap.
#   aarch64    Debian 14 with a cross compiler, -Og and qemu-user. After the tests, it runs x86-64 and ARM
#              members in one cluster.
#   musl       Clang, libc++ and musl from conda-forge's Zig, with libraries from the sources of Debian 14.
#   newest     The newest GCC, Meson and libraries of conda-forge, without Lua.
#   libcxx     The same libraries, with the newest Clang and libc++.
#
#   TEST       Build and run only these tests.
#   --most     Run the tests of `./dev test --most`, except those of style.
#   --build    Only build.
#   --fresh    Make the system again, for example to get newer packages.
#
# The first three need root, and the last three need micromamba. aarch64 needs Linux 6.7. The systems and their compiler cache
# stay in $XDG_CACHE_HOME/flotilla/ports, by default below ~/.cache, and take about 2 GB each. You may remove that folder.

case ${1:-} in
  debian14 | aarch64 | musl) install_missing debootstrap debian-archive-keyring util-linux ;;
  newest | libcxx) install_missing ccache "${test_packages[@]}" ;;
esac
exec tests/ports/port.sh "$@"
