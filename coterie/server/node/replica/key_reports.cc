// See key_reports.h.
#include "coterie/server/node/replica/key_reports.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/search_copies.h"

namespace coterie::node {

namespace {
constexpr uint64_t busy_link_bytes = 1u << 20;
}  // namespace

KeyReports::KeyReports(GroupIo& io, state::Activity* activity, uint64_t seed)
    : io_(io),
      activity_(activity != nullptr ? *activity : own_),
      log_time_seen_(io.now().monotonic) {
  activity_.chance = seed;
}

void KeyReports::follow(state::State& state) {
  state.report_to(&activity_);
  activity_.origin = {};
  activity_.list(state::KeyAccess::Kind::state_replaced);
}

void KeyReports::after_apply(const Session& session) {
  for (state::KeyAccess& access : std::span(activity_.accesses).subspan(first_of_entry_)) {
    if (!access.origin.session) continue;  // a pipelined read has its ticket already
    const bool own = access.origin.session == session.id();
    access.origin = {.session = {}, .number = own ? session.ticket_of(access.origin.number) : 0};
  }
}

// Log time stands still between entries, but keys grow idle and leases run out all the same.
void KeyReports::before_reads(const state::State& state, Instant now,
                              std::optional<int64_t> leader_ms) {
  const int64_t state_ms = state.now_ms();
  if (std::exchange(log_time_ms_, state_ms) != state_ms) log_time_seen_ = now;
  activity_.now_ms =
      leader_ms ? std::max(log_time_ms_, *leader_ms) : log_time_ms_ + (now - log_time_seen_).ms();
  if (activity_.search_copies != nullptr) activity_.search_copies->drop_forgotten(activity_.now_ms);
}

void KeyReports::after_reads(const raft::Membership& membership, NodeId self) {
  own_.published.clear();
  if (activity_.uses.empty()) return;
  KeysRead report;
  size_t bytes = 0;
  for (state::KeyUse& use : std::exchange(activity_.uses, {})) {
    const size_t size = sizeof use + use.key.size();
    if (bytes + size > report_bytes_max) continue;
    bytes += size;
    report.uses.push_back(std::move(use));
  }
  const std::vector<Payload> frame = encode_frame(NodeMessage{std::move(report)});
  for (const raft::Member& member : membership.members) {
    if (member.node != self && !member.witness && io_.queued_bytes(member.node) < busy_link_bytes)
      io_.send(member.node, frame);
  }
}

void KeyReports::on_report(const KeysRead& report, const state::State& state) {
  before_reads(state, io_.now().monotonic);
  for (const state::KeyUse& use : report.uses) activity_.used_elsewhere(state.data(), use);
}

}  // namespace coterie::node
