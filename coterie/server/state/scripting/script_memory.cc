// See script_memory.h.
#include "coterie/server/state/scripting/script_memory.h"

#include <algorithm>
#include <span>
#include <vector>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/scripting/script_host.h"

namespace coterie::state {

namespace {

constexpr uint64_t notice_allowance = 96;  // beside the name of its key
constexpr uint64_t record_allowance = 64;
constexpr uint64_t copied_per_word = 2'048;  // a change copies the nodes on its path in a tree

uint64_t bytes_of_keys(const StateData& state) {
  return state.keyspace.footprint().at(state.feature_level);
}

}  // namespace

ScriptMemory::ScriptMemory(const StateData& state)
    : state_(state),
      bytes_max_(script_bytes_max(state)),
      start_bytes_(state.settings.memory_ceiling > 0 ? bytes_of_keys(state) : 0),
      counts_old_versions_(start_bytes_ > bytes_max_),
      start_revision_(state.revision) {}

void ScriptMemory::before(const Execution::Context& context, const CommandDefinition& command,
                          uint8_t db, script::Words words) {
  pushed_before_ = context.pushed == nullptr ? 0 : context.pushed->size();
  if (!counts_old_versions_ || context.undo == nullptr) return;
  bytes_before_ = bytes_of_keys(state_);
  new_keys_bytes_ = 0;
  for (const KeySpecification& keys : command.keys) {
    if ((keys.flags & (key_ro | key_not_key)) != 0) continue;
    const auto places = find_keys({&keys, 1}, words);
    if (!places) continue;
    for (const size_t place : *places) {
      const Record* record = state_.keyspace.find(db, KeyPlace(words[place]), state_.now_ms);
      if (record == nullptr || record->revision > start_revision_) continue;
      const uint64_t bytes = record->value.footprint().at(state_.feature_level);
      new_keys_bytes_ += record_allowance + bytes;
      if (record->value.is(ValueType::string) || (keys.flags & key_ow) != 0) copies_bytes_ += bytes;
    }
  }
}

void ScriptMemory::after(const Execution::Context& context, const CommandDefinition& command,
                         script::Words words) {
  if (!state_.predates(Old::memory_limits)) count_notices(context, words);
  if (!counts_old_versions_ || context.undo == nullptr) return;
  const uint64_t removed = bytes_before_ - std::min(bytes_before_, bytes_of_keys(state_));
  // A key that was deleted counts with all that it took, its name and deadline included.
  if (command.keys.empty() || new_keys_bytes_ > 0)
    keys_bytes_ += std::max(removed, new_keys_bytes_);
  copies_bytes_ += removed;
  for (const std::string_view word : words) copies_bytes_ += copied_per_word + word.size();
}

void ScriptMemory::count_notices(const Execution::Context& context, script::Words words) {
  if (context.pushed != nullptr) {
    for (const auto& [db, key] : std::span(*context.pushed).subspan(pushed_before_))
      notices_bytes_ += notice_allowance + key.size();
  }
  // The events of a read are not part of the state. Any of its words may have caused two.
  if (context.undo == nullptr && includes(context.event_classes, EventClass::key_miss)) {
    for (const std::string_view word : words.subspan(1))
      notices_bytes_ += 2 * (notice_allowance + word.size());
  }
}

bool ScriptMemory::exceeded() const {
  if (notices_bytes_ > bytes_max_) return true;
  if (!counts_old_versions_) return false;
  // Old versions may fill the room that the data leave below the ceiling. So a script can always
  // delete keys, since what it keeps of them is what the data lose.
  const uint64_t old_bytes = std::min({start_bytes_, keys_bytes_, copies_bytes_});
  const uint64_t elsewhere = state_.budget == nullptr ? 0 : state_.budget->shares.node.elsewhere;
  const uint64_t ceiling =
      std::max(bytes_above(state_.settings.memory_ceiling, elsewhere), start_bytes_);
  return old_bytes > bytes_max_ + ceiling - std::min(ceiling, bytes_of_keys(state_));
}

ScriptAccesses::ScriptAccesses(const StateData& state)
    : activity_(state.activity != nullptr && state.activity->lists_accesses ? state.activity
                                                                            : nullptr) {
  if (activity_ == nullptr) return;
  first_ = counted_ = activity_->accesses.size();
  bytes_max_ = script_bytes_max(state) / 4;
}

void ScriptAccesses::after_command() {
  if (activity_ == nullptr) return;
  std::vector<KeyAccess>& accesses = activity_->accesses;
  for (const KeyAccess& access : std::span(accesses).subspan(counted_))
    bytes_ += sizeof access + access.key.size();
  if (bytes_ > bytes_max_) accesses.resize(first_);
  counted_ = accesses.size();
}

void ScriptAccesses::finish(script::Words declared_keys) {
  if (activity_ == nullptr) return;
  if (bytes_ > bytes_max_) return activity_->list(KeyAccess::Kind::all_changed);
  const auto accesses = std::span(activity_->accesses).subspan(first_);
  if (std::ranges::count(accesses, KeyAccess::Kind::read, &KeyAccess::kind) == 0) return;
  for (const std::string_view key : declared_keys) activity_->list(KeyAccess::Kind::read, key);
}

}  // namespace coterie::state
