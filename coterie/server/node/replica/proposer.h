// The Proposer decides what a leader puts into the log: batches of writes, evictions, memory ceilings, new
// feature levels, and what follows from log time. It keeps that time on a follower too.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "coterie/server/log_time/log_time.h"
#include "coterie/server/node/replica/catch_up.h"
#include "coterie/server/node/replica/feature_levels.h"
#include "coterie/server/node/replica/group_commit.h"
#include "coterie/server/node/replica/leader_clock.h"
#include "coterie/server/node/replica/long_work.h"
#include "coterie/server/node/replica/memory_ceiling.h"
#include "coterie/server/node/replica/proposal_queue.h"
#include "coterie/server/node/replica/replica_core.h"
#include "coterie/server/node/replica/set_aside_requests.h"
#include "coterie/server/node/replica/time_warnings.h"
#include "coterie/server/state/eviction.h"

namespace coterie::node {

class Proposer {
 public:
  // All references outlive it.
  Proposer(ReplicaCore& core, FeatureLevels& levels, CatchUp& catch_up, const LongWork& long_work)
      : core_(core), levels_(levels), catch_up_(catch_up), long_work_(long_work) {}

  // In each turn, in this order.
  void follow_role();
  void propose_entries(Now now);
  void applied(const Entry& entry);
  void after_applying(Now now);
  void after_reads();
  Instant next_deadline() const;

  bool leads() const { return leads_; }  // as of the last follow_role()
  // It leads and has applied its first entry. Then its state has seen all that earlier leaders have put
  // into the log, and what this one has put there since is known to the proposal queue.
  bool proposing() const { return leads_ && core_.state.applied_term() == core_.raft.term(); }
  bool holds_reads() { return evictor_.holds_reads(core_.state); }
  // Writes wait because the data are far above the limit, and keys are being evicted.
  bool waits_for_eviction() const {
    return !proposals_.empty() && evictor_.room_bytes(core_.state, 0) == 0;
  }
  std::optional<int64_t> leader_time_ms(Now now) const;

  ProposalQueue& queue() { return proposals_; }
  SetAsideRequests& set_aside() { return set_aside_; }
  CeilingProposer& ceiling() { return ceiling_; }
  clock::LogTime& log_time() { return log_time_; }
  LeaderClock& leader_clock() { return leader_clock_; }

 private:
  bool may_propose() const;
  void propose(EntryKind kind, PayloadBuilder& body);
  uint64_t room_by_guard() const;
  uint64_t room_bytes() const;
  Instant batch_closes_at() const;
  void propose_batches(Now now);
  void raise_feature_level();
  void propose_memory_ceiling();
  void propose_eviction();
  void propose_ending(Now now);
  int64_t next_due_ms() const;
  bool overdue() const;
  bool may_build_ahead() const;
  bool is_stamp_too_old(Now now) const;
  void propose_housekeeping(Now now);
  void close_costly_sessions(Instant now);
  void propose_close(SessionId session);
  bool silence_is_tolerated(SessionId session, Instant now) const;
  void propose_revision_skip();
  void propose_time_note(Now now);
  bool is_reset_on_its_way() const;
  void propose_time_reset(Now now);
  void follow_time_reset(Now now);

  ReplicaCore& core_;
  FeatureLevels& levels_;
  CatchUp& catch_up_;
  const LongWork& long_work_;
  bool leads_ = false;
  Term term_;
  ProposalQueue proposals_;
  SetAsideRequests set_aside_{core_};
  GroupCommit group_commit_;
  state::Evictor evictor_{core_.options.raft.seed};
  CeilingProposer ceiling_{core_.options.raft.node,
                           {core_.options.memory_ceiling, core_.options.ceiling_percent},
                           core_.options.ceiling_of_node};
  clock::LogTime log_time_{core_.options.raft.node};
  LeaderClock leader_clock_;
  TimeWarnings time_warnings_;
  int64_t newest_stamp_ms_ = 0;  // in the log, as far as this leader has proposed
  Instant housekeeping_at_{0}, closing_at_{0};
  std::pair<Term, uint64_t> reset_proposed_;  // when it last proposed a reset of time, and which
  uint64_t resets_followed_ = 0;
  std::optional<int64_t> ahead_proposed_ms_;  // TimeResets::ahead_ms after this leader's entries
  bool cold_ = core_.options.resumes;  // it has applied no command of a leader that it has met
  Term skipped_in_;                    // the term in which it has proposed to skip revisions
};

}  // namespace coterie::node
