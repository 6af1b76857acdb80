#!/usr/bin/env bash
# Makes a Debian package of a finished build, and prints its path.
# usage: deb.sh BUILD_DIRECTORY OUTPUT_DIRECTORY
set -euo pipefail
umask 022
source=$(realpath "$(dirname "$0")/..") build=$(realpath "$1") output=$(realpath -m "$2")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
tree=debian/flotilla  # where dpkg-shlibdeps expects it
mkdir -p $tree/DEBIAN "$output"
touch debian/control

# The package is for /usr, whichever prefix the build has. Only the files for pkg-config depend on it.
meson install -C "$build" --destdir "$work/installed" --no-rebuild --strip --quiet
mv "installed$(pkg-config --variable=prefix "$(find installed -name flotilla.pc)")" $tree/usr
find $tree -name '*.pc' -exec sed -i 's|^prefix=.*|prefix=/usr|' {} +
install -D -m 644 -t $tree/usr/lib/python3/dist-packages/flotilla "$source"/lib/python/flotilla/{*.py,*.pyi,py.typed}
find $tree/usr/lib -type f -name '*.so.*' -exec chmod 644 {} +
install -D -m 644 "$source/LICENSE" $tree/usr/share/doc/flotilla/copyright
gzip -9n <"$source/CHANGELOG.md" >$tree/usr/share/doc/flotilla/NEWS.gz
# The help and the messages name these pages by their paths in the repository. Uncompressed, their links to each other work.
(cd "$source" && find SECURITY.md docs -path docs/site -prune -o -type f -exec install -D -m 644 {} "$work/$tree/usr/share/doc/flotilla/{}" \;)
"$source/packaging/manual.py" $tree/usr/bin/flotilla | gzip -9n | install -D -m 644 /dev/stdin $tree/usr/share/man/man1/flotilla.1.gz
install -D -m 644 -t $tree/usr/lib/systemd/system "$source/packaging/systemd/flotilla.service"
install -D -m 644 "$source/packaging/systemd/sysusers.conf" $tree/usr/lib/sysusers.d/flotilla.conf
install -D -m 644 -t $tree/etc/flotilla "$source/packaging/systemd/flotilla.toml"
install -D -m 644 "$source/packaging/deb/lintian-overrides" $tree/usr/share/lintian/overrides/flotilla
$tree/usr/bin/flotilla completion | install -D -m 644 /dev/stdin $tree/usr/share/bash-completion/completions/flotilla

description=$(find $tree -name flotilla.pc)
version=$(pkg-config --modversion "$description")
architecture=$(dpkg --print-architecture)
maintainer="${DEBFULLNAME:-The Flotilla authors} <${DEBEMAIL:-flotilla@localhost}>"
printf 'flotilla (%s) unstable; urgency=medium\n\n  * NEWS.gz lists the changes.\n\n -- %s  %s\n' "$version" "$maintainer" \
  "$(date -R -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}")" | gzip -9n >$tree/usr/share/doc/flotilla/changelog.gz
printf '%s\n' "libflotilla ${version%.*} flotilla (>= $version), flotilla (<< ${version%.*}.999)" \
  "libflotilla-c 1 flotilla (>= $version)" >$tree/DEBIAN/shlibs
echo 'activate-noawait ldconfig' >$tree/DEBIAN/triggers
echo /etc/flotilla/flotilla.toml >$tree/DEBIAN/conffiles
install -t $tree/DEBIAN "$source"/packaging/deb/{postinst,prerm,postrm}
(cd $tree && find usr -type f -exec md5sum {} + | sort -k 2 >DEBIAN/md5sums)

mapfile -t binaries < <(find $tree/usr/bin/flotilla $tree/usr/lib -type f \( -name flotilla -o -name '*.so.*' \))
# The library reads LMDB's pages itself. From 0.9.70 on, they have another format, even under the same soname.
echo 'liblmdb 0 liblmdb0 (>= 0.9.22), liblmdb0 (<< 0.9.70)' >debian/shlibs.local
# SQL needs a newer SQLite than the symbols that it uses would suggest.
echo 'libsqlite3 0 libsqlite3-0 (>= 3.40)' >>debian/shlibs.local
# A compiler that is newer than the system brings its own runtime libraries, about which dpkg knows nothing.
runtime=$(ldd $tree/usr/bin/flotilla | awk '$1 == "libstdc++.so.6" { print $3 }')
if ! dpkg-query --search "$(realpath "$runtime")" &>/dev/null; then
  printf '%s\n' 'libstdc++ 6 libstdc++6' 'libgcc_s 1 libgcc-s1' >>debian/shlibs.local
  echo "The package needs $runtime, which belongs to no Debian package. Give each machine that library." >&2
fi
to_run=$(dpkg-shlibdeps -O -xflotilla "${binaries[@]}")
to_compile="libexpected-dev, pkgconf | pkg-config"
for module in $(pkg-config --print-requires-private "$description"); do
  to_compile+=", $(dpkg-query -S "$(pkg-config --variable=pcfiledir "$module")/$module.pc" | cut -d : -f 1)"
done

cat >$tree/DEBIAN/control <<TEXT
Package: flotilla
Version: $version
Architecture: $architecture
Maintainer: $maintainer
Installed-Size: $(du -sk $tree/usr | cut -f 1)
Depends: ${to_run#shlibs:Depends=}, systemd-standalone-sysusers | systemd-sysusers
Recommends: $to_compile
Suggests: libboost-dev, python3 (>= 3.11)
Section: database
Priority: optional
Description: embedded, replicated, programmable database
 Flotilla replicates an LMDB database with Raft. This package has the program,
 the libraries and headers for C++ and C, and the module for Python. It also
 has a systemd unit, which it neither enables nor starts.
TEXT
package=$output/flotilla_${version}_$architecture.deb
dpkg-deb --root-owner-group -Zgzip -z6 --build $tree "$package" >/dev/null
echo "$package"
