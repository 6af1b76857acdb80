#!/usr/bin/env bash
# Known failures (tests/catalogue.md), promises (docs/guarantees.md), and the tests that cite them.
#
#   catalogue.sh         checks that each cited code is in one of the lists, and that each test file that the catalogue
#                        names exists and cites the code
#   catalogue.sh CODE    lists the tests, scenarios and mutants that cite CODE, such as B24 or P4
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit 1
code='[A-Z][0-9]+'
lists=(tests/catalogue.md docs/guarantees.md)

# Prints "CODES<tab>PLACE: NAME" for the ends of test names, the first lines of scenarios, and the headers of mutants.
citations() {
  grep -rnE --include='*.cpp' "\(($code)(, $code|, Figure 8)*\)\"" tests |
    sed -E "s/^([^:]*:[0-9]+):[^\"]*\"(.*) \(($code[^()]*)\)\".*/\3\t\1: \2/"
  grep -nE "^# $code(, $code)*:" tests/raft/scenarios/*.txt | sed -E 's/^([^:]*:[0-9]+):# ([^:]*): ?(.*)/\2\t\1: \3/'
  grep -nE "^== [a-z0-9_]+ $code( $code)*$" tests/mutants/*.txt | sed -E 's/^([^:]*:[0-9]+):== ([^ ]+) (.*)/\3\t\1: \2/'
}

if [ $# -gt 0 ]; then
  grep -hE "^\| $1 \|" "${lists[@]}" || { echo "there is no $1"; exit 1; }
  citations | awk -F'\t' -v wanted="$1" '(" " $1 " ") ~ ("[ ,]" wanted "[ ,]") { print "  " $2 }'
  exit
fi

citations | awk -F'\t' -v rows="$(grep -hE "^\| $code \|" "${lists[@]}")" '
  function wrong(text) { print text; ++errors }
  {
    file = $2
    sub(/:.*/, "", file)
    count = split($1, codes, /,? +/)
    for (i = 1; i <= count; ++i) {
      if (codes[i] !~ /^[A-Z][0-9]+$/) continue
      place[codes[i]] = $2
      cites[codes[i], file] = 1
      ++citations
    }
  }
  END {
    count = split(rows, row, "\n")
    for (i = 1; i <= count; ++i) {
      split(row[i], cell, / *\| */)
      if (known[cell[2]]++) wrong(cell[2] " is listed twice")
      # `raft/election_test.cpp`, ... Where the cell begins with a reason, the files only have to exist.
      by_test = cell[5] ~ /^`/ && cell[5] !~ /^`\.\/dev/
      while (match(cell[5], /`[a-zA-Z0-9_\/]+\.(cpp|txt)`/)) {
        file = "tests/" substr(cell[5], RSTART + 1, RLENGTH - 2)
        cell[5] = substr(cell[5], RSTART + RLENGTH)
        if ((getline line < file) < 0) wrong(cell[2] " names " file ", which does not exist")
        else if (by_test && !((cell[2], file) in cites)) wrong(cell[2] " names " file ", where no test cites it")
        close(file)
      }
    }
    for (one in place) if (!known[one]) wrong(one " is in neither list, but cited by " place[one])
    if (errors) exit 1
    print count " known failures and promises, cited " citations " times"
  }'
