/* The steps of a prefix rule, beside handovers of slots (docs/decisions/0090-prefix-rules.md).

   One key has slot 1 under even versions of the rules, and slot 0 under odd ones. Three groups share these two slots, so one has none. Two
   movers each take a step of the rule, and a third hands a slot over. Each plans at any moment, so its plan may be out of date when it locks. A
   client with any map and any rules writes the key, and another scans the slots.

   handover.pml has checked the copying, and commit.pml the transaction. Here the key is copied under the lock, and each group applies the
   decision in a step of its own. */
#include "mistakes.pml"

#define GROUPS 3
#define CONTROL 3
#define AT(g, slot) (2 * (g) + (slot))
#define SLOT_UNDER(v) (1 - (v) % 2)

/* The state of the groups. */
byte version[4];
bool named[4];  /* a transaction holds the names of handovers */
bool owns[6];   /* these three: by group and slot */
bool locked[6];
byte data[6];   /* 0: the key is not there */
byte map[2];    /* in the control group: the owner of each slot */

/* Not part of the protocol. */
byte acknowledged = 1;
hidden byte lost_write, missed_by_scan, rules_differ;

#define SERVES(g, slot) (owns[AT(g, slot)] && !locked[AT(g, slot)])
#define WITH_SLOTS ((1 << map[0]) | (1 << map[1]))
#define TAKES_PART(g) (groups & (1 << (g)))

inline lock(g) {
  if
  :: !TAKES_PART(g)
  :: d_step {
       TAKES_PART(g) && !named[g] && !(g == from && locked[AT(g, old)]) && !(g == to && locked[AT(g, new)]) ->
       named[g] = true;
       if :: g == from && locks_source -> locked[AT(g, old)] = true :: else fi;
       if :: g == to -> locked[AT(g, new)] = true :: else fi
     }
  fi
}

inline finish(g) {
  d_step {
    TAKES_PART(g) ->
    if
    :: commits ->
       if :: g == from -> data[AT(g, old)] = 0; owns[AT(g, old)] = rehashes :: else fi;
       if :: g == to -> data[AT(g, new)] = value; owns[AT(g, new)] = true :: else fi;
       if
       :: rehashes -> version[g] = planned + 1
       :: !rehashes && g == to && version[g] < planned -> if :: MISTAKE("rules-stay-behind") :: else -> version[g] = planned fi
       :: else
       fi
    :: else
    fi;
    named[g] = false;
    if :: g == from && locks_source -> locked[AT(g, old)] = false :: else fi;
    if :: g == to -> locked[AT(g, new)] = false :: else fi;
    groups = groups & ~(1 << g)
  }
}

proctype mover(bool rehashes) {
  byte from, to, old, new, planned, groups, value;
  bool commits, locks_source = true;
  atomic {
    if
    :: rehashes ->
       planned = version[CONTROL]; old = SLOT_UNDER(planned); new = 1 - old; from = map[old]; to = map[new]; groups = WITH_SLOTS;
       if :: MISTAKE("source-not-locked") -> locks_source = false :: else fi
    :: else ->
       if :: old = 0 :: old = 1 fi;
       new = old; from = map[old]; planned = version[from];
       if :: to = (from + 1) % GROUPS :: to = (from + 2) % GROUPS fi;
       groups = (1 << from) | (1 << to)
    fi
  }
  d_step { !named[CONTROL] -> named[CONTROL] = true }
  lock(0); lock(1); lock(2);
  d_step {
    value = data[AT(from, old)];
    commits = owns[AT(from, old)] && (!rehashes || owns[AT(to, new)]);
    if
    :: rehashes -> if :: MISTAKE("step-from-old-rules") :: else -> commits = commits && version[from] == planned && version[to] == planned fi
    :: else -> if :: MISTAKE("handover-from-old-rules") :: else -> commits = commits && version[from] == planned fi
    fi
  }
  atomic {  /* the decision; a resolver may abort it */
    if :: commits = false :: skip fi;
    if :: commits && rehashes -> version[CONTROL] = planned + 1 :: commits && !rehashes -> map[old] = to :: else fi;
    named[CONTROL] = false
  }
  do
  :: finish(0)
  :: finish(1)
  :: finish(2)
  :: d_step { groups == 0 -> from = 0; to = 0; old = 0; new = 0; planned = 0; value = 0; commits = false }; skip; break
  od
}

inline write(g) {
  d_step {
    SERVES(g, SLOT_UNDER(version[g])) ->
    REQUIRE(data[AT(g, SLOT_UNDER(version[g]))] == acknowledged, lost_write);
    acknowledged = 3 - acknowledged;
    data[AT(g, SLOT_UNDER(version[g]))] = acknowledged
  }
}

proctype writer() {
end:
  do :: write(0) :: write(1) :: write(2) od
}

/* A scan ignores locks. */
inline scan(g) {
  d_step {
    cursor < 2 && owns[AT(g, cursor)] ->
    if :: MISTAKE("scan-without-stamp") -> stamp = version[g] :: else fi;
    if
    :: stamp != version[g] -> stamp = version[g]; cursor = 0
    :: else -> found = found || data[AT(g, cursor)]; cursor++; REQUIRE(cursor < 2 || found, missed_by_scan)
    fi
  }
}

proctype scanner() {
  byte cursor, stamp;
  bool found;
end:
  do :: scan(0) :: scan(1) :: scan(2) od
}

init {
  atomic {
    owns[AT(0, 0)] = true; owns[AT(1, 1)] = true; map[1] = 1; data[AT(1, 1)] = acknowledged;
    run writer(); run scanner(); run mover(true); run mover(true); run mover(false)
  }
  _nr_pr == 3 -> REQUIRE(version[map[0]] == version[CONTROL] && version[map[1]] == version[CONTROL], rules_differ)
}
