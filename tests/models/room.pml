/* Three groups on one node each want to grow by more than their grants, and the node has room for two of them
   (docs/decisions/0086-shared-limits.md). Two nodes survey at any time, and read the groups one by one in any order. A claim may expire
   at any time, and is then made again. */
#include "mistakes.pml"

#define ROOM 2
#define COUNT(bits) (((bits) & 1) + ((bits) >> 1 & 1) + ((bits) >> 2 & 1))

byte grown, claimed, granted;  /* a bit for each group */
byte again;                    /* the claim is the group's second one */
bool node_overfilled;

#define GROUP(g) \
  :: d_step { !((grown | claimed) & g) -> claimed = claimed | g } \
  :: d_step { granted & g -> grown = grown | g; claimed = claimed & ~g; granted = granted & ~g; REQUIRE(COUNT(grown) <= ROOM, node_overfilled) } \
  :: d_step { (claimed & g) && again == 0 -> again = g; claimed = claimed & ~g; granted = granted & ~g }

active proctype groups() {
end:
  do
  GROUP(1)
  GROUP(2)
  GROUP(4)
  od
}

#define READ(g) \
  :: d_step { unread & g -> unread = unread & ~g; \
       if :: MISTAKE("ignores-other-claims") -> taken = taken | (grown & g) :: else -> taken = taken | ((grown | claimed) & g) fi }

/* It is about the claim of the group `own`. */
active [2] proctype surveyor() {
  byte own, unread, taken, which;
end:
  do
  :: atomic {
       if :: own = 1 :: own = 2 :: own = 4 fi;
       if :: (claimed & own) || MISTAKE("reads-before-the-claim") -> unread = 7 & ~own; which = again & own :: else -> own = 0 fi
     };
     do
     READ(1)
     READ(2)
     READ(4)
     :: unread == 0 -> break
     od;
     atomic {
       if
       :: COUNT(taken) < ROOM && (which == (again & own) || MISTAKE("grants-a-later-claim")) -> granted = granted | (claimed & own)
       :: else
       fi;
       own = 0; taken = 0; which = 0
     }
  od
}
