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

// A follower that loses its link before each proof adds one every time.
constexpr size_t possible_copies_max = 4;
// A follower that is further behind gains more from getting only the newest version of each key.
constexpr int64_t collecting_ms_max = 10'000;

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
  const FollowedCopy acknowledged = std::exchange(own.frozen, freeze_for_followers(state));
  own.began_with.clear();
  // A first iteration is a full copy, which cannot be dropped, unless it inherits.
  if (iteration == own.iteration + 1) own.began_with = {iteration == 1 ? own.frozen : acknowledged};
  own.iteration = iteration;
  own.used_at = Instant::never();
  while (own.by_offset.size() > 1) own.by_offset.erase(own.by_offset.begin());
  for (auto& [offset, place] : own.by_offset) place.possible = {place.copy};
  if (!own.parent.empty()) histories_.erase(std::exchange(own.parent, {}));
  if (const auto found = collections_.find(history); found != collections_.end()) {
    BulkCommands closed = std::move(found->second.open);
    found->second = {.until_ms = state.now_ms + collecting_ms_max,
                     .made_bytes = 0,
                     .open = {},
                     .closed = std::move(closed)};
  }
}

// The parent stays for now, because the follower may never learn its new id.
void SyncMarks::inherit(std::string_view history, std::string_view parent, uint64_t offset) {
  const auto found = histories_.find(history);
  if (found == histories_.end()) return;
  History& own = found->second;
  own.parent = parent;
  own.began_with = at_offset(parent, offset);
  if (!own.began_with.empty()) own.by_offset[offset] = {own.began_with.back(), own.began_with};
  keep(parent);
}

void SyncMarks::end_iteration(std::string_view history, uint64_t iteration, uint64_t offset) {
  const FollowedCopy copy = frozen_for(history, iteration);
  if (copy == nullptr) return;
  History& own = histories_.find(history)->second;
  std::vector<FollowedCopy> possible = own.began_with;
  if (!possible.empty() && possible.back() != copy) possible.push_back(copy);
  if (possible.size() > possible_copies_max) possible.clear();
  own.by_offset[offset] = {copy, std::move(possible)};
}

FollowedCopy SyncMarks::frozen_for(std::string_view history, uint64_t iteration) const {
  const auto own = histories_.find(history);
  return own != histories_.end() && own->second.iteration == iteration ? own->second.frozen
                                                                       : nullptr;
}

std::vector<FollowedCopy> SyncMarks::at_offset(std::string_view history, uint64_t offset) const {
  const auto own = histories_.find(history);
  if (own == histories_.end()) return {};
  const auto& places = own->second.by_offset;
  if (const auto proved = places.find(offset - acknowledgement_request.size());
      proved != places.end())
    return {proved->second.copy};
  const auto found = places.find(offset);
  return found != places.end() ? found->second.possible : std::vector<FollowedCopy>();
}

void SyncMarks::collect_for(std::string_view history) { collections_[std::string(history)]; }

void SyncMarks::stop_collecting(std::string_view history) {
  collections_.erase(std::string(history));
}

// Each one costs two more comparisons of all slots, and keeps old versions in memory.
void SyncMarks::add(const std::shared_ptr<const BulkCommand>& command) {
  constexpr size_t few = 32, commands_max = 1'024;
  constexpr uint64_t large_bytes = 32u << 10, made_bytes_max = 256u << 20;
  for (auto& [history, own] : collections_) {
    if (command->before->now_ms > own.until_ms || own.made_bytes > made_bytes_max ||
        own.open.size() >= (command->effect_bytes < large_bytes ? few : commands_max))
      continue;
    own.made_bytes += command->made_bytes;
    own.open.push_back(command);
  }
}

BulkCommands SyncMarks::take_bulk_commands(std::string_view history) {
  const auto own = collections_.find(history);
  return own != collections_.end() ? std::exchange(own->second.closed, {}) : BulkCommands();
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
