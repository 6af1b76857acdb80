#!/usr/bin/env bash
# Checks that each row of the table "Sizes" in docs/limits.md has a test case of its name, and each test case a row.
set -euo pipefail
cd "$(dirname "$0")"
rows=$(awk -F ' *[|] *' '/^#/ { inside = $0 == "## Sizes" } inside && /^[|]/ && ++line > 2 { print $2 }' ../../docs/limits.md | sort)
cases=$(sed -n 's/^TEST_CASE("\(.*\)") {$/\1/p' ./*_test.cpp | sort)
diff -u --label docs/limits.md --label tests/limits <(echo "$rows") <(echo "$cases")
