// See oracle.h. What it knows about the keys that clients watch or cache.
#include <algorithm>

#include "coterie/tools/trial/checks/oracle.h"

namespace coterie::trial {

namespace {
const state::Record* record_of(const workload::model::Key& key, const state::StateData& data) {
  return data.keyspace.find(static_cast<uint8_t>(key.first), state::KeyPlace(key.second),
                            data.now_ms);
}
}  // namespace

// A local WATCH reads a replica that may lag. With shards, that can be one on another node.
Oracle::Position Oracle::start_of_watch(NodeId node) const {
  Position start = shared_.position_;
  if (!shared_.watches_are_local) return start;
  for (const Oracle* group : shared_.oracles_) {
    for (const auto& [holder, progress] : group->progress_) {
      if ((holder == node || is_sharded()) && progress.applied < group->state().applied())
        start = std::min(start, group->end_of(progress.applied));
    }
  }
  return start;
}

bool Oracle::changed(const workload::model::Key& key, Position after, Position up_to) const {
  const auto found = shared_.changes_.find(key);
  if (found == shared_.changes_.end()) return false;
  const auto next = std::ranges::upper_bound(found->second, after);
  return next != found->second.end() && *next <= up_to;
}

// The models do not report every removal of a key that is locked or on the move.
bool Oracle::may_have_changed(const workload::model::Key& key, Position since) const {
  const auto written = shared_.written_.find(key.second);
  if (written == shared_.written_.end()) return false;
  if (std::max(written->second, shared_.swapped_) >= since) return true;
  return std::ranges::none_of(shared_.oracles_, [&](const Oracle* oracle) {
    const state::Record* record = record_of(key, oracle->state().data());
    return record != nullptr && !record->has_field_deadlines();
  });
}

bool Oracle::is_plainly_unchanged(const workload::model::Key& key, Position since) const {
  if (shared_.swapped_ != 0 || may_have_changed(key, since)) return false;
  return std::ranges::any_of(shared_.oracles_, [&](const Oracle* oracle) {
    const state::Record* record = record_of(key, oracle->state().data());
    return record != nullptr && !record->value.is(state::ValueType::hash);
  });
}

}  // namespace coterie::trial
