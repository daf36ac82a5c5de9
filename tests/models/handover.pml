/* The handover of a slot with two keys, from the source to the target (docs/decisions/0063-sharding.md).

   Two movers run: the source's leader, and the one that replaces it at any moment. The first does not notice, so all that it sends may arrive
   late, and its replica may lag. A client writes, deletes and reads. Its map may be of any age, so it asks either group at any time.

   One write is under ONCE, and is repeated at any time. Its record is not hidden like the keys: each round merges it into the target's own
   table, whether the move succeeds or not. It may also have been executed before the upgrade. Then its record is in the control
   group, from which each group inherits it at any time.

   commit.pml has checked the transaction. Here it is one decision, which each group then applies in a step of its own. */
#include "mistakes.pml"

#define SOURCE 0
#define TARGET 1
#define WRITES 2

mtype = { committed, aborted };

/* The state of the groups. */
bool owns[2];
byte data[4];      /* by group and key; 0: the key is absent */
byte revision[2];
bool record[2];    /* of the write under ONCE */
bool keeps_names[2];
byte holder[2];    /* the mover whose transaction has locked the slot; 0: none */
byte import;       /* at the target: the current one, which is also the number of its mover */
byte arrived[2];   /* at the target: the hidden keyspace */
mtype fate[3];     /* by mover */
byte carried[3];   /* by mover: the revision in its decision */

/* What the first leader's replica has applied, once it is deposed. */
bool deposed;
byte lagging[2];
byte lagging_holder;
bool lagging_record;

/* Not part of the protocol. */
byte acknowledged[2];
byte last_token;
byte writes;
bool executed;
hidden byte two_owners, lost_write, revision_goes_back, half_imported_key, slot_without_owner, executed_twice;

#define SERVES(g) (owns[g] && !holder[g])
#define LAGS (me == 1 && deposed)
#define LOCAL(key) (LAGS -> lagging[key] : data[key])

inline catch_up() {
  lagging[0] = data[0]; lagging[1] = data[1]; lagging_holder = holder[SOURCE]; lagging_record = record[SOURCE]
}

inline write(g, key, new_value) {
  writes++;
  data[g * 2 + key] = new_value;
  acknowledged[key] = new_value;
  revision[g]++;
  REQUIRE(revision[g] > last_token, revision_goes_back);
  last_token = revision[g]
}

#define MAY_WRITE(g) (SERVES(g) && writes < WRITES)
#define TAKES_NUMBER(g) (!record[g] && (keeps_names[g] || MISTAKE("serves-before-inheriting")))

proctype writer(byte g) {
end:
  do
  :: d_step { MAY_WRITE(g) && TAKES_NUMBER(g); REQUIRE(!executed, executed_twice); executed = true; record[g] = true; write(g, 0, writes + 1) }
  :: d_step { MAY_WRITE(g); write(g, 1, writes + 1) }
  :: d_step { MAY_WRITE(g); write(g, 1, 0) }
  :: d_step { !keeps_names[g]; record[g] = true; keeps_names[g] = true }  /* MergeNames, from the control group */
  od
}

/* What a client could see at any moment. SCAN and DBSIZE ask every group, whatever it owns. */
#define IS_STALE(g) (SERVES(g) && (data[g * 2] != acknowledged[0] || data[g * 2 + 1] != acknowledged[1]))
active proctype reader() {
end:
  if
  :: atomic { SERVES(SOURCE) && SERVES(TARGET) -> VIOLATED(two_owners) }
  :: atomic { IS_STALE(SOURCE) || IS_STALE(TARGET) -> VIOLATED(lost_write) }
  :: atomic { !owns[TARGET] && (data[2] || data[3]) -> VIOLATED(half_imported_key) }
  fi
}

/* ImportRecords, as the target applies it. The mover does not wait for the answer. */
inline import_record(key) {
  if
  :: import == me || (import && MISTAKE("accepts-late-chunks")) ->
     arrived[key] = copy[key];
     if
     :: MISTAKE("imports-in-the-open") -> data[2 + key] = copy[key]
     :: else
     fi
  :: else
  fi
}

/* Freezes a new copy, and sends the keys in which it differs from the last. */
inline send_differences(is_last) {
  d_step {
    differs[0] = copy[0] != LOCAL(0); differs[1] = copy[1] != LOCAL(1);
    copy[0] = LOCAL(0); copy[1] = LOCAL(1);
    has_record = !(is_last && MISTAKE("last-round-without-records")) && (LAGS -> lagging_record : record[SOURCE]) && !record[TARGET]
  }
  d_step {
    if :: differs[0] -> import_record(0) :: else fi;
    if  /* MergeNames */
    :: has_record -> record[TARGET] = true; keeps_names[TARGET] = true
    :: !has_record && MISTAKE("replaces-the-table") -> record[TARGET] = false
    :: else
    fi;
    differs[0] = false; has_record = false
  }
  d_step { if :: differs[1] -> import_record(1) :: else fi; differs[1] = false }
}

/* Between the lock at the target and the step that adopts them, the records must stay. */
#define IS_PINNED (holder[TARGET] && !MISTAKE("replaces-a-locked-import"))

/* A mover that dies is one that takes no further step. */
proctype mover(byte me) {
  byte copy[2];
  bool differs[2], has_record;
  d_step {  /* BeginImport */
    if
    :: me > import && !owns[TARGET] && !IS_PINNED -> import = me; arrived[0] = 0; arrived[1] = 0
    :: else
    fi
  }
  send_differences(false);  /* the copy */
  send_differences(false);
  if
  :: d_step {  /* Lock, at the source */
       SERVES(SOURCE);
       holder[SOURCE] = (MISTAKE("no-final-lock") -> 0 : me);
       carried[me] = revision[SOURCE]
     }
  :: atomic { !SERVES(SOURCE) -> goto give_up }
  fi;
  if  /* the rest comes from a replica that has applied the lock */
  :: !LAGS || lagging_holder == me || MISTAKE("rest-from-a-lagging-replica")
  :: goto give_up
  fi;
  send_differences(true);
  if
  :: d_step { import == me && !holder[TARGET] && !owns[TARGET]; holder[TARGET] = me }  /* Lock, at the target */
  :: goto give_up
  fi;
  if
  :: arrived[0] == copy[0] && arrived[1] == copy[1]  /* the digests */
  :: goto give_up
  fi;
  if
  :: atomic { !fate[me] -> fate[me] = committed; goto over }
  :: skip
  fi;
give_up:
  atomic {  /* CancelImport */
    if
    :: import == me && !IS_PINNED -> import = 0; arrived[0] = 0; arrived[1] = 0
    :: else
    fi
  }
over:
  atomic { copy[0] = 0; copy[1] = 0 }
}

/* The coordinator or a resolver: aborts at any time before the decision, and has each group apply the outcome. */
proctype finisher(byte me) {
end:
  do
  :: d_step { !fate[me] && (holder[SOURCE] == me || holder[TARGET] == me); fate[me] = aborted }
  :: d_step { fate[me] == aborted && holder[SOURCE] == me; holder[SOURCE] = 0 }
  :: d_step { fate[me] == aborted && holder[TARGET] == me; holder[TARGET] = 0 }
  :: d_step {  /* GiveUpStep */
       fate[me] == committed && owns[SOURCE];
       owns[SOURCE] = false; data[0] = 0; data[1] = 0; holder[SOURCE] = 0
     }
  :: d_step {  /* AdoptStep */
       fate[me] == committed && holder[TARGET] == me;
       owns[TARGET] = true; data[2] = arrived[0]; data[3] = arrived[1];
       import = 0; arrived[0] = 0; arrived[1] = 0; holder[TARGET] = 0;
       if
       :: carried[me] > revision[TARGET] && !MISTAKE("revision-not-raised") -> revision[TARGET] = carried[me]
       :: else
       fi
     }
  od
}

proctype old_replica() {
end:
  do
  :: d_step { lagging[0] != data[0] || lagging[1] != data[1] || lagging_holder != holder[SOURCE] || lagging_record != record[SOURCE]; catch_up() }
  od
}

init {
  atomic {
    owns[SOURCE] = true;
    data[0] = 1; data[1] = 1; acknowledged[0] = 1; acknowledged[1] = 1;
    if
    :: keeps_names[SOURCE] = true; keeps_names[TARGET] = true
    :: executed = true; writes = 1  /* before the upgrade */
    fi;
    run writer(SOURCE); run writer(TARGET); run finisher(1); run finisher(2); run mover(1)
  }
  atomic { deposed = true; catch_up(); run old_replica(); run mover(2) }
  timeout;
  REQUIRE(SERVES(SOURCE) != SERVES(TARGET), slot_without_owner)
}
