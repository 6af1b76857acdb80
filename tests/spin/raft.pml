/* Textbook Raft as atomic steps. Quorums count member ids, and messages need a link. */

#define MAJORITY(set, of) (2 * size_of[(set) & (of)] > size_of[of])
#define QUORUM(a, set) (MAJORITY(set, logs[a].voters) && (!logs[a].outgoing || MAJORITY(set, logs[a].outgoing)))
#define IS_VOTER(a, b) ((logs[a].voters | logs[a].outgoing) & ID(b))
#define IS_MEMBER(a, b) ((logs[a].voters | logs[a].outgoing | logs[a].learners) & ID(b))

/* Consensus::may_speak(), Consensus::admit(), and the checks of a hello in link.cpp. */
#define SPEAKS(a) (mem[a].up && (!mem[a].unasked || BUG_SPEAKS_AT_ONCE))
#define REFUSES(a, b) (dir[b].is_copy && mem[a].knows)
#define LINKED(a, b) (dir[a].cluster == dir[b].cluster && SPEAKS(a) && SPEAKS(b) && !REFUSES(a, b) && !REFUSES(b, a))

/* Consensus::newest_runs_ */
inline greet(a, b) {
  mem[a].knows = mem[a].knows | dir[b].later_run;
  mem[b].knows = mem[b].knows | dir[a].later_run
}

inline step_down(a) {
  EACH(k) { mem[a].match[k] = 0 }
  mem[a].leads = 0; mem[a].settled = 0
}

inline commit(a) {
  ids = ID(a);
  EACH(k) { ids = ids | (mem[a].match[k] == logs[a].length -> ID(k) : 0) }
  if
  :: QUORUM(a, ids) ->
    printf("  %d commits its log in cluster %d\n", a, dir[a].cluster);
    CHECK(one_cluster, !original || original == dir[a].cluster);
    original = dir[a].cluster;
    acknowledged = acknowledged | logs[a].commands;
    run_recorded = run_recorded | logs[a].later_run;
    mem[a].knows = mem[a].knows | logs[a].later_run;
    mem[a].settled = 1
  :: else
  fi
}

inline append(a) {
  CHECK(within_bounds, logs[a].length < 15);
  logs[a].length++;
  commit(a)
}

#define UP_TO_DATE(a, b) (logs[a].term > logs[b].term || (logs[a].term == logs[b].term && logs[a].length >= logs[b].length))
#define CAN_WIN(a, b) (!mem[a].leads && IS_VOTER(a, a) && IS_VOTER(a, b) && LINKED(a, b) && UP_TO_DATE(a, b) && \
                       QUORUM(a, ID(a) | ID(b)))
#define FOLLOWS(a, b) (mem[b].leads && dir[b].cluster == dir[a].cluster && dir[b].term >= dir[a].term)
#define HAS_LEADER(a) (FOLLOWS(a, 0) || FOLLOWS(a, 1) || FOLLOWS(a, 2))

/* An only voter wins with its own vote, so a and b may be equal. */
inline elect(a, b) {
  newest = MAX(dir[a].term, dir[b].term) + 1;
  printf("%d wins term %d with the vote of %d\n", a, newest, b);
  CHECK(within_bounds, newest < 16);
  CHECK(nothing_lost, dir[a].cluster != original || HAS_ALL(a));
  greet(a, b);
  step_down(b);
  dir[a].term = newest; dir[b].term = newest;
  mem[a].leads = 1; mem[a].unsynced = 0;
  logs[a].term = newest; logs[a].length = 0;
  append(a)
}

inline store(a, sender) {
  step_down(a);
  end_search(a);
  copy_directory(a, sender)
}

#define CAN_REPLICATE(a, b) (mem[a].leads && mem[a].match[b] < logs[a].length && IS_MEMBER(a, b) && LINKED(a, b))

inline replicate(a, b) {
  greet(a, b);
  if
  :: dir[b].term > dir[a].term ->
    printf("%d hears of a newer term from %d\n", a, b);
    dir[a].term = dir[b].term;
    step_down(a)
  :: dir[b].term <= dir[a].term && mem[a].match[b] > (logs[b].term == logs[a].term -> logs[b].length : 0) ->
    printf("%d stops, because it lacks entries that it acknowledged to %d\n", b, a); /* Core::forgotten() */
    step_down(b);
    mem[b].up = 0
  :: else ->
    printf("%d stores the log of %d\n", b, a);
    store(b, a);
    mem[a].match[b] = logs[a].length;
    commit(a)
  fi
}
