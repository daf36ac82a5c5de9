// See import_totals.h.
#include "coterie/server/shard/router/import_totals.h"

#include <algorithm>

#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

ImportTotals::Answers ImportTotals::pass(Answers answers) {
  if (waiting_.empty() && complete_.empty()) return answers;
  for (auto& [ticket, reply] : answers) {
    const auto found = waiting_.find(ticket);
    if (found == waiting_.end() || is_error(reply)) {
      answer(ticket, std::move(reply));
    } else {
      found->second.reply = std::move(reply);
      found->second.deadline = routing_.groups.now().monotonic + routing_.options.patience * 2;
      probe(ticket);
    }
  }
  return std::exchange(complete_, {});
}

void ImportTotals::answer(node::Ticket ticket, Response reply) {
  complete_.emplace_back(ticket, std::move(reply));
  waiting_.erase(ticket);
}

void ImportTotals::probe(node::Ticket ticket) {
  const std::vector<GroupId> groups = routing_.founded_groups();
  waiting_.at(ticket).probes.ask(
      std::set<GroupId>(groups.begin(), groups.end()), false,
      [this, ticket](const Probes::Answers& probes) { on_probes(ticket, probes); });
}

void ImportTotals::on_probes(node::Ticket ticket, const Probes::Answers& probes) {
  const Waiting& waiting = waiting_.at(ticket);
  const auto give_up = [this, ticket](GroupId group) {
    answer(ticket,
           reply_error("TRYAGAIN an import needs all groups: " + routing_.trouble_with(group)));
  };
  if (const GroupId missing = waiting.probes.missing()) return give_up(missing);
  state::SlotSet slots;
  size_t owned = 0;
  bool rules_differ = false;
  for (const auto& [group, one] : probes) {
    slots |= state::slot_set_of(one.owned);
    rules_differ |=
        !one.owned.empty() && one.prefix_rules != probes.at(state::control_group).prefix_rules;
    owned += state::slot_set_of(one.owned).count();
    if (one.catalog >= probes.at(state::control_group).catalog) continue;
    return routing_.coordinator.send_catalog(
        group, [this, ticket, give_up, id = group](const Reply& sent) {
          if (waiting_.contains(ticket)) is_error(sent) ? give_up(id) : probe(ticket);
        });
  }
  // Keys that are being handed over would count twice, or not at all.
  if (!slots.all() || owned != slots.size() || rules_differ)
    return routing_.groups.now().monotonic < waiting.deadline ? probe(ticket) : give_up({});
  answer(ticket, waiting.reply.view().starts_with('+') ? waiting.reply : with_totals(probes));
}

Reply ImportTotals::with_totals(const Probes::Answers& probes) const {
  const node::StateSnapshot snapshot = routing_.groups.snapshot(state::control_group);
  const state::StateData& control = snapshot->data();
  state::ImportTarget target{.limit_bytes = capacity_bytes(probes)};
  for (const auto& [group, one] : probes) {
    target.keys += one.keys;
    target.used_bytes += one.used_bytes;
    target.shared |= one.shared;
  }
  if (const auto maxmemory = static_cast<uint64_t>(control.settings.maxmemory); maxmemory > 0)
    target.limit_bytes =
        target.limit_bytes == 0 ? maxmemory : std::min(target.limit_bytes, maxmemory);
  ReplyBuilder reply;
  state::reply_import_status(control, target, reply);
  return reply.take();
}

// What fits if keys are spread evenly over the slots: the node with the most slots is full first.
// 0: no node has a ceiling.
uint64_t ImportTotals::capacity_bytes(const Probes::Answers& probes) const {
  std::map<NodeId, uint64_t> slots_of_node;
  uint64_t most_slots = 0, ceiling = 0;
  for (const state::GroupRecord& record : routing_.groups.map()->groups) {
    const auto found = probes.find(record.id);
    if (record.id == state::control_group || found == probes.end()) continue;
    for (const NodeId node : record.nodes)
      most_slots =
          std::max(most_slots, slots_of_node[node] += state::slot_set_of(record.planned).count());
    if (const uint64_t own = found->second.ceiling_bytes;
        own > 0 && (ceiling == 0 || own < ceiling))
      ceiling = own;
  }
  return most_slots == 0 ? ceiling : ceiling / most_slots * state::slots;
}

}  // namespace coterie::shard
