/* The state of three addresses, and the properties. */

#define N 3
#define EACH(k) for (k : 0 .. N - 1)
#define ANY(test) (test(0) || test(1) || test(2))
#define ALL(test) (test(0) && test(1) && test(2))

/* A member id is one bit of a set. Each address has three ids, one for each directory that it may get. */
#define ID_OF(a, disk) (1 << ((a) + N * (disk)))
#define ID(a) ID_OF(a, dir[a].disk)
#define IDS_AT(a) (73 << (a)) /* binary 001 001 001 */
#define IDS 512
hidden byte size_of[IDS];

/* Cluster ids. Those of empty members are below UNFORMED, and 0 is none. */
#define UNFORMED 100 /* the backup's hash, and 0 as the second half */
#define OWN_CLUSTER(a) (UNFORMED + 1 + (a))

#define BACKUP 1 /* the command that stands for the data of the backup */

/* A log is represented by its end and by the effect of its entries. */
typedef Log {
  unsigned term : 4;
  unsigned length : 4;   /* the number of entries of that term */
  unsigned commands : 3; /* a set */
  bit later_run;         /* a session entry names a run that the old copy does not know */
  unsigned voters : 9;
  unsigned outgoing : 9; /* not empty in a joint configuration */
  unsigned learners : 9
}

typedef Directory {
  unsigned cluster : 7;
  unsigned term : 4;
  unsigned disk : 2;
  bit holds;     /* Core::holds_entries() */
  bit restored;  /* it began with the backup */
  bit later_run; /* it was started after it was copied */
  bit is_copy
}

/* What a restart forgets. */
typedef Memory {
  unsigned wanted : 7;    /* ClusterSearch::wanted_ */
  unsigned admission : 7; /* the cluster id in a JoinAnswer that is on its way */
  unsigned unasked : 3;   /* the addresses for which Consensus::may_speak() waits */
  bit up;
  bit joins;
  bit drew;     /* this run has drawn its cluster id */
  bit unsynced; /* the first entry is not durable yet */
  bit leads;
  bit settled; /* the leader has committed its configuration and an entry of its term */
  bit knows;   /* of a run that the old copy does not know */
  byte match[N]
}

/* The last answer to a RollCall. It stays until the next one arrives, so it can have any age. */
typedef Answer {
  unsigned cluster : 7;
  unsigned disk : 2;
  bit present;
  bit holds
}

#define COPY 3 /* the slot of the old copy */
#define LATE 4 /* the slot of an append whose sender has lost its disk */
Directory dir[N + 2];
Log logs[N + 2];
Memory mem[N];
Answer answers[N * N];
#define ANSWER(a, b) answers[(a) * N + (b)]

byte copied = N; /* the address whose directory was copied */
byte highest_id;
byte id_gap = 4;

/* Only the properties and the assumptions read these. */
byte original;     /* the cluster that has committed an entry */
byte acknowledged; /* a set of commands */
bit run_recorded;  /* the session entry of a later run is committed */
bit copy_refused;
bit was_replaced;

/* These have no meaning between steps. */
hidden byte k, newest;
hidden short ids;
hidden byte one_cluster, nothing_lost, not_locked_out, within_bounds, goal_not_reached;

/* The variable gives the property a name in the verifier's output. */
#define CHECK(property, condition) property = (condition); assert(property)

#define MAX(x, y) ((x) > (y) -> (x) : (y))
#define IS_RESTORED(a) (dir[a].restored && !dir[a].holds)
#define LEADS(a) mem[a].leads
#define HAS_ALL(a) ((acknowledged & ~logs[a].commands) == 0)
#define IN_ORIGINAL(a) (dir[a].holds && dir[a].cluster == original)
#define IS_SOUND(a) (mem[a].up && IN_ORIGINAL(a) && !dir[a].is_copy && \
                     logs[a].voters == (ID(0) | ID(1) | ID(2)) && !logs[a].outgoing && !logs[a].learners)
#define IS_SETTLED(a) mem[a].settled
#define IS_WHOLE (ALL(IS_SOUND) && ANY(IS_SETTLED))

inline copy_log(to, from) {
  logs[to].term = logs[from].term;
  logs[to].length = logs[from].length;
  logs[to].commands = logs[from].commands;
  logs[to].later_run = logs[from].later_run;
  logs[to].voters = logs[from].voters;
  logs[to].outgoing = logs[from].outgoing;
  logs[to].learners = logs[from].learners
}

inline copy_directory(target, source) {
  copy_log(target, source);
  dir[target].cluster = dir[source].cluster;
  dir[target].term = dir[source].term;
  dir[target].holds = dir[source].holds
}

inline erase_entries(a) {
  logs[a].term = 0; logs[a].length = 0; logs[a].later_run = 0;
  logs[a].voters = 0; logs[a].outgoing = 0; logs[a].learners = 0;
  logs[a].commands = (dir[a].restored -> BACKUP : 0);
  dir[a].holds = 0
}

inline erase(a) {
  dir[a].cluster = 0; dir[a].term = 0; dir[a].restored = 0; dir[a].later_run = 0; dir[a].is_copy = 0;
  erase_entries(a)
}

inline end_search(a) {
  EACH(k) { ANSWER(a, k).present = 0; ANSWER(a, k).holds = 0; ANSWER(a, k).cluster = 0; ANSWER(a, k).disk = 0 }
  mem[a].joins = 0; mem[a].wanted = 0; mem[a].admission = 0; mem[a].drew = 0
}
