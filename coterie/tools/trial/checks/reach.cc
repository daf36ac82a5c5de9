// See reach.h.
#include "coterie/tools/trial/checks/reach.h"

#include <algorithm>

namespace coterie::trial {

const std::vector<OutOfReach>& out_of_reach() {
  static const std::vector<OutOfReach> list = {
      {"apply: a block of a session that is not open", "a node knows its session before it writes"},
      {"apply: a command that needs a session has none", "no node of this version sends one"},
      {"apply: a command this version does not know", "all nodes are of this version"},
      {"apply: a gap in a session's numbers",
       "leaders refuse what leaves a gap before they propose it"},
      {"apply: a malformed block", "no node of this version sends one"},
      {"apply: a malformed close_session", "no node of this version sends one"},
      {"apply: a malformed open_session", "no node of this version sends one"},
      {"apply: a session's window is full", "it takes 4,096 requests under way"},
      {"apply: a transaction with malformed commands", "no node of this version sends one"},
      {"apply: a transaction with malformed guards", "no node of this version sends one"},
      {"fence: no room for one more resource", "it takes thousands of them"},
      {"once: a client forgotten for a new one", "it takes 65,536 clients"},
      {"once: replies dropped after silence", "it takes an hour"},
      {"once: replies dropped for their bytes", "it takes large replies"},
      {"reads: a command of a feature level that is about to begin", "it takes an upgrade"},
      {"reads: a long read in slices", "it takes large values"},
      {"reads: the rest of the replies in the next turn", "it takes large values"},
      {"proposals: taken again what apply has passed over", "it takes large replies"},
      {"replica: writes wait for the link to the leader", "it takes 4 MiB of them"},
      {"session: too many to open one more", "it takes 1,024 of them"},
      {"node: an unclean stop under a weaker fsync mode",
       "plans sync always: with less a loss is allowed"},
      {"replica revived without its term and vote", "it takes a cluster of one node"},
      {"segment changed while it was made anew", "it takes another process in the same directory"},
      {"segment under another's name", "it takes a person who moves files"},
      {"snapshot of no use passed over", "all nodes are of this version"},
      {"snapshot: a received one is of no use", "all nodes are of this version"},
      {"damage found while a snapshot is read",
       "plans damage the snapshots of nodes that are down"},
      {"follower waits for a newer snapshot",
       "too rare: a leader cannot read back an entry that a follower needs"},
      {"replica: a snapshot made for a follower",
       "too rare: a leader cannot read back an entry that a follower needs"},
      {"log contradicts the snapshot and is dropped",
       "too rare: entries that were never committed reach beyond a snapshot that is sent, and the "
       "node dies before it has dropped them"},
      {"recovered log disagrees with its snapshot", "the log's recovery drops such entries before"},
      {"replica: the log is dropped for the snapshot",
       "the log's recovery drops such entries before"},
      {"log closed while its papers were written",
       "too rare: a node is told to end in the first milliseconds of its first start"},
      {"writes given up at the end of a log on a full disk",
       "too rare: a node is told to end while it waits for room"},
      {"simulated kernel writes dirty pages back by itself", "it takes 32 MiB that are not synced"},
      {"simulated link clogged", "plans clog links at times of their own"},
  };
  return list;
}

namespace {
// Fewer than 3 % of the seeds take these. The margin above common_percent_least allows for chance.
constexpr std::string_view rare_path_names[] = {
    "EXEC after a WATCH that failed",
    "a member speaks whose node was said to hold another replica",
    "a removed replica asks for a vote",
    "a write to the log went astray",
    "append while a snapshot is being installed",
    "backup: another node takes over the copy of a group",
    "backup: it meets a lock, and begins again in order",
    "backup: locks are released because a group does not answer",
    "backup: slots have moved to a group that it has not locked",
    "both copies of the identity bad",
    "catch-up: a follower without progress is not waited for",
    "catch-up: writers are slowed",
    "damage inside the log found",
    "detour: the carrying node reports a possible loss",
    "early commit: a reply waits for earlier ones from the leader",
    "early commit: a reply waits for the messages before it",
    "early request: no cluster within its time",
    "erasure: a node that must erase does not answer",
    "erasure: old parts of a snapshot undo it",
    "follower caught up without its snapshot",
    "good records behind a bad one in a segment",
    "increment: it refers to blocks of its base",
    "journal: a batch fails, and its appends wait again",
    "journal: a redo waits for room on the disk",
    "journal: an append waits for the write-back of its segment",
    "journal: its damage marks a replica as damaged",
    "journal: the full ring gets an empty batch to free room",
    "journal: the ring is full, and a round is written directly",
    "kill: a paused script across groups is stopped",
    "leader's own write hangs",
    "lease: the holder has not caught up",
    "lease: the leader has not committed in its term",
    "locks: a read gives its shared locks up before it is done",
    "locks: a request waits for a lock in a group that is down",
    "locks: an attempt that waits for a group is aborted",
    "log damage below the snapshot passed over",
    "message for a replica that is gone",
    "move: a blocked request is interrupted and sent again",
    "move: a handover waits too long for a group",
    "move: the commit of a handover fails or is in doubt",
    "no space for a new state file",
    "no space for the state file",
    "no space to make the last segment anew",
    "node: its replica has diverged",
    "one copy of the identity bad, the other one used",
    "readiness: a peer reaches more leaders than this node",
    "replacement waits for a majority",
    "replica: a peer does not know this cluster's feature level",
    "replica: a silent session closed",
    "replica: a snapshot's chunk dropped",
    "replica: entries wait for a frozen copy",
    "replica: it has been busy",
    "scrub: a check that was asked for fails on damage",
    "search: a newer document is merged into saved postings",
    "search: an increment replaces a document of saved postings",
    "segment that cannot be read",
    "session: closed and opened anew",
    "session: found closed in a snapshot",
    "simulated crash amid a create",
    "simulated frame lost",
    "simulated node cut off until it needs a snapshot",
    "simulated send queue full",
    "simulated storm in an election",
    "simulated write goes to another place",
    "simulated write went astray and the node restarted",
    "simulated writes in flight behind a snapshot",
    "snapshot chunk out of order",
    "snapshot started again",
    "snapshot: a newer one was received while it was made",
    "snapshot: a partly received one is abandoned",
    "snapshot: a received one was bad",
    "term raised to the snapshot's",
    "the log's disk failed",
    "time reset: it aborts a transaction that is taking its locks",
    "time reset: log time is set back",
    "torn first write of a segment cut",
    "transaction: a commit comes after a resolver's abort",
    "transaction: the outcome of a commit is unknown",
    "transfer given up",
    "transfer: the successor lacks entries after all",
    "trial: a failed sync is told late",
    "waiter: an offer lapses",
};
}  // namespace

std::span<const std::string_view> rare_paths() { return rare_path_names; }

bool is_rare_path(std::string_view name) { return std::ranges::count(rare_paths(), name) > 0; }

uint64_t rare_paths_taken() {
  uint64_t count = 0;
  for (const CoverageMark& site : coverage_marks()) {
    const uint64_t taken = site.count->load();
    if (taken != 0 && is_rare_path(site.name)) count += taken;
  }
  return count;
}

bool needs_side_run(std::string_view name) {
  constexpr std::string_view names[] = {"a client does not complete its request while others wait",
                                        "a client has too many subscriptions",
                                        "a client sends too much behind a command that waits",
                                        "a client that does not read its replies is closed",
                                        "a client watches too many keys",
                                        "a reply larger than may wait for a client",
                                        "a transaction is too large",
                                        "clients' incomplete requests reach their bound",
                                        "clients' requests under way reach their bound",
                                        "connections that go on take turns",
                                        "the clients together have too much waiting",
                                        "HTTP is sent to the port for clients"};
  return std::ranges::count(names, name) > 0;
}

bool counts_in_campaigns(const CoverageMark& site, bool everything) {
  constexpr std::string_view modules[] = {
      "coterie/server/raft/",       "coterie/server/log_time/", "coterie/server/log/",
      "coterie/server/script/",     "coterie/server/state/",    "coterie/server/node/",
      "coterie/server/connection/", "coterie/server/turn/",     "coterie/server/journal/",
      "coterie/server/shard/",      "coterie/server/host/",     "coterie/tools/raft_cluster/",
      "coterie/tools/sim/",         "coterie/tools/trial/",     "coterie/tools/workload/"};
  constexpr std::string_view of_features[] = {"backup: ",

                                              "detour: ",
                                              "early commit: ",
                                              "erasure: ",
                                              "increment: ",
                                              "journal: ",
                                              "kill: ",
                                              "locks: ",
                                              "move: ",
                                              "placement: ",
                                              "readiness: ",
                                              "rest: ",
                                              "scrub: ",
                                              "search: ",
                                              "tiering: ",
                                              "time reset: ",
                                              "transaction: ",
                                              "file of an old segment reused",
                                              "replica: entries wait for a frozen copy",
                                              "replica: the keys are dropped for a snapshot",
                                              "trial: more time"};
  const auto begins_with_one = [](std::string_view text, std::span<const std::string_view> all) {
    return std::ranges::any_of(all, [&](std::string_view one) { return text.starts_with(one); });
  };
  return begins_with_one(site.file, modules) &&
         (everything || !begins_with_one(site.name, of_features)) &&
         (everything || !needs_side_run(site.name)) &&
         std::ranges::none_of(out_of_reach(),
                              [&](const OutOfReach& path) { return path.name == site.name; });
}

}  // namespace coterie::trial
