/* Members run each entry as soon as it is in their log, and vote on its outcome. The leader counts the votes, and only what
   it has confirmed is published. See README.md for the properties and the assumptions. run.sh declares the parameters. */

#define SLOTS 4    /* member 3 exists only if the voters change to include it */
#define CAPACITY 6 /* the largest LENGTH */

/* An entry is 16 * term + kind. The kinds 1 to 6 are decisions, which fail the entry with that index. */
#define COMMAND 7
#define FIRST 8 /* begins a term */
#define JOINT 9 /* begins a change of voters */
#define FINAL 10 /* ends it */

/* An outcome is a hexadecimal digit, and a list of votes has the first entry in its last digit. The digest of an entry covers
   the effects of all entries up to it, but neither their terms nor their results. */
#define USUAL 1        /* 2 and 3 are other effects */
#define FAILED 4
#define EMPTY 5        /* of an entry that is not a command */
#define OTHER_RESULT 9 /* the usual effects with another result */
#define UPTO(list, n) ((list) & ((1 << 4 * (n)) - 1))
#define DIGEST(list, n) (UPTO(list, n) & 7829367) /* 0x777777 */
#define OUTCOME(list, n) (((list) << 4 >> 4 * (n)) & 15)
#define SAME_VOTE(x, y, n) (DIGEST(x, n) == DIGEST(y, n) && OUTCOME(x, n) == OUTCOME(y, n))

typedef Member {
  int votes;      /* for the entries up to `ran`. Each has a record in the redo log. */
  int known;      /* the confirmed votes, up to `confirmed` */
  byte log[CAPACITY + 1], size, synced, commit, term;
  byte first;     /* a leader's first entry */
  byte ran, confirmed, published;
  byte acted;     /* the newest decision that it has acted on */
  byte held;      /* the entry that it holds back */
  byte unsure;    /* it may have lost votes up to this entry */
  byte regain;    /* it refuses reads until it has published this entry, or the log has lost it */
  byte admission; /* a new directory refuses them until it has published this one, which its log may not have yet */
  bit runs, leads, damaged, late;

  /* These follow from the fields above, and so add no states. */
  byte matched;   /* its votes up to here are the confirmed ones */
  byte decision;  /* the newest one in its log */
  byte change;    /* the newest of JOINT and FINAL in its log, or 0 */
  int quorums     /* bit s is set if the set s is a majority in its newest configuration */
}

typedef Report {
  int votes;
  byte term, acked, confirmed, acted, held, unsure;
  bit complete
}

/* What a leader concludes from the reports about its first unconfirmed entry. This adds no states either. */
typedef Tally {
  byte majority, adopted; /* outcomes, or 0 */
  bit may_commit, may_change, disputed, may_fail, needs_operator, all_report
}

Member m[SLOTS];
Report report[SLOTS];
Tally tally[SLOTS];
byte wanted;
byte terms, commands, wrong, results, crashes, restarts, power_losses, damages, losses, delays;
bit probing;

/* No member sees these. They hold the first answer for each index, the last command that the reads at each address have
   shown, and the set of entries that have had a faulty run. */
int history;
byte history_size, history_log[CAPACITY + 1], shown[SLOTS], faulty;
bit took_record, skipped, has_refused; /* only set for the goals that need them */

hidden byte answers_kept, decisions_kept, blame_is_fair, reads_linearizable, reads_monotonic, not_stuck, goal_not_reached;
hidden byte i, j, k, n, who, next, voters, heard, unknown, backers, ready, hopeless, vote[SLOTS];
hidden int old_quorums, majorities;

#define WHEN(condition, action) if :: (condition) -> action :: else fi
#define CHECK(property, condition) property = (condition); assert(property)
#define EACH(a) for (a : 0 .. SLOTS - 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define IN(set, a) ((set) >> (a) & 1)
#define COUNT(set) (IN(set, 0) + IN(set, 1) + IN(set, 2) + IN(set, 3))
#define IS_QUORUM(a, set) IN(m[a].quorums, set)

#define KIND(a, n) (m[a].log[n] % 16)
#define TERM(a, n) (m[a].log[n] / 16)
#define LAST(a) (TERM(a, m[a].size) * 16 + m[a].size)
#define SAME(a, b, n) (m[a].log[n] && m[a].log[n] == m[b].log[n])
#define SHARED(a, b) (SAME(a, b, 1) + SAME(a, b, 2) + SAME(a, b, 3) + SAME(a, b, 4) + SAME(a, b, 5) + SAME(a, b, 6))
#define SETTLED(a) MIN(m[a].commit, m[a].synced)
/* Whether entry d is a decision that fails entry n. */
#define FAILS(a, d, n) (KIND(a, d) < COMMAND && KIND(a, n) == COMMAND && (n == KIND(a, d) || SAME_COMMAND && KIND(a, d) < n && n < d))

/* ---- The properties ---- */

/* Member a confirms or publishes this outcome of an entry. */
inline answer(a, index, outcome) {
  if
  :: index <= history_size ->
     CHECK(answers_kept, OUTCOME(history, index) == outcome && history_log[index] == m[a].log[index])
  :: else -> history_size++; history = history | outcome << 4 * (index - 1); history_log[index] = m[a].log[index]
  fi;
  for (k : 1 .. m[a].acted) { CHECK(decisions_kept, !FAILS(a, k, index) || outcome == FAILED) }
  skip /* A d_step must not end with a loop. */
}

inline find_last_command(a, through) {
  n = through;
  do :: n > 0 && KIND(a, n) != COMMAND -> n-- :: else -> break od
}

#define SERVES_READS(a) (m[a].runs && !m[a].damaged && m[a].published >= MAX(m[a].regain, m[a].admission))
/* Raft's ReadIndex: the leader has committed its first entry, and a majority knows no later term. */
#define STAYS(a, b) ((m[b].runs && m[b].term <= m[a].term) << b)
#define GIVES_READ_INDEX(a) (m[a].leads && m[a].commit >= m[a].first && \
  IS_QUORUM(a, STAYS(a, 0) | STAYS(a, 1) | STAYS(a, 2) | STAYS(a, 3)))

/* Tries a local read and a read barrier on every member. */
inline check_reads() {
  EACH(who) {
    WHEN(GOAL_REGAINED && shown[who] && !SERVES_READS(who), has_refused = 1);
    WHEN(SERVES_READS(who),
         find_last_command(who, m[who].published);
         WHEN(n < shown[who], printf("a read on %d no longer shows entry %d\n", who, shown[who]));
         CHECK(reads_monotonic, n >= shown[who]);
         shown[who] = n);
    if
    :: GIVES_READ_INDEX(who) ->
       n = (BUG_BARRIER_AT_CONFIRMED -> m[who].confirmed : m[who].commit);
       CHECK(reads_linearizable, n >= history_size);
       EACH(j) {
         WHEN(SERVES_READS(j) && (BUG_BARRIER_ENDS_AT_RUN -> m[j].ran : m[j].published) >= n,
              CHECK(reads_linearizable, m[j].published >= history_size))
       }
    :: else
    fi
  }
}

/* ---- A member ---- */

#define KEEP_VOTES(a, count) m[a].ran = count; m[a].votes = UPTO(m[a].votes, m[a].ran)
#define KEEP_KNOWN(a, count) m[a].confirmed = count; m[a].known = UPTO(m[a].known, m[a].confirmed)
inline add_vote(a, outcome) { m[a].votes = m[a].votes | (outcome) << 4 * m[a].ran; m[a].ran++ }

/* Drops the pending entries after `kept`. The earlier votes stay, because their records are redone. */
inline drop(a, kept) {
  if
  :: m[a].ran > kept ->
     CHECK(answers_kept, kept >= m[a].published);
     KEEP_VOTES(a, (BUG_DROP_RUNS_AGAIN -> m[a].published : kept))
  :: else
  fi;
  WHEN(m[a].held > kept, m[a].held = 0)
}

inline cut_log(a, kept) {
  drop(a, kept);
  do :: m[a].size > kept -> m[a].log[m[a].size] = 0; m[a].size-- :: else -> break od;
  m[a].synced = MIN(m[a].synced, kept);
  WHEN(BUG_ACTS_EARLY && m[a].acted > kept, m[a].acted = 0);
  m[a].unsure = MIN(m[a].unsure, kept);
  WHEN(!BUG_BOUND_OUTLIVES_LOG, m[a].regain = MIN(m[a].regain, kept))
}

inline append(a, entry) {
  m[a].size++;
  m[a].log[m[a].size] = entry;
  WHEN(!UNSYNCED, m[a].synced = m[a].size)
}

/* A member forgets the confirmations that it could not use yet. Its reports do not show them, so an operator might skip
   their entry. */
inline enter_term(a, new_term) {
  if
  :: m[a].term < new_term ->
     m[a].term = new_term; m[a].leads = 0; m[a].first = 0; m[a].synced = m[a].size;
     WHEN(!BUG_KEEPS_CONFIRMATIONS, KEEP_KNOWN(a, m[a].published); m[a].matched = m[a].published)
  :: else
  fi
}

inline find_majorities(set) {
  majorities = 0;
  for (k : 0 .. 15) { majorities = majorities | (2 * COUNT(k & set) > COUNT(set)) << k }
}

inline read_log(a) {
  m[a].decision = 0;
  m[a].change = 0;
  for (i : 1 .. m[a].size) {
    WHEN(KIND(a, i) < COMMAND, m[a].decision = i);
    WHEN(KIND(a, i) >= JOINT, m[a].change = KIND(a, i))
  }
  if
  :: m[a].change == 0 -> m[a].quorums = old_quorums
  :: else -> find_majorities(wanted); m[a].quorums = (m[a].change == JOINT -> majorities & old_quorums : majorities)
  fi
}

/* A member may know that one entry of a decision has failed and still have run the next, so it looks at each of them. */
inline act_on_decisions(a) {
  for (j : m[a].acted + 1 .. (BUG_ACTS_EARLY -> m[a].size : SETTLED(a))) {
    if
    :: KIND(a, j) < COMMAND ->
       m[a].acted = j;
       printf("  %d acts on decision %d\n", a, j);
       for (i : KIND(a, j) .. (BUG_CHECKS_FIRST_FAILED -> KIND(a, j) : j)) {
         if
         :: FAILS(a, j, i) && i <= m[a].published -> CHECK(decisions_kept, OUTCOME(m[a].votes, i) == FAILED)
         :: FAILS(a, j, i) && i > m[a].published && (OUTCOME(m[a].votes, i) != FAILED || BUG_ACTS_TWICE) -> drop(a, i - 1)
         :: else
         fi
       }
    :: else
    fi
  }
}

/* Runs the entries whose outcome does not depend on the program. */
inline run_plain_entries(a) {
  do
  :: m[a].ran < m[a].size && !m[a].damaged ->
     next = m[a].ran + 1;
     n = (KIND(a, next) == COMMAND -> 0 : EMPTY);
     for (j : 1 .. m[a].acted) { WHEN(FAILS(a, j, next), n = FAILED) }
     if :: n -> add_vote(a, n) :: else -> break fi
  :: else -> break
  od;
  WHEN(m[a].held <= m[a].ran, m[a].held = 0)
}

inline publish(a) {
  n = 0;
  do
  :: n < MIN(m[a].ran, m[a].confirmed) && (UPTO(m[a].votes, n + 1) == UPTO(m[a].known, n + 1) || BUG_PUBLISHES_BY_INDEX) -> n++
  :: else -> break
  od;
  m[a].matched = n;
  do
  :: m[a].published < m[a].matched && (m[a].published < m[a].commit || BUG_PUBLISHES_UNCOMMITTED) &&
     (m[a].published < m[a].synced || BUG_PUBLISHES_UNSYNCED) ->
     m[a].published++;
     printf("  %d publishes entry %d as %d\n", a, m[a].published, OUTCOME(m[a].votes, m[a].published));
     answer(a, m[a].published, OUTCOME(m[a].votes, m[a].published))
  :: else -> break
  od;
  WHEN(m[a].unsure <= m[a].published, m[a].unsure = 0);
  WHEN(m[a].regain <= m[a].published, m[a].regain = 0);
  WHEN(m[a].admission <= m[a].published, m[a].admission = 0)
}

/* A report is complete if the member's log is known to be a prefix of the leader's, and includes all inherited entries. */
inline send_report(a) {
  report[a].term = m[a].term;
  report[a].complete = TERM(a, m[a].synced) == m[a].term;
  report[a].acked = (report[a].complete -> m[a].synced : 0);
  n = (report[a].complete || BUG_REPORTS_STALE_ENTRIES -> (BUG_VOTES_UNSYNCED -> m[a].size : m[a].synced) : SETTLED(a));
  report[a].votes = UPTO(m[a].votes, n);
  report[a].confirmed = MIN(m[a].matched, n);
  report[a].held = (m[a].held <= n -> m[a].held : 0);
  report[a].acted = m[a].acted;
  report[a].unsure = m[a].unsure
}

/* ---- The leader ---- */

#define NEWEST_DECISION(a) (BUG_COUNTS_WHILE_DECIDING -> m[a].acted : m[a].decision)
#define IS_CURRENT(a, b) (report[b].term == m[a].term || BUG_COUNTS_OLD_TERMS && report[b].term && report[b].term < m[a].term)
#define COUNTS(a, b) (IS_CURRENT(a, b) && (report[b].acted == NEWEST_DECISION(a) || BUG_COUNTS_BEFORE_DECISION))
#define NEXT_COMMIT(a) MAX(m[a].commit + 1, m[a].first)

inline count_acknowledgements(a) {
  backers = 0;
  EACH(i) { backers = backers | (report[i].term == m[a].term && report[i].acked >= NEXT_COMMIT(a)) << i }
  tally[a].may_commit = IS_QUORUM(a, backers)
}

/* Hashes of results are not chained, so a voter with the confirmed vote for the last entry may still differ at an earlier one. */
inline weigh_change(a) {
  ready = 0;
  EACH(i) {
    WHEN(COUNTS(a, i) && (report[i].confirmed >= m[a].size || BUG_CHANGE_IGNORES_NEW_VOTERS ||
         BUG_CHANGE_CHECKS_LAST_VOTE && SAME_VOTE(report[i].votes, m[a].known, m[a].size)),
         ready = ready | 1 << i)
  }
  tally[a].may_change = m[a].confirmed == m[a].size && 2 * COUNT(ready & wanted) > COUNT(wanted) || BUG_CHANGE_AT_ONCE
}

/* A leader may act before any of the reports has arrived, so `majority`, `adopted` and `may_fail` do not exclude each other. */
inline count_votes(a) {
  next = m[a].confirmed + 1;
  voters = (m[a].change == FINAL -> 0 : OLD) | (m[a].change -> wanted : 0);
  heard = 0;
  unknown = 0;
  tally[a].all_report = 1;
  EACH(i) {
    vote[i] = 0;
    if
    :: !COUNTS(a, i) -> unknown = unknown | 1 << i
    :: COUNTS(a, i) && report[i].confirmed >= next && !BUG_NO_ADOPTION ->
       tally[a].adopted = OUTCOME(report[i].votes, next);
       unknown = unknown | 1 << i
    :: else ->
       heard = heard | 1 << i;
       /* A vote on top of a wrong digest says nothing about this entry. */
       if
       :: DIGEST(report[i].votes, next - 1) == DIGEST(m[a].known, next - 1) -> vote[i] = OUTCOME(report[i].votes, next)
       :: else -> WHEN(BUG_BLAMES_LATER_ENTRY && OUTCOME(report[i].votes, next), vote[i] = 15)
       fi;
       WHEN(!report[i].complete && !vote[i] && !BUG_TRUSTS_INCOMPLETE || report[i].unsure >= next, unknown = unknown | 1 << i)
    fi;
    WHEN(m[i].runs && (!IN(heard, i) || m[i].late || !report[i].complete), tally[a].all_report = 0)
  }
  WHEN(BUG_IGNORES_SILENT, unknown = unknown & heard);
  hopeless = !IS_QUORUM(a, unknown);
  EACH(i) {
    if
    :: IN(voters & heard, i) ->
       WHEN(report[i].held == next, tally[a].disputed = 1);
       backers = 0;
       EACH(j) {
         WHEN(vote[i] && vote[j] == vote[i], backers = backers | 1 << j);
         WHEN(vote[i] && vote[j] && vote[j] != vote[i] && IN(voters, j), tally[a].disputed = 1)
       }
       WHEN(IS_QUORUM(a, backers) && vote[i] != 15, tally[a].majority = vote[i]);
       WHEN(IS_QUORUM(a, backers | unknown), hopeless = 0)
    :: else
    fi
  }
  tally[a].may_fail = tally[a].disputed && m[a].leads && (TERM(a, next) == m[a].term && !BUG_WAITS_IN_OWN_TERM || hopeless);
  tally[a].needs_operator = tally[a].disputed && TERM(a, next) < m[a].term && !hopeless && unknown & voters && !tally[a].majority
}

inline take_stock(a) {
  tally[a].majority = 0; tally[a].adopted = 0; tally[a].may_commit = 0; tally[a].may_change = 0;
  tally[a].disputed = 0; tally[a].may_fail = 0; tally[a].needs_operator = 0; tally[a].all_report = 0;
  WHEN(m[a].leads, count_acknowledgements(a));
  if
  :: (m[a].leads || BUG_FOLLOWERS_CONFIRM && m[a].runs) && m[a].commit >= m[a].first && m[a].acted == NEWEST_DECISION(a) ->
     WHEN(m[a].confirmed < m[a].commit, count_votes(a));
     WHEN(m[a].leads && wanted && m[a].change != FINAL, weigh_change(a))
  :: else
  fi
}

inline confirm(a, outcome) {
  m[a].known = m[a].known | outcome << 4 * m[a].confirmed;
  m[a].confirmed++;
  answer(a, m[a].confirmed, outcome)
}

inline decide(a) {
  CHECK(blame_is_fair, IN(faulty, m[a].confirmed + 1));
  append(a, m[a].term * 16 + m[a].confirmed + 1)
}

/* ---- The steps ---- */

#define me (_pid - 1)
#define PEER(offset) ((me + offset) % SLOTS)
#define ANY_PEER(condition) if :: condition(PEER(1)) -> pick = PEER(1) :: condition(PEER(2)) -> pick = PEER(2) \
  :: condition(PEER(3)) -> pick = PEER(3) fi
#define SUPPORTS(b) (m[b].runs && LAST(b) <= LAST(me))
#define ELECTORS(x, y, z) (1 << me | x << PEER(1) | y << PEER(2) | z << PEER(3))
#define ELECT(x, y, z) :: MAY_STAND && IS_QUORUM(me, ELECTORS(x, y, z)) && (!x || SUPPORTS(PEER(1))) && \
  (!y || SUPPORTS(PEER(2))) && (!z || SUPPORTS(PEER(3))) -> pick = ELECTORS(x, y, z)

/* While `probing` is set, only the steps that make progress are possible. */
#define MAY(used, limit) (used < limit && m[me].runs && !probing)
#define HAS_ROOM(a) (m[a].size < LENGTH)
#define MAY_STAND (MAY(terms, TERMS) && HAS_ROOM(me) && IN(CANDIDATES, me) && history_size >= ELECT_AFTER)
#define MAY_SUFFER(used, limit) (MAY(used, limit) && IN(SHAKY, me))
#define MAY_DIFFER(used, limit) (MAY(used, limit) && IN(DIFFERING, me) && MAY_RUN(me))
#define MAY_RUN(a) (m[a].ran < m[a].size && !m[a].held && !m[a].damaged)

#define LEADS_ME(b) (m[b].leads && m[me].runs && m[me].term <= m[b].term)
#define HAS_ENTRY(b) (LEADS_ME(b) && SHARED(me, b) < m[b].size)
#define HAS_NEWS(b) (LEADS_ME(b) && (m[me].term < m[b].term || m[me].confirmed < m[b].confirmed || \
  m[me].commit < m[b].commit && SAME(me, b, m[me].commit + 1)))

#define FETCHED (m[me].matched + 1)
#define IS_OUTVOTED(a) (m[a].matched < MIN(m[a].ran, m[a].confirmed))
#define NEEDS_RECORD (IS_OUTVOTED(me) || m[me].held == FETCHED && FETCHED <= m[me].confirmed && !BUG_HOLDER_TAKES_NOTHING)
#define HAS_RECORD(b) (NEEDS_RECORD && m[b].ran >= FETCHED && !(TRIMS && m[b].published >= FETCHED) && \
  (SAME_VOTE(m[b].votes, m[me].known, FETCHED) || BUG_TAKES_ANY_RECORD))

/* A snapshot may erase only votes that cannot count: those for replaced entries, and those on top of a wrong digest. */
#define COPIED(b) (BUG_SNAPSHOT_HAS_PENDING -> m[b].ran : m[b].published)
#define HAS_SNAPSHOT(b) (SNAPSHOTS && m[me].runs && m[b].runs && !m[b].damaged && m[me].term <= m[b].term && \
  (m[me].damaged || COPIED(b) > m[me].published && (COPIED(b) >= m[me].ran || !SAME(me, b, COPIED(b)) || \
   DIGEST(m[me].votes, COPIED(b)) != DIGEST(m[b].votes, COPIED(b)) || \
   BUG_ANY_SNAPSHOT || BUG_SNAPSHOT_FOR_RESULT && IS_OUTVOTED(me))))

inline run_command(outcome) {
  WHEN(outcome != USUAL, faulty = faulty | 1 << (m[me].ran + 1));
  add_vote(me, outcome);
  printf("%d runs entry %d with outcome %d\n", me, m[me].ran, outcome)
}

/* The log's durable part, the records and the mark of what was published remain. */
inline restart() {
  m[me].leads = 0; m[me].first = 0; m[me].held = 0;
  cut_log(me, m[me].synced);
  KEEP_KNOWN(me, m[me].published);
  m[me].commit = m[me].published;
  m[me].acted = 0
}

/* Both bounds are durable, because nothing else tells the next run what was lost. */
inline note_loss() {
  WHEN(!BUG_SURE_AFTER_LOSS, m[me].unsure = m[me].synced);
  WHEN(READS && !BUG_READS_AFTER_LOSS, find_last_command(me, m[me].synced); m[me].regain = MAX(m[me].regain, n))
}

inline take_snapshot(b) {
  enter_term(me, m[b].term);
  next = COPIED(b);
  if
  :: SAME(me, b, next) -> m[me].unsure = MAX(m[me].unsure, m[me].ran)
  :: else -> j = SHARED(me, b); cut_log(me, j); for (i : j + 1 .. next) { append(me, m[b].log[i]) }
  fi;
  m[me].synced = m[me].size;
  m[me].commit = MAX(m[me].commit, next);
  m[me].votes = m[b].votes;
  KEEP_VOTES(me, next);
  WHEN(m[me].confirmed < next, m[me].known = m[me].votes; m[me].confirmed = next);
  m[me].held = 0;
  m[me].damaged = 0;
  printf("%d installs a snapshot of %d at entry %d\n", me, b, next)
}

inline lose_disk() {
  m[me].published = 0;
  cut_log(me, 0);
  KEEP_KNOWN(me, 0);
  m[me].runs = 0; m[me].leads = 0; m[me].damaged = 0; m[me].first = 0; m[me].term = 0; m[me].commit = 0; m[me].acted = 0;
  if
  :: REPLACES -> /* Member 3 is the empty directory at the same address. */
     wanted = 15 - (1 << me);
     m[3].runs = 1;
     m[3].admission = (READS -> (BUG_EMPTY_READS_EARLY -> 1 : CAPACITY + 1) : 0);
     shown[3] = shown[me]
  :: else
  fi;
  shown[me] = 0
}

/* The entry that admits a new directory comes after all that is committed, just like a read index. */
#define ADMITS(b) (m[me].admission > CAPACITY && GIVES_READ_INDEX(b))

#define ALL_PUBLISHED(n) (m[0].published >= n && m[1].published >= n && m[2].published >= n)
#define REACHED(a) ( \
  GOAL_TAKEN && took_record && ALL_PUBLISHED(1) && OUTCOME(history, 1) == USUAL || \
  GOAL_INHERITED_FAILS && OUTCOME(history, 1) == FAILED && history_log[2] % 16 == FIRST || \
  GOAL_BOTH_FAIL && UPTO(history, 2) == FAILED * 16 + FAILED && ALL_PUBLISHED(3) && m[a].size == 3 || \
  GOAL_REPLACED && a == 3 && SERVES_READS(a) && shown[a] && m[a].published && KIND(a, m[a].published) == FINAL || \
  GOAL_REGAINED && has_refused && ALL_PUBLISHED(1) && SERVES_READS(0) && SERVES_READS(1) && SERVES_READS(2) || \
  GOAL_SKIPPED && skipped && OUTCOME(m[a].votes, 1) == FAILED && m[a].published || \
  GOAL_OPERATOR_NEEDED && !losses && tally[a].needs_operator && tally[a].all_report && \
    !MAY_RUN(0) && !MAY_RUN(1) && !MAY_RUN(2))

proctype member() {
  byte pick;
end:
  do
  :: atomic {
    if
    /* Raft */
    :: if ELECT(0, 0, 0) ELECT(1, 0, 0) ELECT(0, 1, 0) ELECT(0, 0, 1) ELECT(1, 1, 0) ELECT(1, 0, 1) ELECT(0, 1, 1) fi;
       d_step {
         terms++;
         printf("%d leads term %d, elected by the set %x\n", me, terms, pick);
         EACH(who) { WHEN(IN(pick, who), enter_term(who, terms)) }
         for (i : 1 .. history_size) { CHECK(answers_kept, m[me].log[i] == history_log[i]) }
         append(me, terms * 16 + FIRST);
         m[me].leads = 1; m[me].first = m[me].size }
    :: d_step { m[me].leads && HAS_ROOM(me) && MAY(commands, COMMANDS) ->
         commands++; append(me, m[me].term * 16 + COMMAND); printf("%d logs a command as entry %d\n", me, m[me].size) }
    :: ANY_PEER(HAS_ENTRY); d_step {
         enter_term(me, m[pick].term);
         j = SHARED(me, pick);
         cut_log(me, j);
         append(me, m[pick].log[j + 1]);
         printf("%d gets entry %d from %d\n", me, m[me].size, pick) }
    :: d_step { m[me].synced < m[me].size -> m[me].synced = m[me].size; printf("%d syncs\n", me) }
    :: d_step { tally[me].may_commit -> m[me].commit = NEXT_COMMIT(me); printf("%d commits entry %d\n", me, m[me].commit) }
    :: ANY_PEER(HAS_NEWS); d_step {
         enter_term(me, m[pick].term);
         j = SHARED(me, pick);
         m[me].commit = MAX(m[me].commit, MIN(m[pick].commit, j));
         WHEN(m[me].confirmed < m[pick].confirmed, m[me].known = m[pick].known; m[me].confirmed = m[pick].confirmed);
         printf("%d hears from %d: %d committed, %d confirmed\n", me, pick, m[me].commit, m[me].confirmed) }

    /* Running and counting */
    :: d_step { MAY_RUN(me) -> run_command(USUAL) }
    :: d_step { tally[me].majority ->
         printf("%d confirms entry %d as %d\n", me, m[me].confirmed + 1, tally[me].majority); confirm(me, tally[me].majority) }
    :: d_step { tally[me].adopted ->
         printf("%d adopts entry %d as %d\n", me, m[me].confirmed + 1, tally[me].adopted); confirm(me, tally[me].adopted) }
    :: d_step { tally[me].may_fail && HAS_ROOM(me) ->
         printf("%d logs decision %d, which fails entry %d\n", me, m[me].size + 1, m[me].confirmed + 1); decide(me) }
    :: d_step { SKIPS && tally[me].needs_operator && (tally[me].all_report || EARLY_SKIPS) && HAS_ROOM(me) ->
         printf("%d logs decision %d for an operator, which fails entry %d\n", me, m[me].size + 1, m[me].confirmed + 1);
         /* The operator gives up what only lost members have answered. */
         WHEN(!EARLY_SKIPS, history_size = m[me].confirmed; history = UPTO(history, history_size));
         for (i : history_size + 1 .. CAPACITY) { history_log[i] = 0 }
         skipped = GOAL_SKIPPED;
         decide(me) }
    :: d_step { tally[me].may_change && HAS_ROOM(me) ->
         append(me, m[me].term * 16 + (m[me].change -> FINAL : JOINT));
         printf("%d logs the next step of the change as entry %d\n", me, m[me].size) }

    /* Catching up */
    :: ANY_PEER(HAS_RECORD); d_step {
         next = FETCHED;
         if
         :: DIGEST(m[me].votes, next) == DIGEST(m[pick].votes, next) && !BUG_RESULT_DROPS_LATER ->
            m[me].votes = m[me].votes ^ (OUTCOME(m[me].votes, next) ^ OUTCOME(m[pick].votes, next)) << 4 * (next - 1)
         :: else -> KEEP_VOTES(me, next - 1); m[me].held = 0; add_vote(me, OUTCOME(m[pick].votes, next))
         fi;
         WHEN(BUG_TAKES_ANY_RECORD, m[me].known = m[me].votes; KEEP_KNOWN(me, next));
         took_record = GOAL_TAKEN;
         printf("%d takes the record of entry %d from %d\n", me, next, pick) }
    :: ANY_PEER(HAS_SNAPSHOT); d_step { take_snapshot(pick) }
    :: ANY_PEER(ADMITS); d_step { m[me].admission = m[pick].commit; printf("%d is admitted by %d\n", me, pick) }

    /* Faults */
    :: d_step { MAY_DIFFER(wrong, WRONG) -> wrong++; run_command(2) }
    :: d_step { MAY_DIFFER(wrong, WRONG) && wrong > 0 -> wrong++; run_command(3) }
    :: d_step { MAY_DIFFER(results, RESULTS) -> results++; run_command(OTHER_RESULT) }
    :: d_step { MAY_DIFFER(crashes, CRASHES) ->
         crashes++; m[me].held = m[me].ran + 1; faulty = faulty | 1 << m[me].held;
         printf("%d holds back entry %d\n", me, m[me].held) }
    :: d_step { MAY_SUFFER(restarts, RESTARTS) && m[me].size ->
         restarts++;
         printf("%d is killed and restarts\n", me);
         WHEN(BUG_RESTART_RUNS_AGAIN, KEEP_VOTES(me, m[me].published));
         WHEN(BUG_NO_MARK, m[me].published = 0);
         WHEN(BUG_RESTART_FORGETS_LOSS, m[me].unsure = 0; m[me].regain = 0);
         restart() }
    /* The redo log is not synced. A power loss takes all of it and the mark, or only the newest record. */
    :: if
       :: MAY_SUFFER(power_losses, POWER_LOSSES) && m[me].size
       :: MAY_SUFFER(power_losses, POWER_LOSSES) && m[me].ran > 1 -> pick = m[me].ran - 1
       fi;
       d_step {
         power_losses++;
         printf("%d loses power, and keeps %d records\n", me, pick);
         KEEP_VOTES(me, pick);
         m[me].published = MIN(m[me].published, pick);
         note_loss();
         restart() }
    :: d_step { MAY_SUFFER(damages, DAMAGES) && m[me].ran ->
         damages++;
         printf("%d finds damage, and discards its data\n", me);
         KEEP_VOTES(me, 0);
         m[me].published = 0; m[me].held = 0; m[me].damaged = 1;
         note_loss() }
    :: d_step { MAY_SUFFER(losses, LOSSES) -> losses++; printf("%d loses its disk\n", me); lose_disk() }
    :: d_step { MAY_SUFFER(delays, DELAYS) && !m[me].late -> delays++; m[me].late = 1; printf("the reports of %d begin to lag\n", me) }
    :: d_step { m[me].late -> m[me].late = 0; printf("the reports of %d are current again\n", me) }
    fi;

    /* A member does these things at once. It can delay them by hearing from the leader later. */
    d_step {
      pick = 0;
      probing = 0;
      read_log(me);
      act_on_decisions(me);
      run_plain_entries(me);
      publish(me);
      EACH(who) { WHEN(!m[who].late, send_report(who)) }
      EACH(who) { take_stock(who) }
      WHEN(READS, check_reads());
      CHECK(goal_not_reached, !REACHED(me))
    }
  }
  od
}

/* A run is finished if all members have published the leader's log and serve reads, and a wanted change is complete. It is
   excused if the model's bounds leave no leader or no room for a needed entry, or if the protocol asks for an operator. */
#define CAUGHT_UP(a, b) (!m[b].runs || m[b].published == m[a].size && SERVES_READS(b))
#define FINISHED(a) (CAUGHT_UP(a, 0) && CAUGHT_UP(a, 1) && CAUGHT_UP(a, 2) && CAUGHT_UP(a, 3) && (!wanted || m[a].change == FINAL))
#define EXCUSED(a) (!HAS_ROOM(a) && (tally[a].may_fail || tally[a].may_change) || \
  tally[a].needs_operator && !KNOWS_MORE(a, 0) && !KNOWS_MORE(a, 1) && !KNOWS_MORE(a, 2) && (!SKIPS || !HAS_ROOM(a)))
#define KNOWS_MORE(a, b) (m[b].published > m[a].confirmed)
#define IDLE(a, b) (!m[b].runs || !MAY_RUN(b) && m[b].log[m[b].size] == m[a].log[m[a].size] && m[b].size == m[a].size && \
  m[b].commit == m[a].commit)
/* IDLE only saves states: where it does not hold, a step is possible anyway. */
#define SUSPECT(a) (m[a].leads && m[a].term == terms && IDLE(a, 0) && IDLE(a, 1) && IDLE(a, 2) && IDLE(a, 3) && \
  !FINISHED(a) && !EXCUSED(a))

init {
  /* Member 0 leads term 1. Its first entry has index 0, and all members have published it. */
  atomic {
    d_step {
      READ_PARAMETERS;
      terms = 1;
      wanted = NEW;
      find_majorities(OLD);
      old_quorums = majorities;
      m[0].leads = 1;
      EACH(who) {
        m[who].log[0] = 16 + FIRST;
        m[who].runs = IN(OLD | NEW, who);
        m[who].term = m[who].runs;
        m[who].quorums = old_quorums;
        send_report(who)
      }
      WHEN(wanted, weigh_change(0))
    }
    run member(); run member(); run member(); run member()
  }
end:
  do
  :: d_step { !MAY_STALL && !probing && (SUSPECT(0) || SUSPECT(1) || SUSPECT(2) || SUSPECT(3)) -> probing = 1 }
  :: timeout && probing -> printf("nothing moves\n"); CHECK(not_stuck, false)
  od
}
