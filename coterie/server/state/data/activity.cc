// See activity.h.
#include "coterie/server/state/data/activity.h"

#include "coterie/base/random.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

namespace {
// A key that is read all the time is reported once in such a period, and when its frequency rises.
constexpr int64_t report_period_ms = 250;

const Record* find_record(const StateData& state, uint8_t db, std::string_view key) {
  return db < databases ? state.keyspace.find(db, KeyPlace(key), state.now_ms) : nullptr;
}
}  // namespace

void Activity::list(KeyAccess::Kind kind, std::string_view key) {
  if (kind == KeyAccess::Kind::all_changed && !accesses.empty() && accesses.back().kind == kind)
    return;  // FLUSHALL says it for each database
  if (lists_accesses) accesses.push_back({kind, origin, std::string(key)});
}

void Activity::changed_unasked(std::string_view key, EventClass why) {
  if (why == EventClass::expired) ++counters.expired;
  if (why == EventClass::evicted) ++counters.evicted;
  changed(key);
  if (lists_accesses) accesses.back().origin = {};
}

void Activity::count_use(uint8_t db, std::string_view key, KeyUsage& usage,
                         const ClusterSettings& settings) {
  if (usage.last_ms() == 0) return usage.set(now_ms);  // its creation
  bool worth_reporting = usage.last_ms() / report_period_ms != now_ms / report_period_ms;
  uint8_t frequency = usage.frequency(now_ms, settings.lfu_decay_time);
  if (goes_by_frequency(settings.policy()) && frequency < UINT8_MAX) {
    const int64_t steps = std::max(frequency - KeyUsage::frequency_of_new_key, 0);
    if (mix_seed(++chance, 0) % static_cast<uint64_t>(steps * settings.lfu_log_factor + 1) == 0) {
      ++frequency;
      worth_reporting = true;
    }
  }
  usage.set(now_ms, frequency);
  const bool needed = goes_by_frequency(settings.policy()) || goes_by_recency(settings.policy());
  // What stands in the log every node sees for itself.
  if (needed && worth_reporting && !origin.session)
    uses.push_back({db, frequency, std::string(key)});
}

// Each node raises the frequency by its own reads, and all go on from the highest.
void Activity::used_elsewhere(const StateData& state, const KeyUse& use) const {
  const Record* record = find_record(state, use.db, use.key);
  if (record == nullptr) return;
  const uint8_t own = record->usage.frequency(now_ms, state.settings.lfu_decay_time);
  record->usage.set(now_ms, std::max(own, use.frequency));
}

void name_read(const StateData& state, uint64_t number) {
  if (Activity* activity = state.activity) activity->origin = {.session = {}, .number = number};
}

const KeyUsage* find_usage(const StateData& state, uint8_t db, std::string_view key) {
  const Record* record = find_record(state, db, key);
  return record != nullptr ? &record->usage : nullptr;
}

}  // namespace coterie::state
