// See out_of_reach.h.
#include "coterie/tools/trial/checks/out_of_reach.h"

#include <algorithm>

namespace coterie::trial {

const std::vector<OutOfReach>& out_of_reach() {
  static const std::vector<OutOfReach> list = {
      {"a client does not complete its request while others wait",
       "clients send small commands in one piece or two"},
      {"a client has too many subscriptions", "it takes 256 MiB of them"},
      {"a client sends too much behind a command that waits", "pipelines are of some commands"},
      {"a client that does not read its replies is closed", "it takes 1 GiB of them"},
      {"a client watches too many keys", "it takes 131,072 of them"},
      {"a reply larger than may wait for a client", "it takes 1 GiB"},
      {"a transaction is too large", "it takes 36 MiB"},
      {"clients' incomplete requests reach their bound", "it takes 256 MiB"},
      {"clients' requests under way reach their bound", "it takes 128 MiB"},
      {"connections that go on take turns", "it takes several long pipelines at once"},
      {"the clients together have too much waiting", "it takes 2 GiB"},
      {"HTTP is sent to the port for clients", "clients speak RESP"},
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
      {"file of an old segment reused", "it takes --everything or --witness"},
      {"replica: entries wait for a frozen copy", "it takes --governor"},
      {"replica: the keys are dropped for a snapshot", "it takes --governor, or 4 MiB of data"},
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

bool counts_in_campaigns(const CoverageMark& site) {
  constexpr std::string_view modules[] = {
      "coterie/server/raft/",   "coterie/server/log_time/",   "coterie/server/log/",
      "coterie/server/script/", "coterie/server/state/",      "coterie/tools/raft_cluster/",
      "coterie/server/node/",   "coterie/server/connection/", "coterie/tools/sim/",
      "coterie/tools/trial/",   "coterie/tools/workload/",    "coterie/server/turn/"};
  const std::string_view file = site.file;
  const bool inside =
      std::any_of(std::begin(modules), std::end(modules),
                  [&](std::string_view module) { return file.starts_with(module); });
  return inside && std::none_of(out_of_reach().begin(), out_of_reach().end(),
                                [&](const OutOfReach& path) { return path.name == site.name; });
}

}  // namespace coterie::trial
