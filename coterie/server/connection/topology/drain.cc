// See drain.h.
#include "coterie/server/connection/topology/drain.h"

#include <algorithm>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr Duration drain_look_interval = milliseconds(100), forget_interval = seconds(1);
constexpr Duration idle_after = seconds(1);
constexpr std::string_view drained_error =
    "UNBLOCKED this node is draining: send the command to another node";

bool should_leave(const Client& client) {
  const ClientInfo& info = client.info();
  return (info.uses_data || client.subscriptions().any()) && !info.no_evict && !client.closed();
}

bool is_at_rest(const Client& client, Instant now) {
  return client.pipeline().blocked() ||
         (!client.pipeline().waiting() && client.input_bytes() == 0 &&
          !client.transaction().active() && client.watches().empty() &&
          now - client.info().last_active >= idle_after);
}

}  // namespace

void Drain::turn() {
  const Instant now = context_.now().monotonic;
  if (now < look_at_) return;
  look_at_ = now + drain_look_interval;
  if (now >= forget_at_) forget_former_members();
  if (const auto grace = context_.view().drain_grace()) return move_clients(*grace, now);
  if (!std::exchange(began_, std::nullopt)) return;
  since_.clear();
  failovers_.end_moving();
}

void Drain::move_clients(Duration grace, Instant now) {
  if (!began_) began_ = now;
  std::erase_if(since_, [this](const auto& entry) {
    const Client* client = clients_.find(entry.first);
    return client == nullptr || !should_leave(*client);
  });
  for (const auto& [id, client] : clients_.all()) {
    if (should_leave(*client)) since_.emplace(id, now);
  }
  if (since_.empty()) return;
  const node::NodeStatus status = context_.view().status();
  const auto takes_clients = [](const auto& member) {
    return member.healthy && !member.draining && !member.witness;
  };
  if (std::ranges::none_of(status.members, takes_clients)) return;
  failovers_.move_clients();
  for (const auto& [id, since] : since_) {
    Client& client = *clients_.find(id);
    const bool due =
        now - since >= grace || (now - since >= seconds(moving_seconds) && is_at_rest(client, now));
    if (!due || client.ending()) continue;
    // The log decides whether a blocked command is served first: then the client gets that reply.
    if (!client.closed() && client.pipeline().blocked() &&
        !client.pipeline().unblock(reply_error(drained_error)))
      continue;
    failovers_.stop_notifying(client);
    client.close_when_sent();
  }
}

// Between the beginning of a drain and the first look, all clients count as old ones.
node::DrainProgress Drain::progress() const {
  node::DrainProgress progress;
  for (const auto& [id, client] : clients_.all()) {
    if (!should_leave(*client)) continue;
    const auto since = since_.find(id);
    const bool old = !began_ || (since != since_.end() && since->second == *began_);
    ++(old ? progress.old_clients : progress.new_clients);
  }
  return progress;
}

// Otherwise the list would grow for ever, and a later node with that number would be drained. The
// drains of the cluster that this one was restored from go too.
void Drain::forget_former_members() {
  forget_at_ = context_.now().monotonic + forget_interval;
  const state::Drains& drains = context_.cluster_settings().drains;
  const node::NodeView& view = context_.view();
  if (drains.empty() || view.leader() != context_.node()) return;
  const node::NodeStatus status = view.status();
  for (const auto& [target, grace] : drains.grace_seconds) {
    const auto is_target = [&wanted = target](const node::MemberStatus& member) {
      return std::to_string(member.node.value) == wanted;
    };
    const bool exists =
        !state::parse_integer(target) || std::ranges::any_of(status.members, is_target);
    if (exists && drains.cluster == status.cluster) continue;
    const std::string_view args[] = {"undrain", status.cluster, target};
    context_.gateway().write({}, *state::command_by_number(state::change_drains_number), 0, args,
                             {});
    return;
  }
}

}  // namespace coterie::server
