#!/usr/bin/env bash
# Checks the models with Spin. See README.md.
#
#   run.sh                    the small configuration, the reachability checks, the planted bugs and the limits
#   run.sh --large            more faults in one run
#   run.sh --large-answers    the part of that for the model of answers
#   run.sh --try NAME=N...    one search with these parameters; prints the steps that lead to a violation
#   run.sh --try-answers ...  the same for the model of answers
#
# Exits with 77 if Spin is missing.
set -euo pipefail

# These select the model for the following checks. A parameter without a default is 0.
use_cluster() {
  model=cluster.pml defaults=(COMMANDS=1) depth=1000
  parameters=(COMMANDS UPSETS LOSSES COPIES RESTORE UNSYNCED LATE_APPEND OVERLAP TIMEOUTS UNRECORDED MAY_STALL GOAL
    BUG_ANY_ID_FORMS BUG_MAJORITY_FORMS BUG_KEEPS_ID BUG_SPEAKS_AT_ONCE BUG_ANY_RESTORED_FORMS)
}
use_answers() {
  model=answers.pml defaults=(VOTERS=3 ENTRIES=1 DECISIONS=1 SNAPSHOTS=1) depth=1000000
  parameters=(VOTERS ENTRIES DECISIONS SNAPSHOTS CRASHES OUTVOTES DELAYS RESTARTS MAY_STALL GOAL
    BUG_IGNORES_ABSENT BUG_ANY_EPOCH BUG_NO_BACKING BUG_IGNORES_LATER BUG_COUNTS_INSTALLING BUG_SENDER_COVERS
    BUG_DAMAGED_TAKES_ANY BUG_ABSTAINER_RUNS BUG_STILL_ABSTAINS BUG_BLOCKED_HOLDER BUG_KEEPS_LEADING BUG_TAKES_FAILED_RUN)
}

if ! command -v spin > /dev/null; then
  echo 'spin is missing, so the model was not checked. On Debian, run: apt-get install spin' >&2
  exit 77
fi

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp "$(dirname "$0")"/*.pml "$work"
cd "$work"

fail() {
  echo "FAILED: $1" >&2
  exit 1
}

# check TITLE EXPECTED NAME=VALUE...
# EXPECTED is the property that the search must find violated, or `none`.
# A title that begins with `no cycle:` also searches for runs that never end.
check() {
  local title=$1 expected=$2 name setting found optimize=-O0
  shift 2
  local search=-DSAFETY flags=(-n)
  if [[ $title == 'no cycle:'* ]]; then search=-DNP flags+=(-l); fi
  local -A values=()
  for name in "${parameters[@]}"; do values[$name]=0; done
  for setting in "${defaults[@]}" "$@"; do
    [[ $setting == ?*=?* && -v values[${setting%%=*}] ]] || fail "$setting sets none of: ${parameters[*]}"
    values[${setting%%=*}]=${setting#*=}
  done
  for name in "${parameters[@]}"; do echo "#define $name ${values[$name]}"; done > model.pml
  echo "#include \"$model\"" >> model.pml

  # A search that ends at a violation is shorter than the optimizer's work.
  if [[ $expected == none ]]; then optimize=-O1; fi
  rm -f pan pan.* model.pml.trail
  spin -a model.pml > output 2>&1 || fail "$title: $(cat output)"
  # All steps use shared variables, so partial order reduction would save nothing.
  cc "$optimize" -w "$search" -DNOREDUCE -DNOFAIR -DMEMLIM=5000 -o pan pan.c
  ./pan "${flags[@]}" "-m$depth" "-w$hash_bits" > output 2>&1 || fail "$title: $(cat output)"

  found=$(sed -n 's/^pan:1: assertion violated \([a-z_]*\) .*/\1/p' output)
  if grep -q '^pan:1: non-progress cycle' output; then found=no_cycle; fi
  if [[ -z $found ]]; then
    if ! grep -q 'errors: 0$' output || grep -Eq 'not completed|too small|MEMLIM|out of memory' output; then
      fail "$title: the search is incomplete: $(cat output)"
    fi
    found=none
  fi
  if [[ $found != "$expected" ]]; then
    if [[ $found != none ]]; then spin -t -T -B model.pml || true; fi
    fail "$title ($*): the violated property is $found, but should be $expected"
  fi
  printf 'ok  %-58s %9d states, violated: %s\n' "$title" "$(awk '/states, stored/ { printf "%d", $1 }' output)" "$found"
}

small() {
  use_cluster
  check 'forming, and a lost disk' none LOSSES=1 UPSETS=1 UNSYNCED=1
  check 'an old copy' none COPIES=1 UPSETS=1
  check 'a restore' none RESTORE=1 UPSETS=1

  check 'reachable: a cluster forms' goal_not_reached GOAL=FORMED
  check 'reachable: a disk is replaced' goal_not_reached LOSSES=1 GOAL=REPLACED
  check 'reachable: an old copy is refused' goal_not_reached COPIES=1 GOAL=REFUSED
  check 'reachable: restored members unite' goal_not_reached RESTORE=1 GOAL=UNITED

  # With MAY_STALL, the search goes on to the worse effect of a bug.
  check 'bug: a cluster forms beside a silent member' one_cluster LOSSES=1 MAY_STALL=1 BUG_MAJORITY_FORMS=1
  check 'bug: an empty directory keeps the id' nothing_lost LOSSES=1 UPSETS=1 MAY_STALL=1 BUG_KEEPS_ID=1
  check 'bug: a run speaks before it is confirmed' nothing_lost COPIES=1 UPSETS=1 MAY_STALL=1 BUG_SPEAKS_AT_ONCE=1
  check 'bug: restored members do not wait' one_cluster RESTORE=1 MAY_STALL=1 BUG_ANY_RESTORED_FORMS=1
  check 'bug: an admitted member forms its cluster again' one_cluster LOSSES=2 OVERLAP=1 COMMANDS=0 UPSETS=1 MAY_STALL=1 BUG_ANY_ID_FORMS=1

  check 'limit: an old copy gets no answer in time' nothing_lost COPIES=1 UPSETS=1 MAY_STALL=1 TIMEOUTS=1
  check 'limit: the later run was never recorded' nothing_lost COPIES=1 UPSETS=1 MAY_STALL=1 UNRECORDED=1
  check 'limit: a restored member gets no answer in time' one_cluster RESTORE=1 MAY_STALL=1 TIMEOUTS=1
  check 'limit: the first append outlives the disk of its sender' not_locked_out LOSSES=1 LATE_APPEND=1
  check 'limit: a restored member loses its first entry' not_locked_out RESTORE=1 UPSETS=1 UNSYNCED=1

  use_answers
  check 'answers: crashes, and a reopened decision' none DECISIONS=3 CRASHES=1

  check 'reachable: a decision leads to an answer' goal_not_reached GOAL=DECIDED
  check 'reachable: a reopened decision does' goal_not_reached DECISIONS=3 GOAL=REOPENED
  check 'reachable: a crash ends in a failure' goal_not_reached CRASHES=1 GOAL=CRASH_FAILED

  check 'bug: absent voters are not counted' answers_kept MAY_STALL=1 BUG_IGNORES_ABSENT=1
  check 'bug: a snapshot needs no backing' answers_kept MAY_STALL=1 BUG_NO_BACKING=1
  check 'bug: a later decision in the log is ignored' answers_kept DECISIONS=3 RESTARTS=1 MAY_STALL=1 BUG_IGNORES_LATER=1
  check 'bug: a member runs what it abstains from' answers_kept CRASHES=1 MAY_STALL=1 BUG_ABSTAINER_RUNS=1
}

large() {
  use_cluster
  check 'two lost disks, one after the other' none LOSSES=2 UPSETS=2 COMMANDS=2 UNSYNCED=1
  check 'a lost disk and a late append' none LOSSES=1 UPSETS=2 UNSYNCED=1 LATE_APPEND=1 MAY_STALL=1
  check 'two lost disks at any time' none LOSSES=2 OVERLAP=1 UPSETS=1 MAY_STALL=1
  check 'an old copy' none COPIES=1 UPSETS=2 COMMANDS=2
  check 'an old copy and a lost disk' none COPIES=1 LOSSES=1 UPSETS=1
  check 'a restore and a lost disk' none RESTORE=1 LOSSES=1 UPSETS=2 COMMANDS=2
  check 'a restore with lost first entries' none RESTORE=1 UPSETS=3 UNSYNCED=1 MAY_STALL=1

  check 'no cycle: forming, and a lost disk' none LOSSES=1 UPSETS=1 UNSYNCED=1
  check 'no cycle: an old copy' none COPIES=1 UPSETS=1
  check 'no cycle: a restore' none RESTORE=1 UPSETS=1

  large_answers
}

large_answers() {
  use_answers
  check 'answers: a restart, and outvoted members' none DECISIONS=3 CRASHES=1 RESTARTS=1 OUTVOTES=1
  check 'answers: a delayed report' none DECISIONS=3 CRASHES=1 DELAYS=1
  check 'answers: two entries, and crashes' none ENTRIES=2 CRASHES=1

  check 'bug: votes count whatever decision they follow' answers_kept DECISIONS=3 MAY_STALL=1 BUG_ANY_EPOCH=1
  check 'bug: votes count during an installation' answers_kept DECISIONS=3 MAY_STALL=1 BUG_COUNTS_INSTALLING=1
  check 'bug: the sender says which votes are overruled' answers_kept ENTRIES=2 DELAYS=1 MAY_STALL=1 BUG_SENDER_COVERS=1
  check 'bug: a damaged member takes any snapshot' answers_kept MAY_STALL=1 BUG_DAMAGED_TAKES_ANY=1
  check 'bug: an abstention outlives a snapshot' answers_kept DECISIONS=3 CRASHES=1 MAY_STALL=1 BUG_STILL_ABSTAINS=1
  check 'bug: the chosen member abstains from a later entry' not_stuck ENTRIES=2 CRASHES=1 BUG_BLOCKED_HOLDER=1
  check 'bug: a snapshot brings back an entry that has failed' not_stuck CRASHES=1 BUG_TAKES_FAILED_RUN=1
  check 'bug: an overruled leader does not hand over' not_stuck ENTRIES=2 CRASHES=1 BUG_KEEPS_LEADING=1
}

hash_bits=25
case ${1:-} in
  '') hash_bits=21; small ;;
  --large) large ;;
  --large-answers) large_answers ;;
  --try) use_cluster; check 'the given parameters' none "${@:2}" ;;
  --try-answers) use_answers; check 'the given parameters' none "${@:2}" ;;
  *) fail 'usage: run.sh [--large | --large-answers | --try NAME=VALUE... | --try-answers NAME=VALUE...]' ;;
esac
