// A node's part in erasing deleted data from all disks of its cluster (docs/decisions/0118-erasure.md). It
// passes each request on to its replicas (node/group/erasure.h), replaces the journal after them, and then
// tells the other nodes. The leader of the control group makes the requests that `erase-deleted-within` needs.
#pragma once

#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "coterie/server/journal/journal.h"
#include "coterie/server/node/control/control_group.h"

namespace coterie::shard {
class NodeGroups;
}  // namespace coterie::shard

namespace coterie::node {

class Erasures {
 public:
  // All three outlive it.
  Erasures(ControlGroup& control, shard::NodeGroups& groups, journal::Journal& journal)
      : control_(control), groups_(groups), journal_(journal) {}

  void ask(Ticket ticket, bool waits);  // as Durability::erase
  void turn(Instant now);               // before those of the groups
  Group::Answers take_answers() { return std::exchange(answers_, {}); }
  Instant next_deadline() const { return look_at_; }
  ErasureStatus status() const;

 private:
  // A request from before a reset of log time may be later than the newest one, and then counts for nothing.
  int64_t credited(int64_t erased_ms) const { return erased_ms <= asked_ms_ ? erased_ms : 0; }
  void ask_if_due(int64_t within_seconds, Instant now);
  void erase_here();
  void release_replies(Instant now);
  void answer_waiting();

  ControlGroup& control_;
  shard::NodeGroups& groups_;
  journal::Journal& journal_;
  int64_t asked_ms_ = 0;
  Instant asked_at_{INT64_MIN / 2};  // when this process heard of that
  int64_t erased_by_replicas_ms_ = 0;
  // The last request that all nodes finished, or else the first one seen.
  int64_t known_erased_ms_ = 0;
  std::vector<std::pair<Ticket, int64_t>> waiting_;
  Group::Answers answers_;
  bool is_asking_ = false;
  std::set<GroupId> releasing_;
  Instant erasing_since_ = Instant::never();  // on any node that answers
  Instant release_at_{0}, look_at_{0};
};

}  // namespace coterie::node
