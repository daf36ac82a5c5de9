// See probes.h.
#include "coterie/server/shard/router/probes.h"

#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

void Probes::ask(const std::set<GroupId>& asked, bool with_slots,
                 std::function<void(Answers)> done) {
  static constexpr std::string_view argument[] = {"slots"};
  const GroupRead read{.command = state::command_by_number(state::probe_group_number),
                       .args = std::span(argument).first(with_slots ? 1 : 0)};
  fanout_ = std::make_shared<Fanout>(Fanout{asked, std::move(done)});
  for (const GroupId group : asked) {
    const auto take = [this, group, with_slots,
                       weak = std::weak_ptr(fanout_)](const Response& reply) {
      const std::shared_ptr<Fanout> fanout = weak.lock();
      if (fanout == nullptr || !fanout->done) return;
      std::optional<state::GroupProbe> probe = state::decode_group_probe(reply);
      if (probe) {
        // This node's own replica may have served the read in the middle of an entry.
        if (group == state::control_group)
          probe = state::probe_group(groups_.snapshot(group)->data(), with_slots);
        fanout->answers.emplace(group, *std::move(probe));
        fanout->missing.erase(group);
        if (!fanout->missing.empty()) return;
      } else {
        fanout->missing = {group};
      }
      std::exchange(fanout->done, nullptr)(std::move(fanout->answers));
    };
    groups_.read(group, read, take);
  }
}

GroupId Probes::missing() const {
  return fanout_ == nullptr || fanout_->missing.empty() ? GroupId() : *fanout_->missing.begin();
}

}  // namespace coterie::shard
