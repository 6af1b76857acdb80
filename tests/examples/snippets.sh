#!/bin/sh
# Each public header begins with a snippet that shows its use.
#
#   snippets.sh HEADER...         prints a program that runs the snippets of these headers, one after the other
#   snippets.sh --run PROGRAM     runs that program in an empty directory and compares what it prints
set -eu

# The snippet is the first indented block before `#pragma once`. Lines keep their numbers for the compiler's messages.
snippet() {
  awk '/^#pragma once/ || (inside && !/^\/\/(   |$)/) {exit} /^\/\/   / {inside = 1} {print inside ? substr($0, 6) : ""}' "$1"
}

if [ "$1" != --run ]; then
  for header; do
    snippet "$header" | grep '^#include' || { echo "$header has no snippet with its includes" >&2; exit 1; }
  done | sort -u
  echo 'int main() {'
  for header; do
    printf '{ [[maybe_unused]] flotilla::Options options; options.data_dir = "%s"; {\n' "$(basename "$header" .hpp)"
    printf '#line 1 "%s"\n' "$header"
    snippet "$header" | sed 's/^#include.*//'
    echo '}}'
  done
  echo '}'
  exit
fi

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cat >"$directory/expected" <<'TEXT'
alice is admin
copied: 1
alice has 90
alice: 90
not done: command put: a table name has 1 to 255 bytes, none of them zero, and does not begin with "__"
alice is admin
json: {"cluster_id":"
1 command, p99 below 1 minute: 1
1: alice@example.com
alice had 90
schema: {"type":"array","items":{"anyOf":[{"type":"boolean"},{"type":"null"}]}}
voter 
hello
90
alice: 1
order 1
reached: 1
accounts/alice
result: ""
healthy, 1 of 1 voter works, none may fail
http: open
redis: open
swapped: 1, now 70
healthy, 1 of 1 voter works, none may fail
TEXT
program=$(realpath "$2")
(cd "$directory" && "$program") >"$directory/printed"
diff -u "$directory/expected" "$directory/printed"
