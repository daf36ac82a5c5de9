// See view_judge.h.
#include "coterie/tools/trial/changes/view_judge.h"

#include <algorithm>
#include <cstdlib>
#include <functional>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/feed_outbox.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial {

ViewJudge::ViewJudge(Oracle& oracle) : oracle_(oracle) {
  oracle_.follow(std::bind_front(&ViewJudge::executed, this));
  oracle_.follow_steps(std::bind_front(&ViewJudge::stepped, this));
}

bool ViewJudge::is_sharded() const { return oracle_.state().data().shard != nullptr; }

// Each group adds its own keys to a view, as they are at the time of that view.
void ViewJudge::stepped(const state::Step& step, const state::State& group, int64_t now_ms) {
  const auto* opening = std::get_if<state::OpenViewStep>(&step);
  if (opening == nullptr) return;
  state::StateData data = group.data();
  data.now_ms = opening->time_ms;
  const state::State then = unobserved_copy(state::State(std::move(data)));
  Opened& opened = views_[opening->id];
  opened.keys.merge(read_keys(then, opening->db, opening->prefixes));
  opened.has_backlog |= then.data().keyspace.next_deadline_ms() <= opening->time_ms;
  // The view's position was fixed when all keys were locked. Expired ones may have been removed since.
  const uint64_t locked_at = state::clock_of_locked_key(group.data(), "any");
  for (const state::WaitingEntries& waiting : state::waiting_entries(group.data()))
    opened.has_backlog |= waiting.clock >= locked_at;
  opened.deadline_ms = std::max(opened.deadline_ms, now_ms + opening->ttl_ms);
}

const ViewJudge::Opened* ViewJudge::find(const std::string& id) const {
  const auto found = views_.find(id);
  const bool is_open =
      found != views_.end() && found->second.deadline_ms > oracle_.state().now_ms();
  return is_open ? &found->second : nullptr;
}

bool ViewJudge::has_entry_at(const std::string& feed, const std::string& position) const {
  const std::string id = position.substr(position.find(':') + 1);
  return !value_from(unobserved_copy(oracle_.state()), 0, {"XRANGE", feed, id, id})
              .elements.empty();
}

// The readers send VIEW OPEN FEED feed TTL ms.
void ViewJudge::executed(const workload::model::Command& command, const resp::Value& reply,
                         int64_t now_ms) {
  if (command.name == "view|open" && !reply.is_error() && command.args.at(0) != "FEED") {
    unjudged_.insert(field_named(reply, "id"));  // a visitor's, whose dialogue judges it
  } else if (command.name == "view|open" && !reply.is_error()) {
    std::erase_if(views_, [&](const auto& one) { return one.second.deadline_ms <= now_ms; });
    const state::State state = unobserved_copy(oracle_.state());
    const int64_t ttl_ms = std::atoll(command.args.at(3).c_str());
    Opened opened{read_keys(state, command.db, prefixes_.at(command.args.at(1))),
                  state.data().keyspace.next_deadline_ms() <= now_ms, ttl_ms, now_ms + ttl_ms};
    if (!views_.emplace(field_named(reply, "id"), std::move(opened)).second)
      fail("two views have the same id");
  }
  if (command.name != "view|renew" && command.name != "view|close") return;
  const std::string& id = command.args.at(0);
  if (unjudged_.contains(id)) return;
  const bool closes = command.name == "view|close";
  const bool is_open = find(id) != nullptr;
  if (is_open != (closes ? reply.integer == 1 : !reply.is_error())) {
    fail(fmt::format("{} is answered {} although the lease {}", describe(command),
                     resp::describe(reply), is_open ? "is running" : "has ended"));
  }
  if (is_open) views_.at(id).deadline_ms = closes ? now_ms : now_ms + views_.at(id).ttl_ms;
}

}  // namespace coterie::trial
