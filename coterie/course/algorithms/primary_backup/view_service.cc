// See view_service.h.
#include "coterie/course/algorithms/primary_backup/view_service.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"

namespace coterie::primary_backup {

// Its elections are quick, so that a leader that is lost with the primary does not delay failover.
ViewService::ViewService(NodeId self, Options options, const Disk& disk, Now now)
    : options_(std::move(options)),
      member_({.self = self,
               .members = options_.service,
               .seed = options_.seed,
               .heartbeat_interval = options_.heartbeat_interval(),
               .election_timeout = options_.timeout / 4},
              disk.service, now),
      view_(first_view(options_)) {
  for (const NodeId replica : options_.replicas) heard_[replica] = {now.monotonic};
}

void ViewService::step(Input&& input, Now now, Effects& out) {
  if (const auto* write = std::get_if<Write>(&input)) return out.refused.push_back(write->value);
  auto* received = std::get_if<Received<Message>>(&input);
  if (received == nullptr) {
    member_.step(Tick{}, now, log_effects_);
  } else if (auto* own = std::get_if<raft::Message>(&received->message)) {
    member_.step(Received<raft::Message>{received->from, std::move(*own)}, now, log_effects_);
  } else if (auto* ping = std::get_if<Ping>(&received->message);
             ping != nullptr && heard_.contains(received->from)) {
    if (ping->epoch < view_.epoch) out.messages.push_back({received->from, view_});
    heard_[received->from] = {now.monotonic, std::move(*ping)};
  }
  apply_log(out);
  if (!leads()) proposed_epoch_ = 0;
  if (!leads() || proposed_epoch_ > view_.epoch) return;
  if (const std::optional<View> next = next_view(now.monotonic)) {
    proposed_epoch_ = next->epoch;
    member_.step(raft::GroupMember::Command{to_wire(*next)}, now, log_effects_);
    apply_log(out);
  }
}

std::optional<View> ViewService::next_view(Instant now) const {
  const auto silent = [&](NodeId node) { return now - heard_.at(node).at >= options_.timeout; };
  View next{view_.epoch + 1, view_.primary, view_.backups};
  if (silent(view_.primary)) {
    const auto successor = std::find_if(next.backups.begin(), next.backups.end(), [&](NodeId node) {
      return !silent(node) && !options_.never_promoted.contains(node);
    });
    if (successor == next.backups.end()) return std::nullopt;
    next.primary = *successor;
    next.backups.erase(successor);
    return next;
  }
  const Ping& ping = heard_.at(view_.primary).ping;
  if (ping.epoch != view_.epoch) return std::nullopt;  // the primary does not know this view yet
  if (!ping.serves) return next;                       // it has restarted
  next.backups.assign(ping.backups.begin(), ping.backups.end());
  const bool grown = next.backups.size() > view_.backups.size();
  if (std::erase_if(next.backups, silent) == 0 && !grown) return std::nullopt;
  return next;
}

void ViewService::apply_log(Effects& out) {
  for (raft::Write& write : log_effects_.writes) out.service_writes.push_back(std::move(write));
  for (auto& [to, message] : log_effects_.messages)
    out.messages.push_back({to, std::move(message)});
  for (const Payload& bytes : log_effects_.committed) {
    Result<View> view = from_wire<View>(bytes);
    COTERIE_ASSERT(view.has_value());  // step() has written it
    if (view->epoch != view_.epoch + 1) continue;
    view_ = *std::move(view);
    if (!leads()) continue;
    for (const NodeId replica : options_.replicas) out.messages.push_back({replica, view_});
  }
  log_effects_.clear();
}

}  // namespace coterie::primary_backup
