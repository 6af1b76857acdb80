#!/usr/bin/env bash
# npm.sh AUCTION: installs the npm package in an empty project, and runs its example against that program. It also compiles the
# examples of the manual with the types that the package generates.
set -euo pipefail
source=$(realpath "$(dirname "$0")/../..")
auction=$(realpath "$1")
work=$(mktemp -d)
trap 'jobs -p | xargs -r kill; wait; rm -rf "$work"' EXIT
trap 'echo "npm: FAILED in line $LINENO"' ERR
unset FLOTILLA_TOKEN FLOTILLA_SECRET NODE_PATH
cd "$work"
echo '{"type": "module"}' >package.json
npm install --offline --silent "$("$source/lib/typescript/pack.sh" .)"
[ "$(ls node_modules)" = flotilla-db ]
[[ $("$auction" --version) == *" $(node -p 'require("./node_modules/flotilla-db/package.json").version')"* ]]

"$auction" serve data --listen 127.0.0.1:0 --http >said 2>log &
until FLOTILLA=$(grep -soPm1 'listens at \K[0-9.:]+' said); do
  kill -0 $!
  sleep 0.1
done
export FLOTILLA
"$auction" status --wait >/dev/null
"$auction" migrate >/dev/null
cp node_modules/flotilla-db/example/auction.js .
node auction.js "$FLOTILLA" >printed
diff - printed <<'TEXT'
100 is too low: bid more than 9007199254740992
the board shows 9007199254740993
bids: 1
TEXT

npx --offline flotilla-types "$FLOTILLA" api.ts
awk '/^```/ { is_code = $0 == "```ts"; next } is_code; END { print "declare const token: string;" }' "$source/docs/typescript.md" >manual.ts
grep -q 'client.live(' manual.ts
"$source/tests/javascript/node_modules/.bin/tsc" --strict --noEmit --skipDefaultLibCheck --target es2022 --module nodenext manual.ts
echo "npm: ok"
