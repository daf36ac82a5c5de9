/* Pops from a backlog (docs/internals/transactions.md). Group 0 has the urgent queue. Group 1 has the backlog, and is the home.

   Each of two nodes takes shared locks once, sends up to two pops, and ends the locks. A client pushes urgent jobs, and another transaction
   locks the backlog for a while. A group is a reliable log, so each of its operations is one atomic step. */
#include "mistakes.pml"

#define HOME 1
#define AT(n, g) ((n) * 2 + (g))
#define FAULTS 2  /* deaths of nodes, wrong suspicions and commits that do not reach the home, together */

mtype = { Lock, Pop, Commit, Finish };
mtype = { granted, refused, done, failed };
mtype = { starting, locking, holding, deciding, over };

/* The state of the groups. */
byte urgent;
byte epoch;            /* of the home. Every first lock names 0 */
bool held[4];          /* by node and group */
bool backlog_locked;
byte parked[2];        /* by node: its pops that wait for that lock */

/* The nodes. */
chan link[4] = [5] of { mtype };
mtype answer[4];
bool running[2];

/* Not part of the protocol. */
byte faults;
hidden byte urgent_job_passed_over, never_released;

inline reply(n_, g_, outcome) { answer[AT(n_, g_)] = (running[n_] -> outcome : 0) }

inline apply_pop(n_) {
  if
  :: held[AT(n_, HOME)] || MISTAKE("pops-without-locks") ->
     if
     :: backlog_locked -> parked[n_]++
     :: else -> REQUIRE(urgent == 0, urgent_job_passed_over)
     fi
  :: else
  fi
}

inline resume_pops(n_) {
  REQUIRE(parked[n_] == 0 || urgent == 0 || !(held[AT(n_, HOME)] || MISTAKE("checks-only-before-waiting")), urgent_job_passed_over);
  parked[n_] = 0
}

/* Delivers the messages of node n to group g in their order, after any delay. */
proctype delivery(byte n; byte g) {
  mtype operation;
end:
  do
  :: d_step {
       link[AT(n, g)] ? operation;
       if
       :: operation == Lock && g == HOME && epoch > 0 && !MISTAKE("no-epoch") -> reply(n, g, refused)
       :: operation == Pop -> apply_pop(n)
       :: operation == Commit || operation == Finish -> held[AT(n, g)] = false; reply(n, g, done)
       :: else ->
          held[AT(n, g)] = true;
          if
          :: g != HOME && urgent > 0 && !MISTAKE("ignores-urgent-job") -> reply(n, g, refused)
          :: else -> reply(n, g, granted)
          fi
       fi;
       operation = 0
     }
  od
}

#define ANSWER(g) answer[AT(n, g)]

inline retire() {
  running[n] = false;
  ANSWER(0) = 0; ANSWER(1) = 0;
  phase = over; pops = 0
}

proctype node(byte n) {
  mtype phase = starting;
  byte pops;
end:
  do
  :: d_step { phase == starting; running[n] = true; link[AT(n, 0)] ! Lock; link[AT(n, 1)] ! Lock; phase = locking }
  :: d_step { phase == locking && ANSWER(0) == granted && ANSWER(1) == granted; phase = holding }
  :: d_step {
       (phase == locking && (ANSWER(0) == refused || ANSWER(1) == refused)) || (phase == holding && MISTAKE("releases-without-decision"));
       link[AT(n, 0)] ! Finish; link[AT(n, 1)] ! Finish; retire()
     }
  :: d_step { phase == holding && pops < 2; pops++; link[AT(n, HOME)] ! Pop }
  :: d_step { phase == holding; link[AT(n, HOME)] ! Commit; phase = deciding }
  :: d_step { phase == holding && faults > 0; faults--; ANSWER(HOME) = failed; phase = deciding }
  :: d_step {
       phase == deciding && (ANSWER(HOME) == done || (ANSWER(HOME) == failed && MISTAKE("releases-after-failed-commit")));
       link[AT(n, 0)] ! Finish; retire()
     }
  :: d_step { phase == deciding && ANSWER(HOME) == failed; retire() }
  :: d_step { phase != starting && phase != over && faults > 0; faults--; retire() }
  od
}

#define IS_ORPHAN (!running[n] && len(link[AT(n, g)]) == 0)

/* The leader of group g, as it looks after the locks of node n. It has the home abort them first. */
proctype resolver(byte n; byte g) {
end:
  do
  :: d_step { held[AT(n, g)] && (IS_ORPHAN || faults > 0); faults = faults - !IS_ORPHAN };
     d_step {
       if
       :: g != HOME && MISTAKE("releases-by-timeout")
       :: else -> epoch = (held[AT(n, HOME)] -> epoch : 1); held[AT(n, HOME)] = false
       fi
     };
     held[AT(n, g)] = false
  od
}

active proctype producer() {
end:
  do
  :: d_step { !held[AT(0, 0)] && !held[AT(1, 0)]; urgent = 1 - urgent }
  od
}

active proctype other_transaction() {
  backlog_locked = true;
  d_step { backlog_locked = false; resume_pops(0); resume_pops(1) }
}

init {
  atomic {
    select(faults : 0 .. FAULTS);
    run node(0); run delivery(0, 0); run delivery(0, 1); run resolver(0, 0); run resolver(0, 1);
    run node(1); run delivery(1, 0); run delivery(1, 1); run resolver(1, 0); run resolver(1, 1)
  }
  /* The producer can always go on, unless a lock is left. */
  timeout;
  VIOLATED(never_released)
}
