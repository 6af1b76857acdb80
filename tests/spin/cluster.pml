/* How members form, join and rejoin a cluster. README.md explains the parameters, and run.sh sets them. */

#include "state.pml"
#include "raft.pml"

#if COMMANDS > 2 || COPIES > 1
#error The state has room for two commands and one copy.
#endif

/* What may still happen. */
byte commands = COMMANDS, upsets = UPSETS, losses = LOSSES, copies = COPIES;

/* ClusterSearch::presence() */
#define SHOWN_CLUSTER(a) (IS_RESTORED(a) -> UNFORMED : dir[a].cluster)
#define SHOWS_DATA(a) (dir[a].holds || dir[a].restored)

/* These describe what the member `me` has heard from the two others. */
#define LEFT ((me + 1) % N)
#define RIGHT ((me + 2) % N)
#define EITHER(test) (test(LEFT) || test(RIGHT))
#define BOTH(test) (test(LEFT) && test(RIGHT))
#define CLUSTER(b) ANSWER(me, b).cluster
#define HAS_DATA(b) ANSWER(me, b).holds
#define IS_SILENT(b) (!ANSWER(me, b).present)
#define HEARD_ID(b) (IS_SILENT(b) -> 0 : ID_OF(b, ANSWER(me, b).disk))
#define IS_READY(b) (IS_SILENT(b) || CLUSTER(b) == dir[me].cluster)
#define IS_UNFORMED(b) (CLUSTER(b) == UNFORMED)
#define HAS_FORMED(b) (HAS_DATA(b) && CLUSTER(b) > UNFORMED)
#define GOES_FIRST(b) (IS_UNFORMED(b) && b < me && !BUG_ANY_RESTORED_FORMS)
#define DISAGREE (CLUSTER(LEFT) != CLUSTER(RIGHT))
#define NEWEST MAX(CLUSTER(LEFT), CLUSTER(RIGHT))

#define IS_EMPTY (mem[me].up && !SHOWS_DATA(me))
#define ALL_ANSWER (BUG_MAJORITY_FORMS -> !BOTH(IS_SILENT) : !EITHER(IS_SILENT))
#define MAY_FORM (IS_EMPTY && !EITHER(HAS_DATA) && ALL_ANSWER)
#define NEEDS_ID (!dir[me].cluster || NEWEST > dir[me].cluster || (!BUG_ANY_ID_FORMS && !mem[me].drew))
#define MAY_DRAW (!OVERLAP || highest_id < 32) /* while answers stay old, draws and admissions can alternate without end */
#define SEARCHES_RESTORED (mem[me].up && IS_RESTORED(me) && !mem[me].joins)
#define WILL_ANSWER(b) (IS_SILENT(b) && mem[b].up && !TIMEOUTS)
#define WAITS_FOR_SILENT (EITHER(IS_SILENT) && (EITHER(WILL_ANSWER) || EITHER(IS_UNFORMED)))

/* ClusterSearch::admitted() */
#define GET_READY(id) dir[me].cluster = id; printf("%d is ready for cluster %d\n", me, dir[me].cluster)
#define DRAW(id) GET_READY(id); mem[me].drew = !BUG_ANY_ID_FORMS; CHECK(within_bounds, highest_id < UNFORMED)

/* Core::bootstrap(). The member shows the entry to others before it is durable. */
inline bootstrap() {
  printf("%d writes the first entry of cluster %d\n", me, dir[me].cluster);
  CHECK(one_cluster, dir[me].cluster != original);
  logs[me].voters = ID(me) | (dir[me].restored -> 0 : HEARD_ID(LEFT) | HEARD_ID(RIGHT));
  logs[me].term = 1; logs[me].length = 1;
  dir[me].term = MAX(dir[me].term, 1);
  dir[me].holds = 1;
  mem[me].unsynced = UNSYNCED;
  end_search(me)
}

/* start_again(). Only a copy waits in may_speak(), because the wait merely delays other members. */
inline start() {
  step_down(me);
  end_search(me);
  mem[me].up = 1; mem[me].unsynced = 0;
  mem[me].knows = logs[me].later_run;
  mem[me].unasked = (dir[me].is_copy -> 1 << LEFT | 1 << RIGHT : 0);
  dir[me].later_run = (copied == me);
  /* is_unformed() is false once a restored member has stored the id of another member's cluster. */
  dir[me].holds = dir[me].holds || (dir[me].restored && dir[me].cluster != UNFORMED && dir[me].cluster != OWN_CLUSTER(me))
}

/* start_new() */
inline start_empty() {
  CHECK(within_bounds, dir[me].disk < 2);
  erase(me);
  dir[me].disk = dir[me].disk + !BUG_KEEPS_ID;
  EACH(k) { mem[k].match[me] = 0 }
  start()
}

/* Unless losses may overlap, a directory is lost or reverted only after the cluster has got over the previous one. */
#define IS_UNHARMED (!RESTORE && losses == LOSSES && copies == COPIES)
#define MAY_HARM (OVERLAP || IS_UNHARMED || IS_WHOLE)

proctype member(byte me) {
end:
  do
  /* next_step(). A random id may be above or below the ids that this member has not heard of. */
  :: d_step { me == 0 && MAY_FORM && NEEDS_ID && MAY_DRAW -> highest_id = highest_id + 8; DRAW(highest_id) }
  :: atomic {
      me == 0 && MAY_FORM && NEEDS_ID && NEWEST < highest_id && id_gap ->
      if
      :: DRAW(NEWEST + id_gap)
      :: DRAW(highest_id - id_gap)
      fi;
      id_gap = id_gap / 2
    }
  :: d_step { me != 0 && MAY_FORM && CLUSTER(0) > dir[me].cluster -> GET_READY(CLUSTER(0)) }
  :: d_step { me == 0 && MAY_FORM && !NEEDS_ID && BOTH(IS_READY) -> bootstrap() }

  /* enter_existing() */
  :: d_step {
      IS_EMPTY && !mem[me].joins && EITHER(HAS_DATA) && !(BOTH(HAS_DATA) && DISAGREE) && !EITHER(IS_UNFORMED) ->
      printf("%d wants to join\n", me);
      mem[me].joins = 1
    }
  :: d_step { mem[me].admission -> GET_READY(mem[me].admission); mem[me].admission = 0; mem[me].drew = 0 }

#if RESTORE
  :: d_step { !mem[me].up && !dir[me].is_copy -> printf("%d starts, restored: %d\n", me, dir[me].restored); mem[me].up = 1 }

  /* next_step_after_restore() */
  :: d_step {
      SEARCHES_RESTORED && EITHER(HAS_FORMED) && !(BOTH(HAS_FORMED) && DISAGREE) ->
      newest = (HAS_FORMED(LEFT) -> CLUSTER(LEFT) : CLUSTER(RIGHT));
      printf("%d wants to join cluster %d, and no other\n", me, newest);
      end_search(me);
      mem[me].wanted = newest; mem[me].joins = 1
    }
  :: d_step {
      SEARCHES_RESTORED && !EITHER(HAS_FORMED) && !EITHER(GOES_FIRST) && !WAITS_FOR_SILENT ->
      GET_READY(OWN_CLUSTER(me));
      bootstrap()
    }
  :: d_step { logs[me].voters == ID(me) && CAN_WIN(me, me) -> elect(me, me) }
#endif

  :: d_step {
      mem[me].settled && logs[me].outgoing ->
      printf("%d leaves the joint configuration\n", me);
      logs[me].outgoing = 0; mem[me].settled = 0;
      was_replaced = 1;
      append(me)
    }
  :: d_step {
      commands && mem[me].leads ->
      printf("%d appends a command\n", me);
      logs[me].commands = logs[me].commands | 1 << commands;
      commands--;
      append(me)
    }

  /* Faults. A member that is down for a while is one that takes no step before its restart. */
  :: d_step { upsets && mem[me].up -> printf("%d restarts\n", me); upsets--; start() }
  :: d_step {
      upsets && mem[me].unsynced ->
      printf("%d restarts, and its first entry was not durable\n", me);
      upsets--;
      erase_entries(me);
      start()
    }
#if LOSSES
  :: d_step {
      losses && copied != me && MAY_HARM ->
      printf("%d loses its disk, and starts empty\n", me);
      losses--;
      if
      :: LATE_APPEND && mem[me].leads -> copy_directory(LATE, me)
      :: else
      fi;
      start_empty();
      if
      :: OVERLAP && original && !ANY(IN_ORIGINAL) -> original = 0; acknowledged = 0; erase(LATE) /* no data is left */
      :: else
      fi;
      CHECK(nothing_lost, OVERLAP || ANY(HAS_ALL))
    }
#endif
#if LATE_APPEND
  :: d_step {
      dir[LATE].holds && IS_EMPTY && dir[me].cluster == dir[LATE].cluster && dir[me].term <= dir[LATE].term &&
      IS_MEMBER(LATE, me) ->
      printf("%d stores a late append of cluster %d\n", me, dir[me].cluster);
      store(me, LATE);
      erase(LATE)
    }
  :: d_step { me == 0 && dir[LATE].holds -> printf("the late append is lost\n"); erase(LATE) }
#endif

#if COPIES
  :: d_step {
      copies && copied == N && dir[me].holds ->
      printf("%d stops, is copied, and starts again\n", me);
      copy_directory(COPY, me);
      copied = me;
      start()
    }
  :: d_step {
      copied < N && mem[me].leads && !logs[me].later_run && LINKED(me, copied) ->
      printf("%d appends the session of %d\n", me, copied);
      logs[me].later_run = 1;
      append(me)
    }
  :: d_step {
      copies && copied == me && (run_recorded || UNRECORDED) && MAY_HARM ->
      printf("%d starts with the old copy\n", me);
      copies--; copied = N;
      copy_directory(me, COPY);
      erase(COPY);
      dir[me].is_copy = 1;
      start()
    }
  :: d_step { TIMEOUTS && mem[me].unasked -> printf("%d stops waiting for answers\n", me); mem[me].unasked = 0 }
  :: d_step { dir[me].is_copy && !mem[me].up -> printf("the operator starts %d empty\n", me); start_empty() }
#endif
  od
}

/* A member with entries asks again if the entry that admitted it was lost. Its hello then names its cluster. */
#define ASKS(b, a) (dir[b].holds -> dir[b].cluster == dir[a].cluster : \
                    mem[b].joins && (!mem[b].wanted || mem[b].wanted == dir[a].cluster))
#define MAY_CHANGE(a) (mem[a].settled && !logs[a].outgoing)

/* The steps of the member at `me` that involve the one at `peer`. */
proctype pair(byte me; byte peer) {
end:
  do
  /* RollCall::receive() */
  :: d_step {
      !dir[me].holds && mem[me].up && mem[peer].up && !mem[me].wanted &&
      (IS_SILENT(peer) || CLUSTER(peer) != SHOWN_CLUSTER(peer) || HAS_DATA(peer) != SHOWS_DATA(peer) ||
       (me == 0 && ANSWER(me, peer).disk != dir[peer].disk)) ->
      ANSWER(me, peer).present = 1;
      ANSWER(me, peer).disk = (me == 0 -> dir[peer].disk : 0); /* only the lowest address uses the ids */
      CLUSTER(peer) = SHOWN_CLUSTER(peer);
      HAS_DATA(peer) = SHOWS_DATA(peer);
      printf("%d hears from %d: cluster %d, data: %d\n", me, peer, CLUSTER(peer), HAS_DATA(peer))
    }

  /* JoinRequests::answer() and goal_of(). A voter at the same address stays, and a learner there goes. */
  :: d_step {
      MAY_CHANGE(me) && mem[peer].up && ASKS(peer, me) &&
      (!IS_MEMBER(me, peer) || (dir[peer].cluster != dir[me].cluster && !mem[peer].admission)) ->
      printf("%d admits %d\n", me, peer);
      mem[peer].admission = (dir[peer].cluster == dir[me].cluster -> 0 : dir[me].cluster);
      if
      :: !IS_MEMBER(me, peer) ->
        logs[me].learners = logs[me].learners & ~IDS_AT(peer) | ID(peer);
        mem[me].settled = 0;
        append(me)
      :: else
      fi
    }

  /* upkeep(). A replacement changes two voters, so the core makes it a joint configuration. */
  :: d_step {
      MAY_CHANGE(me) && (logs[me].learners & ID(peer)) && mem[me].match[peer] ->
      printf("%d makes %d a voter\n", me, peer);
      logs[me].outgoing = (logs[me].voters & IDS_AT(peer) -> logs[me].voters : 0);
      logs[me].voters = logs[me].voters & ~IDS_AT(peer) | ID(peer);
      logs[me].learners = logs[me].learners & ~IDS_AT(peer);
      mem[me].settled = 0;
      append(me)
    }

#if COPIES
  /* Consensus::admit() and Runs::refuse() answer the hello of the copy. */
  :: d_step {
      mem[me].up && REFUSES(peer, me) ->
      printf("%d refuses the old copy at %d, which stops\n", peer, me);
      step_down(me);
      mem[me].up = 0; mem[me].unasked = 0;
      copy_refused = 1
    }
  :: d_step {
      (mem[me].unasked & 1 << peer) && !REFUSES(peer, me) ->
      printf("%d does not refuse the old copy at %d\n", peer, me);
      mem[me].unasked = mem[me].unasked & ~(1 << peer)
    }
#endif

  :: d_step { CAN_WIN(me, peer) && (upsets || !HAS_LEADER(me)) -> upsets = upsets - HAS_LEADER(me); elect(me, peer) }
  :: d_step { CAN_REPLICATE(me, peer) -> replicate(me, peer) }
  od
}

/* The values of GOAL. Each is checked in a whole cluster that has acknowledged a new command. */
#define HAS_BACKUP(a) dir[a].restored
#define FORMED true
#define REPLACED was_replaced
#define REFUSED copy_refused
#define UNITED ALL(HAS_BACKUP)

init {
  byte a;
  atomic {
    d_step {
      for (ids : 1 .. IDS - 1) { size_of[ids] = size_of[ids / 2] + ids % 2 }
      acknowledged = (RESTORE -> BACKUP : 0)
    }
    EACH(a) {
      if
      :: RESTORE -> dir[a].restored = 1; dir[a].cluster = UNFORMED; logs[a].commands = BACKUP
      :: !RESTORE || a < N - 1 || ANY(HAS_BACKUP) -> mem[a].up = !RESTORE
      fi;
      run member(a);
      run pair(a, (a + 1) % N);
      run pair(a, (a + 2) % N)
    }
  }
  do
  /* The faults may end at any time. */
  :: d_step { upsets || losses || copies -> upsets = 0; losses = 0; copies = 0 }
  :: timeout -> break
  od;
  atomic {
    printf("no member can take another step\n");
    CHECK(not_locked_out, IS_WHOLE || MAY_STALL);
    CHECK(nothing_lost, !IS_WHOLE || ALL(HAS_ALL));
    CHECK(goal_not_reached, !(GOAL && IS_WHOLE && acknowledged > BACKUP))
  }
}
