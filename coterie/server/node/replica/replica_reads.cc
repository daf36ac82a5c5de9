// See replica.h. The three ways in which a read finds its place in the order of the log: by a round
// of the leader, by a lease, or between the writes of its pipeline.
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/node/replica/replica.h"
#include "coterie/server/node/requests/pipelined_reads.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::node {

namespace {
constexpr Duration probe_interval = milliseconds(300);
}  // namespace

void Replica::ask_for_reads(Now now) {
  if (const auto round = reads_.begin_round(now)) {
    const bool leased = core_.state.has(Feature::baseline) && leases_.covers_reads(now.monotonic);
    if (leased) {
      grant_read(*round, core_.raft.commit(), now);
    } else {
      core_.step(raft::ReadIndex{*round});
    }
  }
  if (now.monotonic >= probe_at_ && !core_.raft.is_quiescent()) {
    probe_at_ = now.monotonic + probe_interval;
    logs_reads_ = false;
    if (auto round = reads_.begin_probe(now)) core_.step(raft::ReadIndex{*round});
  }
  keep_leases(now);
}

// A quiescent replica sends none, but its reads may wait for something that asks for no turn.
Instant Replica::next_probe() const {
  if (!core_.raft.is_quiescent()) return probe_at_;
  return reads_.idle() ? Instant::never()
                       : core_.io.now().monotonic + core_.options.raft.heartbeat_interval;
}

void Replica::confirm_complete(Now at) {
  reads_.confirm_complete(at);
  if (core_.raft.is_quiescent()) probe_at_ = std::max(probe_at_, at.monotonic + probe_interval);
}

void Replica::grant_read(uint64_t round, Index index, Now now) {
  // A new cluster, or one of older data, would answer like an old version until its level is raised.
  if (awaits_rules_ || core_.state.feature_level() < level_of_next_write())
    return reads_.refused(round, now);
  if (!first_read_index_) first_read_index_ = index;
  last_read_index_ = std::max(last_read_index_, index);
  // A witness asks only to know that it is in touch.
  reads_.granted(round, core_.raft.is_witness() ? core_.state.applied() : index, now);
}

// A witness applies nothing, so only its log shows whether it has caught up after its start.
bool Replica::is_behind_by_at_most(Duration lag) const {
  return core_.io.now().monotonic - reads_.caught_up_at() <= lag &&
         core_.raft.commit() >= first_read_index_;
}

void Replica::watch_for_overdue_keys(Now now) {
  if (reads_.pending_bytes() == 0) return;
  const FreeSpace& room = core_.majority_space;
  // Out of touch, it serves only stale reads, and has only its own clock.
  const int64_t own_ms = core_.raft.leader() && reads_.complete_at() ? 0 : now.wall.ms;
  const int64_t time_ms = proposer_.leader_time_ms(now).value_or(own_ms);
  if (time_ms <= core_.state.now_ms() || time_ms < core_.state.data().keyspace.next_deadline_ms())
    return reads_.set_overdue({});
  reads_.set_overdue(
      {time_ms,
       room.is_last()
           ? "DISKFULL the disks of a majority are full, so a key of this read cannot expire: " +
                 room.advice()
           : ""});
}

void Replica::keep_leases(Now now) {
  const ReadLeases::Duties duties = leases_.end_turn(now.monotonic);
  for (const auto& [to, message] : duties.messages)
    core_.io.send(to, encode_frame(NodeMessage{message}));
  for (const NodeId holder : duties.holders)
    core_.step(raft::EagerCommit{holder, core_.raft.last_index()});
  core_.raft.set_commit_limit(duties.commit_limit);
}

bool Replica::keeps_read_out_of_log(Ticket ticket, const state::CommandDefinition& definition,
                                    uint8_t db, std::span<const std::string_view> args, Now now,
                                    state::Caller caller) {
  // A node that is behind may get a snapshot next, and that has only the replies of the log.
  const std::optional<Now> caught_up = reads_.complete_at();
  if (!caught_up || now.monotonic - caught_up->monotonic > probe_interval * 2 ||
      core_.majority_space.full)
    return false;
  const auto bytes =
      estimate_pipelined_reply(core_.state, definition, db, args, session_.pending_bytes());
  return bytes &&
         reads_.submit_pipelined(ticket, definition, db, args, now, caller, *bytes, core_.state);
}

state::State::BeforeRequest Replica::serving_pipelined_reads() {
  if (!reads_.has_pipelined()) return {};
  return [this](uint64_t number) {
    reads_.serve_pipelined_before(session_.last_ticket_up_to(number), core_.state);
  };
}

// After a snapshot has replaced the state, and before the session hears of it.
void Replica::refuse_skipped_reads() {
  const auto session = core_.state.session(session_.id());
  reads_.refuse_pipelined_before(
      session_.last_ticket_up_to(session ? session->last_applied : UINT64_MAX),
      "CLUSTERDOWN not executed: this node fell too far behind. Send the read again");
}

}  // namespace coterie::node
