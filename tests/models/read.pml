/* A read across groups that takes no locks (coterie/server/shard/router/read_validation.h).

   Each group has one key of the reader. Writers set, delete and expire it, write other keys, and run a transaction on the first two groups.
   That is acknowledged at its decision, and each group applies it later, with the revision that it had when it locked the key. The reader
   begins with marks of any earlier moment. It must return values that were all current at one moment between its request and its reply. */
#include "mistakes.pml"

#define GROUPS 3
#define WRITES 3
#define NONE 7

/* A value is 0 if the key is absent. Three values take one byte. */
byte value[GROUPS], changed_at[GROUPS], created_at[GROUPS], revision[GROUPS], locked_at[GROUPS];
bool locked[GROUPS];
byte current[GROUPS];  /* what a single server would hold */
#define ALL(of) (of[0] * 16 + of[1] * 4 + of[2])

bool reading, decided, no_such_moment;
byte moments[8];  /* a bit for each ALL(current) since the request */
byte writes;

byte mark[GROUPS] = NONE, got[GROUPS];
bool own_mark[GROUPS], asked[GROUPS], refused[GROUPS];

inline note_moment() {
  if :: reading -> moments[ALL(current) / 8] = moments[ALL(current) / 8] | 1 << ALL(current) % 8 :: else fi
}

inline store(g, new, at) {
  created_at[g] = (value[g] == 0 -> at : created_at[g]);
  value[g] = new;
  changed_at[g] = at;
  revision[g] = (at > revision[g] -> at : revision[g])
}

/* A removal leaves no revision behind. */
#define WRITE(g) \
  :: d_step { writes < WRITES && !locked[g] -> writes++; store(g, value[g] % 2 + 1, revision[g] + 1); current[g] = value[g]; note_moment() } \
  :: d_step { writes < WRITES && !locked[g] && value[g] -> writes++; value[g] = 0; changed_at[g] = 0; current[g] = 0; note_moment() }
#define TAKE_PART(g) \
  :: d_step { !decided && !locked[g] && writes < WRITES -> locked[g] = true; locked_at[g] = revision[g] } \
  :: d_step { decided && locked[g] -> store(g, 3, locked_at[g] + 1); locked[g] = false; locked_at[g] = 0 }
#define LEARN(g) \
  :: d_step { !reading && mark[g] == NONE && (!locked[g] || MISTAKE("mark-under-a-lock")) -> mark[g] = revision[g] } \
  :: d_step { !reading && mark[g] == NONE && !locked[g] -> mark[g] = revision[g]; got[g] = value[g]; own_mark[g] = true }  /* a stale answer */

proctype others() {
end:
  do
  WRITE(0)
  WRITE(1)
  :: d_step { writes < WRITES && value[2] == 1 -> writes++; store(2, 2, 1); current[2] = 2; note_moment() }
  :: d_step { writes < WRITES && locked[1] -> writes++; revision[1]++ }  /* another key */
  TAKE_PART(0)
  TAKE_PART(1)
  :: d_step { !decided && locked[0] && locked[1] && writes < WRITES -> writes++; decided = true; current[0] = 3; current[1] = 3; note_moment() }
  LEARN(0)
  LEARN(1)
  od
}

byte changes, pivot = NONE;

inline answer(g) {
  asked[g] = false;
  if
  :: locked[g] && !MISTAKE("ignores-locks") -> refused[g] = true
  :: else ->
    if
    :: mark[g] != NONE && value[g] && changed_at[g] <= mark[g]
    :: mark[g] != NONE && !value[g] && (own_mark[g] && !got[g] || MISTAKE("misses-removal")) &&
       (created_at[g] <= mark[g] || MISTAKE("misses-what-came-and-went"))
    :: else -> changes++; pivot = g
    fi;
    got[g] = value[g];
    mark[g] = revision[g];
    own_mark[g] = true
  fi
}

init {
  bool decisive = true;
  byte g;
  atomic { value[1] = 1; current[1] = 1; value[2] = 1; current[2] = 1; mark[2] = 0; run others() }
  d_step { reading = true; note_moment(); asked[0] = true; asked[1] = true; asked[2] = true }
  do
  :: d_step { asked[0] -> answer(0) }
  :: d_step { asked[1] -> answer(1) }
  :: d_step { asked[2] -> answer(2) }
  :: atomic {
      !asked[0] && !asked[1] && !asked[2] ->
      if
      :: refused[0] || refused[1] ->
        for (g : 0 .. GROUPS - 1) { asked[g] = refused[g]; refused[g] = false }
        decisive = false
      :: else ->
        if
        :: decisive && (changes == 0 || changes == 1 && MISTAKE("trusts-one-change")) ->
          REQUIRE(moments[ALL(got) / 8] >> ALL(got) % 8 & 1, no_such_moment);
          break
        :: else
        fi;
        /* The only group that has changed is not asked again: the read takes effect when that one answered. */
        for (g : 0 .. GROUPS - 1) { asked[g] = g != pivot || changes != 1 }
        decisive = true
      fi;
      changes = 0; pivot = NONE; g = 0
    }
  od
}
