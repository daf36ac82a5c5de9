/* Followers that commit before their leader does (coterie/server/raft/early_commit.cc).

   Node 0 leads the first term, and appends entries. Messages arrive late or never. Any node may crash and lose what it has not synced, one
   follower may be damaged, and any two may elect a leader for the second term. An entry is acknowledged as soon as any node has committed
   it. The next leader must have it, and a read at the first leader must see it. */
#include "mistakes.pml"

#define ENTRIES 2
#define NONE 7
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))

byte last[3], synced[3], heard[3];         /* of each node; the last is what the leader has announced to it */
bool moved_on[3], damaged[3];              /* the first: it takes no more part in the first term */
byte sent, commit, told[3], matched[3];    /* of the first leader */
byte acknowledged, inherited = NONE;       /* the second: the log of the next leader */
bool reading, lost_write, stale_read;
byte needed, bound, answer[3] = NONE;      /* of the read */

#define ACKNOWLEDGE(index) acknowledged = MAX(acknowledged, index); REQUIRE(acknowledged <= inherited, lost_write)

#define DISK(n) \
  :: d_step { synced[n] < last[n] -> synced[n]++ } \
  :: d_step { synced[n] < last[n] -> last[n] = synced[n]; heard[n] = 0; moved_on[n] = moved_on[n] || n == 0 }
#define FOLLOWER(n) \
  :: d_step { !moved_on[n] && last[n] < sent -> last[n]++ } \
  :: d_step { !moved_on[0] && told[n] < last[0] && (told[n] < synced[0] || MISTAKE("announces-before-sync")) -> told[n]++ } \
  :: d_step { !moved_on[n] && heard[n] < told[n] -> heard[n]++ } \
  :: d_step { !moved_on[n] -> ACKNOWLEDGE(MIN(heard[n], synced[n])) } \
  :: d_step { !moved_on[n] && MISTAKE("commits-before-own-sync") -> ACKNOWLEDGE(MIN(heard[n], last[n])) } \
  :: d_step { !moved_on[n] && matched[n] < synced[n] -> matched[n]++ } \
  :: d_step { !moved_on[0] && commit < matched[n] && commit < MAX(synced[0], matched[3 - n]) -> commit++; ACKNOWLEDGE(commit) } \
  :: d_step { !moved_on[n] && (reading || MISTAKE("takes-earlier-answer")) -> \
       if :: damaged[n] && !MISTAKE("believes-damaged-follower") -> answer[n] = ENTRIES :: else -> answer[n] = synced[n] fi }
#define ELECT(a, b) \
  :: d_step { inherited == NONE && !damaged[a] && !damaged[b] -> \
       moved_on[a] = true; moved_on[b] = true; inherited = MAX(last[a], last[b]); ACKNOWLEDGE(0) }
#define LETS_READ_PASS(n) \
  (MIN(bound, told[n]) <= commit || answer[n] <= commit || answer[n] != NONE && MISTAKE("any-answer-frees-read"))

init {
end:
  do
  :: d_step { !moved_on[0] && sent < ENTRIES -> sent++; last[0] = sent }
  DISK(0)
  DISK(1)
  DISK(2)
  FOLLOWER(1)
  FOLLOWER(2)
  :: d_step { !damaged[1] && synced[1] > 0 -> damaged[1] = true; last[1] = 0; synced[1] = 0; heard[1] = 0 }
  ELECT(0, 1)
  ELECT(0, 2)
  ELECT(1, 2)
  :: d_step {
      !reading && !moved_on[0] -> reading = true; needed = acknowledged;
      if :: MISTAKE("reads-at-own-commit") -> bound = commit :: else -> bound = MAX(commit, MAX(told[1], told[2])) fi
    }
  :: d_step {
      reading && !moved_on[0] && (answer[1] != NONE || answer[2] != NONE) && LETS_READ_PASS(1) && LETS_READ_PASS(2) ->
      REQUIRE(MIN(bound, commit) >= needed, stale_read)
    }
  od
}
