/* Transactions across groups (docs/internals/transactions.md). The operations are those of state/sharding/operations.h.

   Group 0 has the keys X and Z, and group 1 has Y. Transaction t has its home in group t. Transaction 0 is a script that declares X and Y,
   declares or later finds Z, and increments all three. Transaction 1 either increments Y and Z, or only reads them. Each has two attempts:
   2t asks all groups at once and waits only for a lower rank, and 2t + 1 waits for them in ascending order. Either transaction may have the
   lower rank.

   A group is a reliable log, so each of its operations is one atomic step. */
#include "mistakes.pml"

#define X 1
#define Y 2
#define Z 4
#define KEYS_OF(g) ((g == 0) * (X | Z) | (g == 1) * Y)
#define HOME(a) (a / 2)
#define AT(a, g) ((a) * 2 + (g))
#define USES(t) ((t == 0) * X | Y | Z)
#define WRITES(t) ((t == 0 || !only_reads) * USES(t))
#define FAULTS 2  /* deaths of coordinators and wrong suspicions, together */

mtype = { Lock, LockAndWait, Extend, Commit, Finish, Forget };
mtype = { waiting, holding, committed };
mtype = { granted, refused, done };
mtype = { starting, queuing, locking, deciding, applying, over };

/* The state of the groups. */
byte value[3];
byte epoch[2];
mtype stage[8];    /* by attempt and group; 0: the group does not know the attempt */
byte held[8];      /* the keys that it has locked there */
byte wanted[8];    /* the keys that it waits for */
byte behind[8];    /* the attempts that waited there before it came, one bit each */

/* The coordinators. */
chan link[4] = [5] of { mtype, byte, byte };  /* by transaction and group: operation, attempt, keys */
mtype answer[4];
byte seen[6];         /* by transaction and key: what its locks have fetched */
byte named_epoch[4];  /* by attempt */
byte known_epoch[2];  /* by transaction */
bool running[4];

/* Not part of the protocol. */
byte decided[3];  /* each key's value after all the transactions that are committed */
bool only_reads;
byte declared_z;
bit lower;        /* the transaction whose first attempt has the lower rank */
byte faults;      /* how many may still come */
hidden byte k, w;
hidden byte stale_read, half_a_transaction, deadlock, never_released;

#define LOCKED(g) (held[AT(0, g)] | held[AT(1, g)] | held[AT(2, g)] | held[AT(3, g)])
#define AWAITED(g) (wanted[AT(0, g)] | wanted[AT(1, g)] | wanted[AT(2, g)] | wanted[AT(3, g)])
#define IS_RIVAL(other) ((held[AT(other, g)] | wanted[AT(other, g)]) & keys)
#define OUTRANKED (HOME(a) == lower && IS_RIVAL(2 - a))
#define BARRED (IS_RIVAL(1) || IS_RIVAL(3))
#define QUEUE(g) ((wanted[AT(0, g)] > 0) | (wanted[AT(1, g)] > 0) << 1 | (wanted[AT(2, g)] > 0) << 2 | (wanted[AT(3, g)] > 0) << 3)
#define AHEAD(other, g) ((behind[AT(w, g)] >> other & 1) * wanted[AT(other, g)])
#define EACH_KEY(keys, statement) k = 0; do :: k == 3 -> break :: else -> if :: (keys) & (1 << k) -> statement :: else fi; k++ od; skip

inline reply(a_, g_, outcome) {
  if
  :: running[a_] -> answer[AT(HOME(a_), g_)] = outcome
  :: else
  fi
}

inline grant(a_, g_, keys_) {
  stage[AT(a_, g_)] = holding;
  held[AT(a_, g_)] = held[AT(a_, g_)] | keys_;
  EACH_KEY(running[a_] * keys_, seen[HOME(a_) * 3 + k] = value[k]);
  reply(a_, g_, granted)
}

inline serve_waiter(g_) {
  if
  :: stage[AT(w, g_)] == waiting && !(wanted[AT(w, g_)] & LOCKED(g_)) &&
     !(wanted[AT(w, g_)] & (AHEAD(0, g_) | AHEAD(1, g_) | AHEAD(2, g_) | AHEAD(3, g_))) ->
     grant(w, g_, wanted[AT(w, g_)]);
     wanted[AT(w, g_)] = 0
  :: else
  fi
}

/* Executes the steps, releases the locks, and serves the queue. */
inline release(a_, g_, steps, next_stage) {
  EACH_KEY(steps & KEYS_OF(g_), value[k]++);
  stage[AT(a_, g_)] = next_stage;
  held[AT(a_, g_)] = 0;
  wanted[AT(a_, g_)] = 0;
  for (w : 0 .. 3) { serve_waiter(g_) }
  for (w : 0 .. 3) { behind[AT(w, g_)] = (wanted[AT(w, g_)] -> behind[AT(w, g_)] & QUEUE(g_) : 0) }
  skip
}

inline apply_lock() {
  if
  :: operation == Extend && stage[AT(a, g)] != holding && !MISTAKE("extension-begins-anew") -> reply(a, g, refused)
  :: else ->
     if
     :: operation != Extend && g == HOME(a) && named_epoch[a] < epoch[g] && !MISTAKE("no-epoch") ->
        known_epoch[g] = (running[a] -> epoch[g] : known_epoch[g]);
        reply(a, g, refused)
     :: else ->
        if
        :: !(keys & (LOCKED(g) | AWAITED(g))) -> grant(a, g, keys)
        :: keys & (LOCKED(g) | AWAITED(g)) && operation == Extend -> reply(a, g, refused)
        :: operation == Lock && OUTRANKED && !MISTAKE("waits-for-any-rank") -> reply(a, g, refused)
        :: operation == Lock && BARRED && !MISTAKE("waits-for-one-without-rank") -> reply(a, g, refused)
        :: else ->
           behind[AT(a, g)] = QUEUE(g);
           stage[AT(a, g)] = waiting;
           wanted[AT(a, g)] = keys
        fi
     fi
  fi
}

inline apply_commit() {
  if
  :: stage[AT(a, g)] == holding || MISTAKE("commit-without-locks") ->
     /* The transaction takes effect here, between its request and its reply. What it has read must still be true. */
     EACH_KEY(running[a] * USES(g), REQUIRE(seen[g * 3 + k] == decided[k], stale_read));
     EACH_KEY(keys, decided[k]++);
     release(a, g, keys, committed);
     reply(a, g, done)
  :: else -> reply(a, g, refused)
  fi
}

inline apply_finish(a_, g_, steps) {
  if
  :: stage[AT(a_, g_)] == holding || stage[AT(a_, g_)] == waiting ->
     if
     :: stage[AT(a_, g_)] == waiting -> reply(a_, g_, refused)
     :: else
     fi;
     release(a_, g_, steps, 0)
  :: else
  fi
}

inline apply_forget(a_) {
  stage[AT(a_, HOME(a_))] = (stage[AT(a_, HOME(a_))] == committed -> 0 : stage[AT(a_, HOME(a_))])
}

/* Delivers the messages of transaction t to group g in their order, after any delay. */
proctype delivery(byte t; byte g) {
  mtype operation;
  byte a, keys;
end:
  do
  :: d_step {
       link[AT(t, g)] ? operation, a, keys;
       if
       :: operation == Commit -> apply_commit()
       :: operation == Finish -> apply_finish(a, g, keys); reply(a, g, done)
       :: operation == Forget -> apply_forget(a)
       :: else -> apply_lock()
       fi;
       operation = 0; a = 0; keys = 0
     }
  od
}

inline ask(g_, operation_, keys_) {
  answer[AT(t, g_)] = 0;
  link[AT(t, g_)] ! operation_, a, (keys_)
}

inline end_attempt() {
  running[a] = false;
  answer[AT(t, 0)] = 0; answer[AT(t, 1)] = 0;
  seen[t * 3] = 0; seen[t * 3 + 1] = 0; seen[t * 3 + 2] = 0
}

inline retire() {
  end_attempt();
  phase = over; a = 0; keys = 0; first = 0; known_epoch[t] = 0
}

inline lose_messages(g_) {
  do
  :: link[AT(t, g_)] ? _, _, _
  :: empty(link[AT(t, g_)]) -> break
  od;
  skip
}

#define MAY_DIE (phase != over && phase != starting && faults > 0)
#define ANSWER(g) answer[AT(t, g)]
#define BOTH_GRANTED (ANSWER(0) == granted && ANSWER(1) == granted)

/* Each option is one reaction to the answers that have arrived. The coordinator may die between any two. One that gives up on a group that
   does not answer looks the same to the others. */
proctype coordinator(byte t) {
  mtype phase = starting;
  byte a = 2 * t;
  byte keys = (t == 0 -> X | Y | declared_z : Y | Z);
  byte first;
end:
  do
  :: d_step {
       phase == starting;
       running[a] = true;
       named_epoch[a] = known_epoch[t];
       if
       :: a % 2 == 0 -> ask(0, Lock, keys & KEYS_OF(0)); ask(1, Lock, keys & KEYS_OF(1)); phase = locking
       :: else ->
          first = (MISTAKE("waits-out-of-order") -> t : 0);
          ask(first, LockAndWait, keys & KEYS_OF(first));
          phase = queuing
       fi
     }
  :: d_step {
       phase == queuing && ANSWER(first) == granted;
       ask(1 - first, LockAndWait, keys & KEYS_OF(1 - first));
       phase = locking
     }
  :: d_step {
       phase == locking && BOTH_GRANTED;
       if
       :: !(keys & Z) -> keys = keys | Z; ask(0, Extend, Z)
       :: else ->
          if
          :: !WRITES(t) && MISTAKE("reads-without-decision") ->
             REQUIRE(seen[4] == seen[5], half_a_transaction);
             ask(0, Finish, 0); ask(1, Finish, 0); retire()
          :: else -> ask(t, Commit, WRITES(t)); phase = deciding
          fi
       fi
     }
  :: d_step {
       phase == deciding && ANSWER(t) == done;
       ask(1 - t, Finish, WRITES(t));
       phase = applying
     }
  :: d_step {
       phase == applying && (ANSWER(1 - t) == done || MISTAKE("forgets-early"));
       ask(t, Forget, 0); retire()
     }
  :: d_step {
       ANSWER(0) == refused || ANSWER(1) == refused || (phase == deciding && MISTAKE("releases-when-in-doubt"));
       ask(0, Finish, 0); ask(1, Finish, 0); end_attempt();
       if
       :: a % 2 == 0 -> a++; phase = starting
       :: else -> retire()
       fi
     }
  :: d_step { MAY_DIE; faults--; retire() }
  :: d_step { MAY_DIE; faults--; retire(); lose_messages(0); lose_messages(1) }
  od
}

#define IS_ORPHAN(a) (!running[a] && len(link[AT(t, g)]) == 0)
#define IS_SUSPECT(a) (stage[AT(a, g)] && (IS_ORPHAN(a) || faults > 0))

/* The leader of group g, as it looks after the attempts of transaction t. Its messages take any time too. */
proctype resolver(byte t; byte g) {
  byte a;
  bool is_committed;
end:
  do
  :: atomic {
       if
       :: IS_SUSPECT(2 * t) -> a = 2 * t
       :: IS_SUSPECT(2 * t + 1) -> a = 2 * t + 1
       fi;
       faults = faults - !IS_ORPHAN(a)
     };
accept:  /* no run passes here forever: the resolvers come to an end */
     atomic {  /* Abort, at the home */
       if
       :: g != t && MISTAKE("releases-by-timeout")
       :: else ->
          is_committed = stage[AT(a, t)] == committed;
          if
          :: !stage[AT(a, t)] && epoch[t] <= named_epoch[a] -> epoch[t] = named_epoch[a] + 1
          :: else -> apply_finish(a, t, 0)
          fi
       fi
     }
     if
     :: d_step { g == t && (!is_committed || MISTAKE("keeps-decisions")); a = 0; is_committed = false }
     :: d_step { g != t; apply_finish(a, g, is_committed * WRITES(t)); a = 0; is_committed = false }
     :: d_step { g == t && is_committed; apply_finish(a, 1 - t, WRITES(t)) }
        d_step { apply_forget(a); a = 0; is_committed = false }
     fi
  od
}

/* A read within one group, at any moment. It waits while its key is locked. Otherwise it must see every committed transaction, so it can
   neither see half of one nor miss one that was acknowledged. */
#define IS_STALE(key, g) (!(LOCKED(g) & (1 << key)) && value[key] != decided[key])
active proctype reader() {
end:
  atomic { IS_STALE(0, 0) || IS_STALE(1, 1) || IS_STALE(2, 0) -> VIOLATED(stale_read) }
}

init {
  atomic {
    if
    :: only_reads = true
    :: only_reads = false
    fi;
    if
    :: declared_z = 0
    :: declared_z = Z
    fi;
    if
    :: lower = 0
    :: lower = 1
    fi;
    select(faults : 0 .. FAULTS);
    run coordinator(0); run delivery(0, 0); run delivery(0, 1); run resolver(0, 0); run resolver(0, 1);
    run coordinator(1); run delivery(1, 0); run delivery(1, 1); run resolver(1, 0); run resolver(1, 1)
  }
  /* When nothing more can happen, no attempt waits, and no lock or decision is left. */
  timeout;
  d_step {
    REQUIRE(!(running[0] || running[1] || running[2] || running[3]), deadlock);
    for (k : 0 .. 7) { REQUIRE(stage[k] == 0, never_released) }
    for (k : 0 .. 2) { REQUIRE(value[k] == decided[k], half_a_transaction) }
    skip
  }
}
