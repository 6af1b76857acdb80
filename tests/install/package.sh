#!/usr/bin/env bash
# Checks the Debian package with lintian, installs it below a temporary root, and tries its manual page and its unit.
# usage: package.sh BUILD_DIRECTORY
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
work=$(mktemp -d)
member=
trap '[ -z "$member" ] || kill "$member"; rm -rf "$work"' EXIT
trap 'echo "package: FAILED in line $LINENO"' ERR
export LC_ALL=C.UTF-8 PATH=$PATH:/usr/sbin:/sbin

# lintian refuses the default address of the maintainer.
package=$(DEBEMAIL=maintainer@example.org "$source/packaging/deb.sh" "$1" "$work")
cd "$work"
lintian --fail-on error,warning "$package"
[[ $(dpkg-deb --field "$package" Depends) == *'liblmdb0 (>= 0.9.22), liblmdb0 (<< 0.9.70)'* ]]

root=$work/root
mkdir -p "$root"/var/lib/dpkg/{info,updates}
in_root() {
  dpkg --root="$root" --log=dpkg.log --force-script-chrootless,not-root,depends "$@" >dpkg.out 2>&1 || { cat dpkg.out && false; }
}
in_root --install "$package"
unit=$root/usr/lib/systemd/system/flotilla.service
grep -q "^$(sed -n 's/^User=//p' "$unit"):" "$root/etc/passwd"
[ -z "$(find "$root/etc" -name '*.service')" ]
# Below another root, the scripts do not talk to systemd, so only their text shows what they would ask for.
[ "$(grep -cE '^[^#]*\b(enable|preset|start|restart)\b' "$root/var/lib/dpkg/info/flotilla.postinst")" = 0 ]

# The manual page has all words of the help, in their order.
flotilla=$root/usr/bin/flotilla
export MANPATH=$root/usr/share/man
words() { tr -s '[:space:]' ' ' | sed 's/^ //; s/ $//'; }
manual=$(MANWIDTH=1000 man flotilla | words)
verbs=$("$flotilla" completion | sed -n 's/^ *words="\(serve .*\)"$/\1/p')
[ -n "$verbs" ]
for verb in '' $verbs; do
  help=$("$flotilla" ${verb:+"$verb"} --help | sed '1,/^Usage: /d' | words)
  [[ -n $help && $manual == *"$help"* ]] || { echo "the manual page differs from: flotilla $verb --help" && false; }
done
# It explains each variable that the help names, and each page that the program names is installed.
environment=$(man flotilla | sed -n '/^ENVIRONMENT$/,/^FILES$/p')
variables=$(grep -oE '\b(FLOTILLA(_[A-Z_]+)?|TMPDIR)\b' <<<"$manual")
for variable in $variables; do grep -qE "^ +$variable( |$)" <<<"$environment"; done
[[ $manual == *' /usr/share/doc/flotilla/docs '* ]]
pages=$(grep -aoE 'docs/[a-z]+\.md|SECURITY\.md' "$flotilla")
for page in $pages; do [ -s "$root/usr/share/doc/flotilla/$page" ]; done

sed -E "s#([= ])/(usr|var|etc)/#\1$root/\2/#g" "$unit" >flotilla.service
# An unknown setting is only a warning.
if ! systemd-analyze verify ./flotilla.service >findings 2>&1 || [ -s findings ]; then cat findings && false; fi

# The unit's command runs with the secret that the comments in the file of options describe.
options=$root/etc/flotilla/flotilla.toml
export FLOTILLA_SECRET=$root/etc/flotilla/secret
read -r -a start < <(sed -n 's/^ExecStart=//p' flotilla.service)
read -r -a states < <(sed -n 's/^StateDirectory=//p' "$unit")
mkdir "${states[@]/#/$root/var/lib/}"
"$flotilla" secret "$FLOTILLA_SECRET" >/dev/null
sed -i "s|^#secret = \"|secret = \"$root|" "$options"
mkfifo greeting
"${start[@]}" --listen 127.0.0.1:0 >greeting &
member=$!
exec 3<greeting
read -r line <&3
[[ $line =~ 127\.0\.0\.1:[0-9]+ ]]
"$flotilla" put -c "${BASH_REMATCH[0]}" table key value
kill "$member"
wait "$member"
member=

# systemd does not restart the member after a mistake in that file.
echo 'mistake = 1' >>"$options"
"${start[@]}" --listen 127.0.0.1:0 2>/dev/null && status=0 || status=$?
grep -qx "RestartPreventExitStatus=$status" "$unit"

in_root --purge flotilla
[[ ! -e $options && -e $FLOTILLA_SECRET ]]
[ -n "$(find "$root/var/lib/flotilla/member" -name data.mdb)" ]
echo "package: ok"
