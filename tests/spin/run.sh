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
  model=answers.pml defaults=(LENGTH=3 COMMANDS=1 TERMS=1 OLD=7 CANDIDATES=15 DIFFERING=15 SHAKY=15) depth=10000
  parameters=(LENGTH COMMANDS TERMS WRONG RESULTS CRASHES SAME_COMMAND RESTARTS UNSYNCED POWER_LOSSES DAMAGES DELAYS
    SNAPSHOTS TRIMS LOSSES REPLACES OLD NEW SKIPS EARLY_SKIPS READS MAY_STALL CANDIDATES DIFFERING SHAKY ELECT_AFTER)
  mapfile -t -O "${#parameters[@]}" parameters < <(grep -Eow '(BUG|GOAL)_[A-Z_]+' "$model" | sort -u)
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

# compile FLAGS...: turns model.pml into the program $verifier.
compile() {
  rm -f pan.*
  spin -a model.pml > output 2>&1 || fail "$title: $(cat output)"
  # All steps use shared variables, so partial order reduction would save nothing.
  cc "$@" -w -DNOREDUCE -DNOFAIR -DMEMLIM=5000 -o "$verifier" pan.c
}

# These write model.pml and choose the verifier for the search that `check` is about to run.
prepare_cluster() {
  local optimize=-O0
  for name in "${parameters[@]}"; do echo "#define $name ${values[$name]}"; done > model.pml
  echo "#include \"$model\"" >> model.pml
  # A search that ends at a violation is shorter than the optimizer's work.
  if [[ $expected == none ]]; then optimize=-O1; fi
  verifier=pan
  compile "$optimize" "$search"
}
# Compiling takes longer than most of these searches, so they share a verifier that reads its parameters from the environment.
prepare_answers() {
  verifier=pan_answers$search
  if [[ ! -x $verifier ]]; then
    local code=''
    for name in "${parameters[@]}"; do code+="$name = atoi(getenv(\"$name\")); "; done
    declare_parameters "c_code { $code}"
    compile -O1 "$search"
  fi
  # Spin cannot run C code when it prints the steps to a violation.
  declare_parameters skip
}
declare_parameters() {
  for name in "${parameters[@]}"; do echo "hidden byte $name = ${values[$name]};"; done > model.pml
  printf '#define READ_PARAMETERS %s\n#include "%s"\n' "$1" "$model" >> model.pml
}

# check TITLE EXPECTED NAME=VALUE...
# EXPECTED is the property that the search must find violated, or `none`.
# A title that begins with `no cycle:` also searches for runs that never end.
check() {
  local title=$1 expected=$2 name setting found verifier environment=()
  shift 2
  local search=-DSAFETY flags=(-n)
  if [[ $title == 'no cycle:'* ]]; then search=-DNP flags+=(-l); fi
  local -A values=()
  for name in "${parameters[@]}"; do values[$name]=0; done
  for setting in "${defaults[@]}" "$@"; do
    [[ $setting == ?*=?* && -v values[${setting%%=*}] ]] || fail "$setting sets none of: ${parameters[*]}"
    values[${setting%%=*}]=${setting#*=}
  done
  rm -f model.pml.trail
  "prepare_${model%.pml}"
  for name in "${parameters[@]}"; do environment+=("$name=${values[$name]}"); done
  env "${environment[@]}" "./$verifier" "${flags[@]}" "-m$depth" "-w$hash_bits" > output 2>&1 || fail "$title: $(cat output)"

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

# bug TITLE EXPECTED BUG NAME=VALUE...
# The control is the same search with the rule in place. It shows that the violation is due to the missing rule.
bug() {
  check "bug: $1" "$2" "$3=1" "${@:4}"
  if $with_controls; then check '     the same with the rule' none "${@:4}"; fi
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
  check 'answers: other outcomes, and a new leader' none TERMS=2 WRONG=2 READS=1 CANDIDATES=3
  check 'answers: a lost disk, and an operator' none TERMS=2 WRONG=1 CRASHES=1 LOSSES=1 SKIPS=1 CANDIDATES=2
  check 'answers: a power loss, and a restart' none CRASHES=1 POWER_LOSSES=1 RESTARTS=1 UNSYNCED=1 READS=1
  check 'answers: a change of voters' none OLD=3 NEW=6 TERMS=2 WRONG=1 LENGTH=5 CANDIDATES=4 ELECT_AFTER=1

  check 'reachable: an outvoted member takes a record' goal_not_reached GOAL_TAKEN=1 WRONG=1
  check 'reachable: an inherited entry fails' goal_not_reached GOAL_INHERITED_FAILS=1 TERMS=2 WRONG=2 CANDIDATES=2
  check 'reachable: one decision fails two calls' goal_not_reached GOAL_BOTH_FAIL=1 COMMANDS=2 WRONG=1 SAME_COMMAND=1
  check 'reachable: a new directory votes and serves' goal_not_reached GOAL_REPLACED=1 READS=1 LOSSES=1 REPLACES=1 SHAKY=2
  check 'reachable: a rebooted member serves again' goal_not_reached GOAL_REGAINED=1 READS=1 POWER_LOSSES=1
  check 'reachable: an operator ends a dispute' goal_not_reached \
    GOAL_SKIPPED=1 TERMS=2 WRONG=1 LOSSES=1 SKIPS=1 CANDIDATES=2 SHAKY=1

  check 'limit: a power loss changes a vote' answers_kept \
    TERMS=2 WRONG=2 LENGTH=2 POWER_LOSSES=1 CANDIDATES=4 DIFFERING=6 SHAKY=2 ELECT_AFTER=1
  check 'limit: damage changes a vote' answers_kept \
    TERMS=2 WRONG=2 LENGTH=2 DAMAGES=1 SNAPSHOTS=1 CANDIDATES=4 DIFFERING=6 SHAKY=2 ELECT_AFTER=1
  check 'limit: all copies of a confirmed record are lost' not_stuck CRASHES=3 POWER_LOSSES=2 LENGTH=1 SHAKY=6
  check 'limit: a dispute after a reboot needs an operator' goal_not_reached GOAL_OPERATOR_NEEDED=1 \
    TERMS=2 WRONG=1 CRASHES=1 POWER_LOSSES=1 LENGTH=2 CANDIDATES=2 SHAKY=1
  check 'limit: an operator takes back an answer' answers_kept TERMS=2 WRONG=1 SKIPS=1 EARLY_SKIPS=1 CANDIDATES=4 ELECT_AFTER=1

  quick_bugs
}

quick_bugs() {
  bug 'a vote is sent before its entry is durable' answers_kept BUG_VOTES_UNSYNCED \
    TERMS=2 WRONG=2 RESTARTS=1 UNSYNCED=1 LENGTH=2 CANDIDATES=4 SHAKY=2 ELECT_AFTER=1
  bug 'a member reports votes for stale entries' blame_is_fair BUG_REPORTS_STALE_ENTRIES TERMS=2 CANDIDATES=2
  bug 'a dropped batch runs again as a whole' answers_kept BUG_DROP_RUNS_AGAIN \
    TERMS=2 WRONG=1 CRASHES=1 COMMANDS=2 LENGTH=5 CANDIDATES=2 DIFFERING=2 ELECT_AFTER=1
  bug 'a restart runs pending entries again' answers_kept BUG_RESTART_RUNS_AGAIN \
    TERMS=2 WRONG=2 LENGTH=2 RESTARTS=1 CANDIDATES=4 SHAKY=2 ELECT_AFTER=1

  bug 'reports of earlier terms count' blame_is_fair BUG_COUNTS_OLD_TERMS \
    TERMS=2 CRASHES=1 DELAYS=1 CANDIDATES=4 DIFFERING=4 SHAKY=2
  bug 'reports from before a decision count' decisions_kept BUG_COUNTS_BEFORE_DECISION WRONG=1
  bug 'the leader counts while its decision is open' decisions_kept BUG_COUNTS_WHILE_DECIDING WRONG=1
  bug 'followers confirm' decisions_kept BUG_FOLLOWERS_CONFIRM WRONG=1
  bug 'the leader adopts no confirmations' not_stuck BUG_NO_ADOPTION TERMS=2 WRONG=1 LOSSES=1 CANDIDATES=4 SHAKY=1 ELECT_AFTER=1
  bug 'a member publishes without comparing' answers_kept BUG_PUBLISHES_BY_INDEX WRONG=1
  bug 'a member publishes uncommitted entries' answers_kept BUG_PUBLISHES_UNCOMMITTED TERMS=3 CANDIDATES=6
  bug 'a member publishes before its log is synced' reads_monotonic BUG_PUBLISHES_UNSYNCED \
    UNSYNCED=1 POWER_LOSSES=1 READS=1 LENGTH=1

  bug 'silent voters count for no vote' answers_kept BUG_IGNORES_SILENT TERMS=2 WRONG=1 CANDIDATES=4 ELECT_AFTER=1
  bug 'an incomplete report counts for no vote' answers_kept BUG_TRUSTS_INCOMPLETE TERMS=2 CRASHES=1 CANDIDATES=4 ELECT_AFTER=1
  bug 'a rebooted voter is sure' answers_kept BUG_SURE_AFTER_LOSS \
    TERMS=2 CRASHES=1 POWER_LOSSES=1 CANDIDATES=4 SHAKY=2 ELECT_AFTER=1
  bug 'a restart forgets the reboot before it' answers_kept BUG_RESTART_FORGETS_LOSS \
    TERMS=2 CRASHES=1 POWER_LOSSES=1 RESTARTS=1 CANDIDATES=4 DIFFERING=4 SHAKY=2 ELECT_AFTER=1
  bug "the leader's own entry waits for all voters" not_stuck BUG_WAITS_IN_OWN_TERM WRONG=1 LOSSES=1
  bug 'a vote on a wrong digest is a conflict' blame_is_fair BUG_BLAMES_LATER_ENTRY COMMANDS=2 WRONG=1
  bug 'a member acts on an uncommitted decision' answers_kept BUG_ACTS_EARLY \
    TERMS=2 CRASHES=1 UNSYNCED=1 POWER_LOSSES=1 CANDIDATES=4 DIFFERING=3 SHAKY=2 ELECT_AFTER=1
  bug 'only the first failed entry is checked' blame_is_fair BUG_CHECKS_FIRST_FAILED COMMANDS=2 WRONG=1 SAME_COMMAND=1 LENGTH=4
  bug 'unused confirmations outlive their term' decisions_kept BUG_KEEPS_CONFIRMATIONS \
    TERMS=2 WRONG=1 LOSSES=1 SKIPS=1 CANDIDATES=4 SHAKY=1 ELECT_AFTER=1

  bug 'a record is taken unchecked' answers_kept BUG_TAKES_ANY_RECORD WRONG=2 POWER_LOSSES=1 LENGTH=1
  bug 'a held entry is not fetched' not_stuck BUG_HOLDER_TAKES_NOTHING CRASHES=1
  bug 'a snapshot erases votes' answers_kept BUG_ANY_SNAPSHOT \
    TERMS=2 COMMANDS=2 WRONG=2 SNAPSHOTS=1 CANDIDATES=4 DIFFERING=6 ELECT_AFTER=2
  bug 'a snapshot holds pending data' answers_kept BUG_SNAPSHOT_HAS_PENDING WRONG=1 SNAPSHOTS=1

  bug 'a change does not wait for the new voters' decisions_kept BUG_CHANGE_IGNORES_NEW_VOTERS \
    OLD=3 NEW=6 TERMS=2 WRONG=1 LENGTH=5 CANDIDATES=4 ELECT_AFTER=1

  bug 'a restart forgets what was published' reads_monotonic BUG_NO_MARK READS=1 RESTARTS=1
  bug 'a rebooted member serves reads at once' reads_monotonic BUG_READS_AFTER_LOSS READS=1 POWER_LOSSES=1
  bug 'reads wait for a truncated entry' not_stuck BUG_BOUND_OUTLIVES_LOG \
    READS=1 POWER_LOSSES=1 TERMS=2 COMMANDS=2 LENGTH=2 CANDIDATES=2 SHAKY=1
  bug 'a new directory serves its first data' reads_monotonic BUG_EMPTY_READS_EARLY \
    READS=1 LOSSES=1 REPLACES=1 COMMANDS=2 LENGTH=2 SHAKY=2
  bug 'the read index is the confirmed index' reads_linearizable BUG_BARRIER_AT_CONFIRMED \
    READS=1 TERMS=2 CANDIDATES=2 ELECT_AFTER=1
  bug 'a barrier ends when its entry has run' reads_linearizable BUG_BARRIER_ENDS_AT_RUN READS=1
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
  check 'answers: a power loss, and a new leader' none TERMS=2 CRASHES=1 POWER_LOSSES=1 READS=1 CANDIDATES=3
  check 'answers: a lost disk, and late reports' none TERMS=2 WRONG=1 LOSSES=1 DELAYS=1 SKIPS=1 CANDIDATES=2
  check 'answers: a lost disk is replaced' none WRONG=1 LOSSES=1 REPLACES=1 READS=1 LENGTH=4 SHAKY=2
  check 'answers: the disk of the leader is replaced' none \
    TERMS=2 WRONG=1 LOSSES=1 REPLACES=1 SKIPS=1 READS=1 LENGTH=5 CANDIDATES=2 DIFFERING=12 SHAKY=1 ELECT_AFTER=1
  check 'answers: damage' none COMMANDS=2 CRASHES=1 DAMAGES=1 SNAPSHOTS=1 READS=1
  check 'answers: records that are gone' none TERMS=2 COMMANDS=2 WRONG=1 RESULTS=1 SNAPSHOTS=1 TRIMS=1 CANDIDATES=4 ELECT_AFTER=2
  check 'answers: two calls fail, and a restart' none COMMANDS=2 WRONG=1 SAME_COMMAND=1 RESTARTS=1 LENGTH=4
  check 'answers: three terms' none TERMS=3 WRONG=1 LENGTH=4 CANDIDATES=6 DIFFERING=4 ELECT_AFTER=1

  with_controls=true
  quick_bugs
  bug 'a restart acts on a decision again' decisions_kept BUG_ACTS_TWICE \
    COMMANDS=2 CRASHES=2 TERMS=2 LENGTH=5 RESTARTS=1 CANDIDATES=2 DIFFERING=2 SHAKY=2 ELECT_AFTER=3
  bug 'another result drops the later records' answers_kept BUG_RESULT_DROPS_LATER \
    TERMS=2 COMMANDS=2 RESULTS=1 WRONG=2 CANDIDATES=4 ELECT_AFTER=2
  bug 'another result permits any snapshot' answers_kept BUG_SNAPSHOT_FOR_RESULT \
    TERMS=2 COMMANDS=2 RESULTS=1 WRONG=2 SNAPSHOTS=1 CANDIDATES=2 DIFFERING=6 ELECT_AFTER=2
  bug 'voters change beside unconfirmed entries' answers_kept BUG_CHANGE_AT_ONCE \
    OLD=3 NEW=6 TERMS=2 WRONG=1 LENGTH=5 CANDIDATES=4 ELECT_AFTER=1
  bug 'a change checks only the last vote' decisions_kept BUG_CHANGE_CHECKS_LAST_VOTE \
    OLD=3 NEW=6 TERMS=2 RESULTS=1 COMMANDS=2 LENGTH=5 CANDIDATES=4 DIFFERING=4 ELECT_AFTER=3
}

with_controls=false
hash_bits=25
case ${1:-} in
  '') hash_bits=21; small ;;
  --large) large ;;
  --large-answers) large_answers ;;
  --try) use_cluster; check 'the given parameters' none "${@:2}" ;;
  --try-answers) use_answers; check 'the given parameters' none "${@:2}" ;;
  *) fail 'usage: run.sh [--large | --large-answers | --try NAME=VALUE... | --try-answers NAME=VALUE...]' ;;
esac
