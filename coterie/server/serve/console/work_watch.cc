// See work_watch.h.
#include "coterie/server/serve/console/work_watch.h"

#include <functional>

#include <fmt/format.h>

#include "coterie/server/connection/hub.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/acl/users.h"

namespace coterie::server {

using monitor::ClusterWork;
using monitor::WorkScan;

WorkWatch::WorkWatch(world::NetWorld& world, const node::Node& node, Hub& hub)
    : world_(world), node_(node), hub_(hub) {
  hub.work_status = std::bind_front(&WorkWatch::status, this);
  hub.add_correspondent({std::bind_front(&WorkWatch::on_question, this),
                         std::bind_front(&WorkWatch::on_answers, this)});
}

WorkScan::Replicas WorkWatch::replicas() const {
  WorkScan::Replicas all;
  for (const auto& [id, group] : node_.held_groups()) {
    node::StateSnapshot state = group->snapshot();
    if (state == nullptr || state->keys_dropped()) continue;
    all[id.value] = {std::move(state), !group->is_witness() && group->not_ready_reason().empty(),
                     group->consensus().proposing};
  }
  return all;
}

std::vector<uint64_t> WorkWatch::groups_with_slots() const {
  const state::ShardMap* map = node_.groups().map();
  if (map == nullptr) return {state::control_group.value};
  std::vector<uint64_t> groups;
  for (const state::GroupRecord& group : map->groups) {
    if (!group.slots.empty()) groups.push_back(group.id.value);
  }
  return groups;
}

void WorkWatch::step(const WorkScan::Replicas& held) {
  const Now now = world_.now();
  scan_.step(held, now);
  if (scan_.is_walking())
    timer_ = world_.call_at(now.monotonic + WorkScan::pause, [this] { step(replicas()); });
}

monitor::WorkMetrics WorkWatch::metrics() {
  const WorkScan::Replicas held = replicas();
  if (!scan_.is_walking()) step(held);
  return scan_.metrics(held, world_.now().wall);
}

std::vector<monitor::GroupWork> WorkWatch::own_report() {
  const WorkScan::Replicas held = replicas();
  if (!scan_.is_walking()) step(held);
  return scan_.report(held, world_.now().monotonic);
}

std::string WorkWatch::json_fields(const state::Account* reader, monitor::WorkDetail detail) {
  const std::vector<monitor::GroupWork> own = own_report();
  const std::vector<uint64_t> groups = groups_with_slots();
  const Instant now = world_.now().monotonic;
  const bool with_names = !node_.control().is_witness();  // it must not come to hold data
  if (const auto words = cluster_.question(groups, with_names, now)) {
    ticket_ = hub_.administration().ask_others(*words, ClusterWork::answer_timeout);
    if (ticket_ == 0) cluster_.take_answers({});
    world_.want_turn();
  }
  const state::acl::User* user = reader != nullptr && with_names ? &reader->rules : nullptr;
  return fmt::format(
      R"("now_ms":{},"is_sharded":{},{})", world_.now().wall.ms, node_.groups().map() != nullptr,
      monitor::work_json_fields(cluster_.view(groups, own, now), user, hub_.commands(), detail));
}

std::string WorkWatch::status(const state::Account* account) {
  const state::Account anybody{.name = "", .rules = state::acl::unrestricted_user()};
  return "{" + json_fields(account != nullptr ? account : &anybody, monitor::WorkDetail::all) + "}";
}

std::optional<Payload> WorkWatch::on_question(const std::vector<std::string>& words) {
  if (!ClusterWork::is_question(words)) return {};
  return ClusterWork::answer(words, own_report());
}

bool WorkWatch::on_answers(uint64_t ticket, const std::vector<Payload>& answers) {
  if (ticket != ticket_) return false;
  ticket_ = 0;
  cluster_.take_answers(answers);
  return true;
}

}  // namespace coterie::server
