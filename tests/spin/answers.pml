/* Votes, decisions and snapshots (docs/design.md, "Confirmed answers"). README.md lists the parameters and the assumptions. */

#define N VOTERS
#define MAJORITY (N / 2 + 1)
#define EACH(k) for (k : 0 .. N - 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define WHEN(test, action) if :: test -> action :: else -> skip fi
#define PICK(variable, from, to) variable = from; do :: variable < to -> variable++ :: break od; skip

/* The goals. */
#define DECIDED 1
#define REOPENED 2
#define CRASH_FAILED 3

/* A member's data is the sequence of its outcomes, with one octal digit for each entry. A digest is a prefix of it. */
#define FAILED 7
#define LENGTH(data) (((data) > 0) + ((data) > 7))
#define DIGEST(data, entry) ((data) & ((1 << 3 * (entry)) - 1))
#define THEN(data, outcome) ((data) | (outcome) << 3 * LENGTH(data))
#define BEGINS_WITH(data, start) (DIGEST(data, LENGTH(start)) == (start))
#define CONFLICT(a, b) (!BEGINS_WITH(a, b) && !BEGINS_WITH(b, a))

/* What a member reports. It is also the larger part of its state. */
typedef Standing {
  byte data;
  byte first;     /* it has no votes for the entries before this one */
  byte adopted;   /* an earlier entry for which it knows its digest, because a decision has chosen that */
  byte confirmed;
  byte abstains;  /* the entry that it will not run, or 0 */
  byte epoch;     /* the number of decisions that it knows */
  byte is_void    /* only in reports */
}

#define CHOOSE 1
#define REOPEN 2
#define FAIL 3
typedef Decision { byte kind; byte entry; byte digest }

typedef Snapshot {
  byte data;      /* 0 if there is no snapshot */
  byte confirmed; /* this and the next are its backing */
  byte decision;
  byte covered    /* only for BUG_SENDER_COVERS */
}

Standing own[N];
byte logged[N];      /* the number of decisions in its log, which a restart does not lower */
byte is_wrong[N];    /* it is outvoted, so it takes any snapshot */
byte installing[N];
Snapshot arriving[N];
Standing delayed[N]; /* an earlier report, which other members may still take for the newest */
byte delayed_set;    /* the members that have one */
byte snapshots, restarts;
Decision decided[DECISIONS + 1]; /* the first element stands for no decision */
byte decisions;
byte answered;       /* the longest data for which a caller has got an answer */

/* The parameters of one step. They are 0 between two steps. */
byte unheard, uses_delayed, other, upto;

/* Scratch variables of one step. */
hidden Standing view[N];
hidden Snapshot offer;
hidden Decision ruling;
hidden byte counts[N], vote[N], gives_up[N], can_act[N], successors[N];
hidden byte peer, third, turn, who, leader, sum, unknown, possible, possibles, disputed, parting, differs;
hidden byte receivers, result, conflict, blocked, anew, moves, finished;
hidden byte answers_kept, not_stuck, goal_not_reached;

#define HAS(s, at) (s.first <= (at) && (at) <= LENGTH(s.data))
#define BOTH_HAVE(a, b, at) (HAS(view[a], at) && HAS(view[b], at))
#define EQUAL_AT(a, b, at) (BOTH_HAVE(a, b, at) && DIGEST(view[a].data, at) == DIGEST(view[b].data, at))
#define SHARE(a, b, at) ((at) == 0 || EQUAL_AT(a, b, 2) || (at) == 1 && EQUAL_AT(a, b, 1))

#define NEWEST(a) decided[own[a].epoch]
#define SETTLES(d) (d.kind == CHOOSE || d.kind == FAIL)
#define KNOWS(s, at) (HAS(s, at) || s.adopted == (at))
#define HAS_NAMED_DATA(s, d) (KNOWS(s, d.entry) && DIGEST(s.data, d.entry) == d.digest)
#define IS_VOID(a) (is_wrong[a] || installing[a] && !BUG_COUNTS_INSTALLING)
#define OVERRULED_BY_DECISION(a) (SETTLES(NEWEST(a)) && \
  (NEWEST(a).kind == CHOOSE && own[a].abstains && own[a].abstains <= NEWEST(a).entry || \
   KNOWS(own[a], NEWEST(a).entry) && DIGEST(own[a].data, NEWEST(a).entry) != NEWEST(a).digest))
/* Whether the newest decision of member a has chosen the data of member b. */
#define IS_CHOSEN(a, b) (SETTLES(NEWEST(a)) && counts[b] && \
  (HAS_NAMED_DATA(view[b], NEWEST(a)) || a != b && !BUG_KEEPS_LEADING && view[b].confirmed >= NEWEST(a).entry))
#define MAY_RUN(a) (LENGTH(own[a].data) < ENTRIES && !is_wrong[a] && !installing[a] && !OVERRULED_BY_DECISION(a) && \
  (own[a].abstains != LENGTH(own[a].data) + 1 || BUG_ABSTAINER_RUNS))

/* ---- The rules. They change only scratch variables. ---- */

inline copy_standing(to, from) {
  to.data = from.data; to.first = from.first; to.adopted = from.adopted; to.confirmed = from.confirmed;
  to.abstains = from.abstains; to.epoch = from.epoch; to.is_void = from.is_void
}

/* Tally::standing() */
inline make_report(to, a) {
  copy_standing(to, own[a]);
  to.is_void = IS_VOID(a);
  WHEN(OVERRULED_BY_DECISION(a), to.is_void = 1; to.confirmed = 0)
}

/* Fills `view` with what member a knows of each voter, and `counts` with Tally::counts(). */
inline look(a) {
  EACH(peer) {
    if
    :: peer != a && uses_delayed && (delayed_set >> peer & 1) -> copy_standing(view[peer], delayed[peer])
    :: else -> make_report(view[peer], peer)
    fi;
    WHEN(peer != a && anew, view[peer].first = MAX(view[peer].first, view[peer].confirmed));
    counts[peer] = !view[peer].is_void && !(unheard >> peer & 1) && (view[peer].epoch == own[a].epoch || BUG_ANY_EPOCH)
  }
}

/* Tally::majority_index(): sets `result` if member a may confirm this entry. */
inline may_confirm(a, at) {
  sum = 1;
  result = 0;
  EACH(peer) {
    WHEN(peer != a && counts[peer] && SHARE(a, peer, at), sum++; result = result || view[peer].confirmed >= at)
  }
  result = counts[a] && (result || sum >= MAJORITY)
}

/* Tally::overruled_by(): sets `differs` to the entry at which member b overrules member a, or to 0. */
inline overruled_by(a, b) {
  differs = own[a].abstains;
  WHEN(BOTH_HAVE(a, b, 2) && !EQUAL_AT(a, b, 2), differs = 2);
  WHEN(BOTH_HAVE(a, b, 1) && !EQUAL_AT(a, b, 1), differs = 1);
  WHEN(a == b || !counts[b] || differs <= own[a].confirmed || differs > view[b].confirmed, differs = 0)
}

/* Tally::overruled_at(): sets `parting`. */
inline find_parting(a) {
  parting = (OVERRULED_BY_DECISION(a) -> NEWEST(a).entry : 0);
  EACH(peer) {
    overruled_by(a, peer);
    WHEN(!parting, parting = differs)
  }
}

/* Tally::backing_for(): sets `offer` to a snapshot of member a that ends at this entry. */
inline make_offer(a, receiver, at) {
  offer.data = DIGEST(own[a].data, at);
  offer.confirmed = MIN(view[a].confirmed, at);
  offer.decision = (IS_CHOSEN(a, a) -> own[a].epoch : 0);
  offer.covered = 0;
  WHEN(BUG_SENDER_COVERS && view[a].confirmed && CONFLICT(view[receiver].data, DIGEST(own[a].data, view[a].confirmed)),
       offer.covered = LENGTH(view[receiver].data))
}

/* Tally::may_replace(): sets `result`. */
inline may_replace(a, snapshot) {
  find_parting(a);
  WHEN(!parting, parting = own[a].abstains);
  if
  :: is_wrong[a] || BUG_NO_BACKING -> result = 1
  :: else ->
    if
    :: parting ->
      result = LENGTH(snapshot.data) >= parting &&
               (snapshot.confirmed >= parting || OVERRULED_BY_DECISION(a) && snapshot.decision == own[a].epoch &&
                                                 (logged[a] == own[a].epoch || BUG_IGNORES_LATER))
    :: else ->
      result = BEGINS_WITH(snapshot.data, own[a].data) || LENGTH(own[a].data) <= MAX(snapshot.confirmed, snapshot.covered)
    fi
  fi;
  WHEN(!is_wrong[a] && !BUG_NO_BACKING && !BUG_TAKES_FAILED_RUN && SETTLES(NEWEST(a)) && LENGTH(own[a].data) < NEWEST(a).entry &&
       NEWEST(a).entry <= LENGTH(snapshot.data) && snapshot.decision != own[a].epoch && snapshot.confirmed < NEWEST(a).entry,
       result = 0);
  WHEN(!is_wrong[a] && !BUG_NO_BACKING && !BUG_IGNORES_LATER && !parting && logged[a] != own[a].epoch &&
       snapshot.confirmed < LENGTH(snapshot.data), result = 0);
  for (turn : 1 .. snapshot.confirmed) { /* Backing::vote may be that of any entry */
    result = result || HAS(own[a], turn) && DIGEST(own[a].data, turn) != DIGEST(snapshot.data, turn)
  }
  result = result && LENGTH(snapshot.data) >= LENGTH(own[a].data)
}

/* Confirming::holders(): sets `blocked` if member b cannot pass on its data, because no member installs an older state. */
inline find_blocked(b) {
  blocked = is_wrong[b] || unheard >> b & 1;
  receivers = 0;
  EACH(third) { receivers = receivers + (LENGTH(view[third].data) < view[b].abstains) }
  WHEN(!BUG_BLOCKED_HOLDER && view[b].abstains && receivers < MAJORITY, blocked = 1)
}

/* Arbiter::reopening() */
inline reopening(a) {
  ruling.kind = (NEWEST(a).kind == CHOOSE -> REOPEN : 0);
  ruling.entry = NEWEST(a).entry;
  ruling.digest = NEWEST(a).digest;
  EACH(peer) { WHEN(view[peer].abstains && IS_CHOSEN(a, peer), ruling.kind = REOPEN) }
  EACH(peer) {
    find_blocked(peer);
    WHEN(!blocked && IS_CHOSEN(a, peer), ruling.kind = 0)
  }
}

/* Tally::dispute() and rule_on(). The holders are tried in turn, beginning with `other`. */
inline settling(a) {
  disputed = own[a].confirmed + 1;
  possible = (NEWEST(a).kind == REOPEN && NEWEST(a).entry == disputed -> NEWEST(a).digest : 0);
  conflict = possible > 0;
  unknown = 0;
  sum = 0;
  EACH(peer) {
    vote[peer] = 0;
    gives_up[peer] = 0;
    WHEN(counts[peer] && (peer == a || SHARE(a, peer, disputed - 1) || view[peer].confirmed >= disputed - 1),
         result = HAS(view[peer], disputed) || KNOWS(view[a], disputed) && SHARE(a, peer, disputed) ||
                  possible && HAS_NAMED_DATA(view[peer], NEWEST(a));
         vote[peer] = (result -> DIGEST(view[peer].data, disputed) : 0);
         gives_up[peer] = view[peer].abstains == disputed);
    unknown = unknown + (!vote[peer] && !gives_up[peer] && !BUG_IGNORES_ABSENT);
    sum = sum + gives_up[peer]
  }
  result = possible; /* after a reopening, no other digest is possible */
  possible = 0;
  possibles = 0;
  EACH(peer) {
    turn = unknown;
    EACH(third) {
      turn = turn + (vote[third] == vote[peer]);
      conflict = conflict || gives_up[third] || vote[peer] && vote[third] && vote[peer] != vote[third]
    }
    WHEN(vote[peer] && vote[peer] != possible && turn >= MAJORITY && (!result || vote[peer] == result), possible = vote[peer]; possibles++)
  }
  ruling.entry = disputed;
  if
  :: !conflict || unknown >= MAJORITY || possibles > 1 || disputed <= own[a].first && disputed != NEWEST(a).entry -> skip
  :: else ->
    if
    :: N - sum < MAJORITY -> ruling.kind = FAIL; ruling.digest = THEN(DIGEST(own[a].data, disputed - 1), FAILED)
    :: else ->
      EACH(turn) {
        peer = (other + turn) % N;
        find_blocked(peer);
        WHEN(!ruling.kind && !blocked && vote[peer] && (!possible || vote[peer] == possible), ruling.kind = CHOOSE; ruling.digest = vote[peer])
      }
    fi
  fi
}

/* Arbiter::tick(): sets `ruling`, whose kind is 0 if the leader waits. */
inline arbitrate(a) {
  ruling.kind = 0;
  if
  :: SETTLES(NEWEST(a)) && NEWEST(a).entry > own[a].confirmed -> reopening(a)
  :: else -> find_parting(a); WHEN(!parting && own[a].confirmed < ENTRIES, settling(a))
  fi
}

/* ---- The properties ---- */

inline check_newest_decision() {
  answers_kept = !SETTLES(decided[decisions]) || !CONFLICT(answered, decided[decisions].digest);
  assert(answers_kept)
}

inline confirm(a, at) {
  own[a].confirmed = at;
  answers_kept = !CONFLICT(answered, DIGEST(own[a].data, at));
  assert(answers_kept);
  answered = MAX(answered, DIGEST(own[a].data, at));
  check_newest_decision();
  goal_not_reached = !(own[a].epoch == decisions && at >= NEWEST(a).entry &&
    (GOAL == DECIDED && NEWEST(a).kind == CHOOSE ||
     GOAL == REOPENED && decisions == 3 && decided[2].kind == REOPEN && CONFLICT(answered, decided[1].digest) ||
     GOAL == CRASH_FAILED && answered == FAILED));
  assert(goal_not_reached)
}

/* Sets `moves` if a member can run or confirm an entry, whoever leads, or if all have confirmed everything. */
inline find_own_moves() {
  moves = 0;
  finished = 0;
  EACH(who) {
    look(who);
    find_parting(who);
    moves = moves || MAY_RUN(who) && !parting;
    WHEN(own[who].confirmed < LENGTH(own[who].data), may_confirm(who, own[who].confirmed + 1); moves = moves || result);
    finished = finished + (own[who].confirmed == ENTRIES)
  }
  moves = moves || finished == N
}

/* Finds out whether this leader can decide or heal a member, and to which members it may hand over. */
inline find_leader_moves(a) {
  look(a);
  arbitrate(a);
  can_act[a] = ruling.kind > 0;
  successors[a] = 0;
  find_parting(a);
  EACH(who) { /* Healing::transfer_leadership() */
    overruled_by(a, who);
    WHEN(who != a && !is_wrong[who] &&
         (is_wrong[a] || differs ||
          OVERRULED_BY_DECISION(a) && IS_CHOSEN(a, who) ||
          !parting && own[a].abstains && !BUG_BLOCKED_HOLDER && counts[who] && LENGTH(view[who].data) >= own[a].abstains),
         successors[a] = successors[a] | 1 << who)
  }
  turn = LENGTH(own[a].data);
  make_offer(a, a, turn);
  EACH(who) { /* Healing::replace_database() */
    WHEN(who != a && !is_wrong[a] && offer.data,
         look(who); find_parting(who);
         WHEN(is_wrong[who] || parting, may_replace(who, offer); can_act[a] = can_act[a] || result))
  }
}

/* Requires: all members know all decisions, and nothing is on its way. If `anew` is set, the links have just come up, so
   the reports begin at the last confirmed entry. */
inline check_progress() {
  find_own_moves();
  if
  :: moves -> skip
  :: else ->
    EACH(leader) { find_leader_moves(leader) }
    EACH(turn) { /* a hand-over helps if each possible successor does */
      EACH(leader) {
        result = successors[leader] > 0;
        EACH(who) { result = result && (can_act[who] || !(successors[leader] >> who & 1)) }
        can_act[leader] = can_act[leader] || result
      }
    }
    EACH(leader) {
      not_stuck = can_act[leader];
      WHEN(!not_stuck, printf("nothing moves if member %d leads (new links: %d)\n", leader, anew));
      assert(not_stuck)
    }
  fi
}

/* ---- The steps ---- */

inline end_step() { unheard = 0; uses_delayed = 0; other = 0; upto = 0 }

inline pick_reports() {
  if
  :: skip
  :: delayed_set & ~(1 << _pid) -> uses_delayed = 1
  fi
}

inline drop_snapshot(a) {
  arriving[a].data = 0; arriving[a].confirmed = 0; arriving[a].decision = 0; arriving[a].covered = 0;
  installing[a] = 0;
  snapshots--
}

/* Sets `result` if a decision in the log of member a has failed its next entry. */
inline is_skipped(a) {
  result = 0;
  for (turn : 1 .. DECISIONS) {
    result = result || turn <= logged[a] && decided[turn].kind == FAIL && decided[turn].entry == LENGTH(own[a].data) + 1
  }
}

#define me _pid

active [N] proctype member() {
end:
  do
  /* Run an entry. The outcomes 1 to me + 1 suffice for every way in which the members can agree and differ. */
  :: atomic { MAY_RUN(me) -> PICK(other, 1, me + 1); d_step {
       is_skipped(me);
       own[me].data = THEN(own[me].data, (result -> FAILED : other));
       WHEN(own[me].abstains == LENGTH(own[me].data), own[me].abstains = 0);
       printf("%d runs an entry, and has %o\n", me, own[me].data);
       end_step() } }

  /* Crash twice in an entry, or follow an operator's `skip`. */
  :: d_step { CRASHES && MAY_RUN(me) && !own[me].abstains ->
       is_skipped(me);
       WHEN(!result, own[me].abstains = LENGTH(own[me].data) + 1; printf("%d abstains from entry %d\n", me, own[me].abstains)) }

  /* Confirm an entry, and answer. */
  :: atomic { own[me].confirmed < LENGTH(own[me].data) -> pick_reports(); d_step {
       look(me);
       upto = own[me].confirmed + 1;
       may_confirm(me, upto);
       WHEN(result, printf("%d answers %o\n", me, DIGEST(own[me].data, upto)); confirm(me, upto));
       end_step() } }

  /* Lead and decide, perhaps without having heard from some voters. */
  :: atomic { decisions < DECISIONS && own[me].epoch == decisions && own[me].confirmed < ENTRIES ->
       PICK(unheard, 0, (1 << N) - 1);
       if
       :: unheard >> me & 1 -> unheard = 0
       :: else -> pick_reports(); PICK(other, 0, N - 1); d_step {
         look(me);
         arbitrate(me);
         WHEN(ruling.kind,
              decisions++;
              decided[decisions].kind = ruling.kind; decided[decisions].entry = ruling.entry; decided[decisions].digest = ruling.digest;
              printf("%d logs decision %d: kind %d, entry %d, digest %o\n", me, decisions, ruling.kind, ruling.entry, ruling.digest);
              check_newest_decision());
         end_step() }
       fi }

  /* Learn that the next decision is committed. */
  :: d_step { own[me].epoch < decisions ->
       own[me].epoch++;
       logged[me] = MAX(logged[me], own[me].epoch);
       WHEN(NEWEST(me).kind == FAIL && NEWEST(me).entry == own[me].abstains, own[me].abstains = 0);
       printf("%d knows decision %d\n", me, own[me].epoch) }

  /* Find that a majority has other digests. Agreement compares them whatever decisions their senders know. */
  :: atomic { OUTVOTES && own[me].data && !is_wrong[me] && !installing[me] -> pick_reports(); PICK(upto, 1, LENGTH(own[me].data)); d_step {
       look(me);
       result = 0;
       EACH(peer) {
         sum = 0;
         EACH(third) { sum = sum + EQUAL_AT(peer, third, upto) }
         result = result || sum >= MAJORITY && HAS(own[me], upto) && !EQUAL_AT(me, peer, upto)
       }
       WHEN(result && !(IS_CHOSEN(me, me) && MIN(upto, own[me].confirmed + 1) <= NEWEST(me).entry),
            is_wrong[me] = 1; printf("%d is outvoted\n", me));
       end_step() } }
  :: d_step { BUG_DAMAGED_TAKES_ANY && own[me].data && !is_wrong[me] && !installing[me] ->
       is_wrong[me] = 1; printf("%d finds damage\n", me) }

  /* Lead, and send a snapshot. Its copy may be older than the database. */
  :: atomic { snapshots < SNAPSHOTS && own[me].data && !is_wrong[me] ->
       PICK(other, 0, N - 1); PICK(upto, MAX(own[me].first, 1), LENGTH(own[me].data));
       WHEN(BUG_SENDER_COVERS, pick_reports());
       d_step {
         look(me);
         make_offer(me, other, upto);
         WHEN(other != me && !arriving[other].data && upto >= LENGTH(own[other].data) && (offer.data != own[other].data || is_wrong[other]),
              arriving[other].data = offer.data; arriving[other].confirmed = offer.confirmed;
              arriving[other].decision = offer.decision; arriving[other].covered = offer.covered;
              snapshots++;
              printf("%d sends %o to %d\n", me, offer.data, other));
         end_step() } }

  /* Begin to install a snapshot, lose it, or complete the installation. */
  :: atomic { arriving[me].data && !installing[me] ->
       if
       :: pick_reports()
       :: unheard = (1 << N) - 1
       fi;
       d_step {
         look(me);
         may_replace(me, arriving[me]);
         WHEN(result, installing[me] = 1; printf("%d begins to install %o\n", me, arriving[me].data));
         end_step() } }
  :: d_step { arriving[me].data -> drop_snapshot(me); printf("%d drops its snapshot\n", me) }
  :: d_step { installing[me] ->
       own[me].data = arriving[me].data;
       own[me].first = LENGTH(own[me].data);
       own[me].adopted = 0;
       other = own[me].epoch - (NEWEST(me).kind == REOPEN); /* Tally::installed() */
       WHEN(other == arriving[me].decision && decided[other].entry < own[me].first,
            own[me].adopted = decided[other].entry);
       own[me].confirmed = 0;
       is_wrong[me] = 0;
       WHEN(own[me].abstains <= LENGTH(own[me].data) && !BUG_STILL_ABSTAINS, own[me].abstains = 0);
       printf("%d has installed %o\n", me, own[me].data);
       upto = arriving[me].confirmed;
       drop_snapshot(me);
       WHEN(upto && !OVERRULED_BY_DECISION(me), confirm(me, upto));
       end_step() }

  /* Send a report that stays the newest one for some members, or let it be overtaken. */
  :: d_step { DELAYS && !(delayed_set >> me & 1) && (DELAYS > 1 || !delayed_set) && (own[me].data || own[me].abstains) ->
       make_report(delayed[me], me);
       delayed_set = delayed_set | 1 << me;
       printf("%d sends a report that others keep\n", me) }
  :: d_step { delayed_set >> me & 1 ->
       delayed[me].data = 0; delayed[me].first = 0; delayed[me].adopted = 0; delayed[me].confirmed = 0;
       delayed[me].abstains = 0; delayed[me].epoch = 0; delayed[me].is_void = 0;
       delayed_set = delayed_set & ~(1 << me) }

  /* Restart. The data, the abstention and the log stay, but not what the member knew to be committed or confirmed. */
  :: atomic { restarts < RESTARTS && !installing[me] && (own[me].epoch || own[me].confirmed) ->
       PICK(other, 0, own[me].epoch); PICK(upto, 0, own[me].confirmed); d_step {
       WHEN(other < own[me].epoch || upto < own[me].confirmed || own[me].adopted,
            restarts++; own[me].epoch = other; own[me].confirmed = upto; own[me].adopted = 0;
            printf("%d restarts, and knows decision %d\n", me, other));
       end_step() } }

  :: d_step { !MAY_STALL && me == 0 && !snapshots && !delayed_set ->
       result = 1;
       EACH(peer) { result = result && own[peer].epoch == decisions }
       WHEN(result, for (anew : 0 .. 1) { check_progress() });
       anew = 0 }
  od
}
