// See key_filter.h.
#include "coterie/operate/backup/key_filter.h"

#include <algorithm>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup {

namespace {

bool depends_on_all_keys(const state::StateData& state) {
  return state.shard != nullptr || !state.keyspace.indexes().empty() ||
         (state.settings.maxmemory > 0 &&
          state.settings.policy() != state::EvictionPolicy::noeviction);
}

int64_t first_deadline_of(const state::Record& record) {
  return record.has_field_deadlines()
             ? std::min(record.deadline_ms(), record.value.field_deadlines().first_ms)
             : record.deadline_ms();
}

}  // namespace

bool KeyFilter::asks_for_another_replay() {
  if (!needs_more_ && !needs_all_) return false;
  replay_ = replay_ == Replay::learning && !needs_all_ ? Replay::sparing : Replay::whole;
  thinned_.reset();
  first_deadline_ms_ = INT64_MAX;
  needs_more_ = needs_all_ = false;
  return true;
}

bool KeyFilter::omits(const state::StateData& state, uint8_t db, const state::Record& record) {
  // A database keeps one record, since an empty one would give other answers.
  if (replay_ == Replay::whole || state.keyspace.memory_bytes() < kept_bytes_ ||
      state.keyspace.records(db) == 1 || depends_on_all_keys(state))
    return false;
  const std::string_view key = record.key();
  if (wants_(db, key) || used_.contains(hash_of(key, db)) || first_deadline_of(record) <= end_ms_ ||
      state::find_feed(state, db, key) != nullptr)
    return false;
  thinned_.set(db);
  first_deadline_ms_ = std::min(first_deadline_ms_, first_deadline_of(record));
  return true;
}

bool KeyFilter::watch(const state::State& state, const std::function<void()>& apply) {
  is_watching_ = true;
  apply();
  is_watching_ = false;
  end_ms_ = std::max(end_ms_, state.now_ms());
  needs_more_ |= first_deadline_ms_ <= state.now_ms();
  needs_all_ |= depends_on_all_keys(state.data()) || (needs_more_ && replay_ != Replay::learning);
  return !needs_all_;
}

// While it is learning, a key that it knows already has asked for another replay before.
void KeyFilter::misses(uint8_t db, std::string_view key) {
  if (is_watching_ && thinned_[db] && !wants_(db, key))
    needs_more_ |= used_.insert(hash_of(key, db)).second;
}

}  // namespace coterie::backup
