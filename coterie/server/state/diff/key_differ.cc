// See key_differ.h.
#include "coterie/server/state/diff/key_differ.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace coterie::state {

namespace {

constexpr uint64_t renamed_bytes_least = 4'096;  // a smaller value is quickly sent again
constexpr uint64_t hashed_bytes_in_work = 64;

uint64_t size_distance(uint64_t a, uint64_t b) { return std::max(a, b) - std::min(a, b); }

const Record* record_of_key(const Keyspace::SlotTable& table, std::string_view key) {
  const SharedRecord* found = table.find(RecordTraits::Probe{key});
  return found != nullptr ? found->get() : nullptr;
}

}  // namespace

bool KeyDiffer::resume(WorkBudget& work, const RenameEncoder& rename, const KeyEncoder& encode) {
  if (!survey(work) || !match(work, rename)) return false;
  const size_t first = yielded_.table;
  const bool has_ended = walk(yielded_, work, encode);
  for (size_t i = first; i < yielded_.table; ++i) tables_[i].before.clear();
  return has_ended;
}

void KeyDiffer::visit_ahead(const std::function<bool(const Record&)>& visit) const {
  bool more = true;
  for (size_t i = yielded_.table; i < tables_.size() && more; ++i) {
    tables_[i].after.visit(i == yielded_.table ? yielded_.at.after : 0,
                           [&](const SharedRecord& record) { return more = visit(*record); });
  }
}

bool KeyDiffer::walk(Position& position, WorkBudget& work, const KeyEncoder& visit) {
  // A record that a frozen table shares is copied before it changes.
  const auto same = [](const SharedRecord& a, const SharedRecord& b) { return a.get() == b.get(); };
  for (; position.table < tables_.size(); position = {position.table + 1}) {
    const Table& table = tables_[position.table];
    const auto visit_records = [&](const SharedRecord* old, const SharedRecord* now) {
      return visit(table.db, old != nullptr ? old->get() : nullptr,
                   now != nullptr ? now->get() : nullptr);
    };
    if (!table.before.shares_all_with(table.after) &&
        !visit_changes(table.before, table.after, position.at, work, same, visit_records))
      return false;
  }
  return true;
}

bool KeyDiffer::survey(WorkBudget& work) {
  return walk(surveyed_, work, [&](uint8_t, const Record* old, const Record* now) {
    const uint64_t old_bytes = old != nullptr ? old->value.content_bytes() : 0;
    const uint64_t new_bytes = now != nullptr ? now->value.content_bytes() : 0;
    // A key that is renamed away is often made anew at once.
    if (old_bytes >= renamed_bytes_least && new_bytes < old_bytes / 2)
      departures_.push_back({surveyed_.table, SharedRecord(old)});
    if (new_bytes >= renamed_bytes_least) arrivals_.push_back({surveyed_.table, SharedRecord(now)});
    return true;
  });
}

bool KeyDiffer::match(WorkBudget& work, const RenameEncoder& rename) {
  for (; !departures_.empty() && !arrivals_.empty(); departures_.pop_back()) {
    const auto likeness = likeness_of(departures_.back(), work);
    if (!likeness) return false;
    sources_.emplace(*likeness, departures_.back());
  }
  for (; !sources_.empty() && !arrivals_.empty(); arrivals_.pop_back()) {
    const auto likeness = likeness_of(arrivals_.back(), work);
    if (!likeness) return false;
    rename_nearest(arrivals_.back(), *likeness, rename);
  }
  departures_.clear();
  arrivals_.clear();
  sources_.clear();
  return true;
}

auto KeyDiffer::likeness_of(const PlacedRecord& one, WorkBudget& work) const
    -> std::optional<Likeness> {
  if (!work.has_room()) return std::nullopt;
  const Value& value = one.record->value;
  const auto digest = digest_in_steps(value, work, [&] { return value.digest(); });
  if (!digest) return std::nullopt;
  // A string keeps no digest, and is read in one step.
  work.charge(WorkBudget::work_of_edit +
              (value.is(ValueType::string) ? value.string_size() / hashed_bytes_in_work : 0));
  return Likeness{tables_[one.table].db, value.type(), value.content_bytes(), *digest};
}

void KeyDiffer::rename_nearest(const PlacedRecord& arrival, const Likeness& likeness,
                               const RenameEncoder& rename) {
  const auto [db, type, bytes, digest] = likeness;
  const std::string_view key = arrival.record->key();
  Keyspace::SlotTable& target = tables_[arrival.table].before;
  const Record* replaced = record_of_key(target, key);
  // A source must be equal, or closer in size than the value that the key has had.
  uint64_t distance = bytes / 4;
  if (replaced != nullptr && replaced->value.is(type))
    distance = std::min(distance, size_distance(replaced->value.content_bytes(), bytes));
  auto nearest = sources_.find(likeness);
  if (nearest == sources_.end()) {
    const auto above = sources_.lower_bound(likeness);
    for (const auto one : {above, above == sources_.begin() ? above : std::prev(above)}) {
      if (one == sources_.end()) continue;
      const auto [own_db, own_type, own_bytes, own_digest] = one->first;
      if (own_db != db || own_type != type || size_distance(own_bytes, bytes) >= distance) continue;
      distance = size_distance(own_bytes, bytes);
      nearest = one;
    }
  }
  if (nearest == sources_.end()) return;
  const PlacedRecord source = std::move(sources_.extract(nearest).mapped());
  const Record& from = *source.record;
  Keyspace::SlotTable& origin = tables_[source.table].before;
  if (record_of_key(origin, from.key()) != &from) return;  // an earlier rename has replaced it

  SharedRecord moved;
  moved.assign(key, Value(from.value), from.deadline_ms()).revision = arrival.record->revision;
  if (!rename({db, from, *moved, replaced})) return;
  origin.erase(RecordTraits::Probe{from.key()});
  target.erase(RecordTraits::Probe{key});
  target.insert(std::move(moved));
}

std::optional<uint64_t> digest_in_steps(const Value& value, WorkBudget& work,
                                        const std::function<uint64_t()>& digest) {
  constexpr uint64_t bytes_in_step = 256 << 10;
  const uint64_t element_bytes =
      value.content_bytes() / std::max<uint64_t>(value.elements(), 1) + 64;
  const auto allowed = static_cast<int64_t>(bytes_in_step / element_bytes + 1);
  do {
    tree::digest_allowance = {.elements = allowed};
    const uint64_t result = digest();
    const tree::DigestAllowance left = std::exchange(tree::digest_allowance, {});
    if (!left.interrupted) return result;
    const auto elements = static_cast<uint64_t>(allowed - left.elements);
    work.charge(elements * element_bytes / hashed_bytes_in_work + 1);
  } while (work.has_room());
  return std::nullopt;
}

}  // namespace coterie::state
