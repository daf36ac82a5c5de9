/* Transactions that take one commit (docs/internals/transactions.md). The operations are those of state/sharding/parallel_commit.h.

   Each of two groups has one key, and two transactions increment both. Transaction 0 has the lower rank, so transaction 1 may wait for it.
   Faults strike one of them: its coordinator dies or loses patience, or a resolver suspects it wrongly.

   A group is a reliable log, so each of its operations is one atomic step. */
#include "mistakes.pml"

#define AT(t, g) ((t) * 2 + (g))
#define FAULTS 3

mtype = { Stage, Withdraw, Commit, Abort, Forget };  /* the last three are parts of Settle */
mtype = { waiting, staged, counted, applied };
mtype = { yes, no };
mtype = { starting, voting, withdrawing, settling, over };

/* The state of the groups. */
byte value[2];
bool barred[2];   /* the epoch has risen above the one that the coordinators name */
mtype record[4];  /* by transaction and group; 0: the group does not know the transaction */

/* The coordinators. */
chan link[4] = [5] of { mtype };
mtype vote[4];
mtype answer[4];  /* to Withdraw or Commit */
mtype phase[2] = starting;

/* Not part of the protocol. */
mtype told[2];  /* what each client has heard */
byte place[4];  /* by transaction and group: the value that it has left; 0: it was not applied */
byte faults, victim;
hidden byte k;
hidden byte stale_read, half_a_transaction, failed_but_applied, deadlock, never_released;

#define HOLDS(t, g) (record[AT(t, g)] == staged || record[AT(t, g)] == counted)
#define LISTENS(t) (phase[t] == voting || phase[t] == withdrawing)

inline cast(t_, g_, vote_) { vote[AT(t_, g_)] = (LISTENS(t_) -> vote_ : 0) }

inline increment(t_, g_) { value[g_]++; place[AT(t_, g_)] = value[g_] }

/* Releases the lock, and serves the queue. */
inline release(t_, g_, next) {
  if
  :: record[AT(t_, g_)] == waiting -> cast(t_, g_, no)
  :: else
  fi;
  record[AT(t_, g_)] = next;
  if
  :: record[AT(1 - t_, g_)] == waiting -> cast(1 - t_, g_, yes); record[AT(1 - t_, g_)] = staged
  :: else
  fi
}

inline apply_stage() {
  if
  :: barred[g] && !MISTAKE("no-epoch") -> cast(t, g, no)
  :: else ->
     if
     :: !HOLDS(1 - t, g) -> record[AT(t, g)] = staged; cast(t, g, yes)
     :: HOLDS(1 - t, g) && (t == 1 || MISTAKE("waits-for-any-rank")) -> record[AT(t, g)] = waiting
     :: else -> cast(t, g, no)
     fi
  fi
}

inline apply_withdraw() {
  if
  :: record[AT(t, g)] == waiting || record[AT(t, g)] == staged || (record[AT(t, g)] == counted && MISTAKE("withdraws-counted-vote")) ||
     (!record[AT(t, g)] && MISTAKE("absent-means-withdrawn")) ->
     release(t, g, 0);
     answer[AT(t, g)] = (LISTENS(t) -> yes : 0)
  :: else -> answer[AT(t, g)] = (LISTENS(t) -> no : 0)
  fi
}

inline apply_verdict(g_, commits) {
  if
  :: commits && HOLDS(t, g_) ->
     increment(t, g_);
     release(t, g_, applied);
     if
     :: MISTAKE("applies-and-forgets") -> record[AT(t, g_)] = 0
     :: else
     fi
  :: !commits && record[AT(t, g_)] && record[AT(t, g_)] != applied -> release(t, g_, 0)
  :: else
  fi
}

inline apply_forget(g_) { record[AT(t, g_)] = (record[AT(t, g_)] == applied -> 0 : record[AT(t, g_)]) }

/* The first group that has applied the transaction, or has not voted for it, settles the matter. */
inline apply_poll(g_) {
  if
  :: HOLDS(t, g_) -> record[AT(t, g_)] = counted
  :: record[AT(t, g_)] == applied -> verdict = (verdict -> verdict : yes)
  :: record[AT(t, g_)] == waiting ->
     verdict = (verdict -> verdict : no);
     if
     :: MISTAKE("poll-leaves-waiter")
     :: else -> release(t, g_, 0)
     fi
  :: else -> verdict = (verdict -> verdict : no); barred[g_] = true
  fi
}

/* Delivers the messages of transaction t to group g in their order, after any delay. */
proctype delivery(byte t; byte g) {
  mtype operation;
end:
  do
  :: d_step {
       link[AT(t, g)] ? operation;
       if
       :: operation == Stage -> apply_stage()
       :: operation == Withdraw -> apply_withdraw()
       :: operation == Commit -> apply_verdict(g, true); answer[AT(t, g)] = (phase[t] == settling -> yes : 0)
       :: operation == Abort -> apply_verdict(g, false)
       :: operation == Forget -> apply_forget(g)
       fi;
       operation = 0
     }
  od
}

inline tell_both(operation_) { link[AT(t, 0)] ! operation_; link[AT(t, 1)] ! operation_ }

inline enter(phase_) {
  phase[t] = phase_;
  vote[AT(t, 0)] = 0; vote[AT(t, 1)] = 0; answer[AT(t, 0)] = 0; answer[AT(t, 1)] = 0
}

inline lose_messages(g_) {
  do
  :: link[AT(t, g_)] ? _
  :: empty(link[AT(t, g_)]) -> break
  od;
  skip
}

#define MAY_FAIL (t == victim && faults > 0)
#define MAY_DIE (MAY_FAIL && phase[t] != starting && phase[t] != over)
#define BOTH(array, what) (array[AT(t, 0)] == what && array[AT(t, 1)] == what)
#define EITHER(array, what) (array[AT(t, 0)] == what || array[AT(t, 1)] == what)

/* Each option is one reaction to the answers that have arrived. */
proctype coordinator(byte t) {
end:
  do
  :: d_step { phase[t] == starting; phase[t] = voting; tell_both(Stage) }
  :: d_step {
       LISTENS(t) && BOTH(vote, yes) && (phase[t] == voting || BOTH(answer, no) || MISTAKE("commits-while-withdrawing"));
       told[t] = yes; tell_both(Commit); enter(settling)
     }
  :: d_step {
       LISTENS(t) && (EITHER(vote, no) || EITHER(answer, yes) || (phase[t] == withdrawing && MISTAKE("aborts-when-in-doubt")));
       told[t] = no; tell_both(Abort); enter(over)
     }
  :: d_step {
       phase[t] == settling && (BOTH(answer, yes) || MISTAKE("forgets-early"));
       tell_both(Forget); enter(over)
     }
  :: d_step { MAY_FAIL && phase[t] == voting; faults--; phase[t] = withdrawing; tell_both(Withdraw) }
  :: d_step { MAY_DIE; faults--; enter(over) }
  :: d_step { MAY_DIE; faults--; enter(over); lose_messages(0); lose_messages(1) }
  od
}

#define IS_ORPHAN (phase[t] == over && len(link[AT(t, g)]) == 0)

/* The leader of group g, as it looks after transaction t. Its messages take any time too. */
proctype resolver(byte t; byte g) {
  mtype verdict;
end:
  do
  :: atomic {
       record[AT(t, g)] && (IS_ORPHAN || MAY_FAIL);
       faults = faults - !IS_ORPHAN;
       verdict = (record[AT(t, g)] == applied -> yes : 0)
     };
accept:  /* no run passes here forever: the resolvers come to an end */
     if
     :: verdict
     :: d_step { !verdict; apply_poll(0) } d_step { apply_poll(1) }
     :: d_step { !verdict; apply_poll(1) } d_step { apply_poll(0) }
     fi;
     d_step { verdict = (verdict -> verdict : yes); apply_verdict(g, (verdict == yes)) }
     d_step { apply_verdict(1 - g, (verdict == yes)) }
     if
     :: d_step { verdict == yes; apply_forget(g) } d_step { apply_forget(1 - g); verdict = 0 }
     :: d_step { verdict == no; verdict = 0 }
     fi
  od
}

/* A read waits while its key is locked. Otherwise it must see every transaction that was acknowledged, or that another read may have seen. */
#define IS_MISSING(t, g) (!HOLDS(t, g) && !place[AT(t, g)] && (told[t] == yes || place[AT(t, 1 - g)]))
#define IS_DENIED(t) (told[t] == no && (place[AT(t, 0)] || place[AT(t, 1)]))
active proctype reader() {
end:
  if
  :: atomic { IS_MISSING(0, 0) || IS_MISSING(0, 1) || IS_MISSING(1, 0) || IS_MISSING(1, 1) -> VIOLATED(stale_read) }
  :: atomic { IS_DENIED(0) || IS_DENIED(1) -> VIOLATED(failed_but_applied) }
  fi
}

init {
  atomic {
    select(victim : 0 .. 1);
    select(faults : 0 .. FAULTS);
    run coordinator(0); run delivery(0, 0); run delivery(0, 1); run resolver(0, 0); run resolver(0, 1);
    run coordinator(1); run delivery(1, 0); run delivery(1, 1); run resolver(1, 0); run resolver(1, 1)
  }
  /* When nothing more can happen, no record is left, and both groups have applied the same transactions in the same order. */
  timeout;
  d_step {
    REQUIRE(phase[0] == over && phase[1] == over, deadlock);
    for (k : 0 .. 3) { REQUIRE(!record[k], never_released) }
    REQUIRE(place[0] == place[1] && place[2] == place[3], half_a_transaction);
    skip
  }
}
