// See sync_marks.h.
#include "coterie/server/state/changes/sync_marks.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition sync_mark_definitions[] = {
    {.number = sync_mark_number,
     .name = "follower-mark",
     .arity = -4,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .reach = Reach::keys,
     .traits = trait_needs_no_disk,
     .family = Family::internal,
     .summary = "Tells all nodes which data a following Redis is sent.",
     .arguments = "history round (FREEZE [parent offset] | END offset | DROP)"},
};

}  // namespace

void SyncMarks::freeze(std::string_view history, uint64_t iteration, const StateData& state) {
  if (histories_.size() == histories_max && !histories_.contains(history)) {
    histories_.erase(std::ranges::min_element(histories_, {},
                                              [](const auto& one) { return one.second.used_at; }));
  }
  History& own = histories_[std::string(history)];
  if (iteration <= own.iteration) return;
  FollowedData data{state.keyspace, state.libraries, state.now_ms, state.stored_values};
  data.keyspace.release_deadlines();
  own.iteration = iteration;
  own.frozen = std::make_shared<const FollowedData>(std::move(data));
  own.used_at = Instant::never();
  while (own.by_offset.size() > 1) own.by_offset.erase(own.by_offset.begin());
  if (!own.parent.empty()) histories_.erase(std::exchange(own.parent, {}));
}

// The parent stays for now, because the follower may never learn its new id.
void SyncMarks::inherit(std::string_view history, std::string_view parent, uint64_t offset) {
  const auto own = histories_.find(history);
  if (own == histories_.end()) return;
  own->second.parent = parent;
  if (FollowedCopy copy = at_offset(parent, offset))
    own->second.by_offset[offset] = std::move(copy);
  keep(parent);
}

void SyncMarks::end_iteration(std::string_view history, uint64_t iteration, uint64_t offset) {
  if (FollowedCopy copy = frozen_for(history, iteration))
    histories_.find(history)->second.by_offset[offset] = std::move(copy);
}

FollowedCopy SyncMarks::frozen_for(std::string_view history, uint64_t iteration) const {
  const auto own = histories_.find(history);
  return own != histories_.end() && own->second.iteration == iteration ? own->second.frozen
                                                                       : nullptr;
}

FollowedCopy SyncMarks::at_offset(std::string_view history, uint64_t offset) const {
  const auto own = histories_.find(history);
  if (own == histories_.end()) return nullptr;
  const auto& copies = own->second.by_offset;
  auto found = copies.find(offset);
  if (found == copies.end()) found = copies.find(offset - acknowledgement_request.size());
  return found != copies.end() ? found->second : nullptr;
}

bool SyncMarks::keep(std::string_view history) {
  const auto own = histories_.find(history);
  if (own != histories_.end()) own->second.used_at = Instant::never();
  return own != histories_.end();
}

void SyncMarks::forget_unused(Instant now, Duration limit) {
  for (auto& [id, history] : histories_) history.used_at = std::min(history.used_at, now);
  std::erase_if(histories_, [&](const auto& one) { return now - one.second.used_at > limit; });
}

void apply_sync_mark(const StateData& state, std::span<const std::string_view> args,
                     ReplyBuilder& reply) {
  const bool ends = args.size() == 4, drops = args.size() == 3 && args[2] == "DROP";
  uint64_t iteration = 0, offset = 0;
  if (args.size() > 5 || (!drops && args[2] != (ends ? "END" : "FREEZE")) ||
      !parse_unsigned(args[1], iteration) ||
      (args.size() > 3 && !parse_unsigned(args.back(), offset)))
    return reply.error(errors::syntax);
  if (state.shard != nullptr && !state.shard->owned.all()) return reply.error(several_groups_error);
  reply.simple("OK");
  SyncMarks* marks = state.observer != nullptr ? state.observer->sync_marks : nullptr;
  if (marks == nullptr) return;
  if (drops) return marks->drop(args[0]);
  if (ends) return marks->end_iteration(args[0], iteration, offset);
  marks->freeze(args[0], iteration, state);
  if (args.size() == 5) marks->inherit(args[0], args[3], offset);
}

std::span<const CommandDefinition> sync_mark_commands() { return sync_mark_definitions; }

}  // namespace coterie::state
