// See transaction.h.
#include "coterie/server/state/data/transaction.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

namespace {
constexpr size_t count_bytes = 4;
constexpr size_t guard_bytes_least = 1 + 8 + 4;

// Coming into its database by SWAPDB is a change of the key. 0: it is absent.
Revision last_change(const StateData& state, uint8_t db, const Record* record) {
  return record == nullptr ? Revision{} : std::max(record->revision, state.creations.last_swap(db));
}
}  // namespace

uint64_t seen(const StateData& state, uint8_t db, std::string_view key) {
  const Record* record = state.keyspace.find(db, KeyPlace(key), state.now_ms);
  const Revision revision = last_change(state, db, record);
  if (record != nullptr && record->has_expired_fields(state.now_ms) &&
      state.has(Feature::exact_watches))
    return revision.value | seen_with_expired_fields;
  if (revision || state.predates(Old::creations)) return revision.value;
  return state.revision.value | seen_absent;
}

bool unchanged(const StateData& state, const Guard& guard) {
  const KeyPlace place(guard.key);
  const Record* record = state.keyspace.find(guard.db, place, state.now_ms);
  // Fields are gone at their deadline, but the revision moves only when they are removed.
  if (record != nullptr && record->has_expired_fields(state.now_ms)) return false;
  const uint64_t now = last_change(state, guard.db, record).value;
  const bool was_absent = guard.seen == 0 || (guard.seen & seen_absent) != 0;
  if (state.predates(Old::creations) || !was_absent) return now == guard.seen;
  if (now != 0) return false;
  // One seen at level 1 says no revision: it counts as seen before all.
  return !state.creations.since(guard.db, place, Revision(guard.seen & ~seen_absent));
}

bool changed(const StateData& state, const Guard& guard, Revision slots_arrived) {
  const KeyPlace place(guard.key);
  const Record* record = state.keyspace.find(guard.db, place, state.now_ms);
  const Revision then(guard.seen & ~seen_absent);
  if (!then || (guard.seen & seen_absent) != 0)
    return record != nullptr || state.creations.certainly_since(guard.db, place, then);
  if (record == nullptr) return true;
  if ((guard.seen & seen_with_expired_fields) != 0) return false;
  // An earlier SWAPDB has another revision in each group.
  return record->revision > then || record->has_expired_fields(state.now_ms) ||
         state.creations.last_swap(guard.db) > std::max(then, slots_arrived);
}

std::string encode_guards(const std::vector<Guard>& guards) {
  std::string out(count_bytes, '\0');
  store_le(out.data(), static_cast<uint32_t>(guards.size()));
  for (const Guard& guard : guards) {
    COTERIE_ASSERT(guard.db < databases && guard.key.size() <= UINT32_MAX);
    char fixed[guard_bytes_least];
    store_le(fixed, guard.db);
    store_le(fixed + 1, guard.seen);
    store_le(fixed + 9, static_cast<uint32_t>(guard.key.size()));
    out.append(fixed, sizeof fixed);
    out.append(guard.key);
  }
  return out;
}

Result<std::vector<Guard>> decode_guards(std::string_view bytes) {
  if (bytes.size() < count_bytes)
    return fail(Fault::corrupt, "transaction without a number of guards");
  const auto count = load_le<uint32_t>(bytes.data());
  bytes.remove_prefix(count_bytes);
  if (count > bytes.size() / guard_bytes_least) {
    return fail(Fault::corrupt, "transaction with an impossible number of guards");
  }
  std::vector<Guard> guards;
  guards.reserve(count);
  for (uint32_t i = 0; i < count; ++i) {
    if (bytes.size() < guard_bytes_least)
      return fail(Fault::corrupt, "transaction with a cut guard");
    const auto db = load_le<uint8_t>(bytes.data());
    const auto seen_then = load_le<uint64_t>(bytes.data() + 1);
    const size_t key_bytes = load_le<uint32_t>(bytes.data() + 9);
    bytes.remove_prefix(guard_bytes_least);
    if (db >= databases || key_bytes > bytes.size())
      return fail(Fault::corrupt, "transaction with a bad guard");
    guards.push_back({db, std::string(bytes.substr(0, key_bytes)), seen_then});
    bytes.remove_prefix(key_bytes);
  }
  if (!bytes.empty()) return fail(Fault::corrupt, "transaction with bytes after its guards");
  return guards;
}

}  // namespace coterie::state
