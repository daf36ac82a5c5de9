// A replica's side of server/state/data/activity.h: it names the tickets behind accesses to keys, and
// tells the other nodes which keys were read here, so that whoever leads evicts by the reads of the
// whole cluster. Such reports are hints: they are not repeated, and dropped when a link is busy.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/replica/group_io.h"
#include "coterie/server/node/requests/session.h"
#include "coterie/server/state/data/activity.h"

namespace coterie::node {

class KeyReports {
 public:
  static constexpr size_t report_bytes_max = 256u << 10;  // of one turn; further reads are left out

  // `activity` outlives this. nullptr: nobody else looks at it.
  KeyReports(GroupIo& io, state::Activity* activity, uint64_t seed);
  KeyReports(const KeyReports&) = delete;
  KeyReports& operator=(const KeyReports&) = delete;

  // For the first state, and each that replaces it.
  void follow(state::State& state);
  // Around each entry; after it before the session has seen its replies.
  void before_apply() { first_of_entry_ = activity_.accesses.size(); }
  void after_apply(const Session& session);
  // Around the reads of a turn. `leader_ms`: log time as the leader has it now, if that is known.
  void before_reads(const state::State& state, Instant now,
                    std::optional<int64_t> leader_ms = std::nullopt);
  void after_reads(const raft::Membership& membership, NodeId self);

  void on_report(const KeysRead& report, const state::State& state);

 private:
  GroupIo& io_;
  state::Activity own_;
  state::Activity& activity_;
  size_t first_of_entry_ = 0;
  int64_t log_time_ms_ = 0;
  Instant log_time_seen_;  // when the state reached it
};

}  // namespace coterie::node
