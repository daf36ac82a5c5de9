// See prefix_meter.h. The steps of the pass are here too, although they belong to the Keyspace.
#include "coterie/server/state/keyspace/prefix_meter.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

namespace {

constexpr uint64_t places_in_slot = uint64_t{1} << 32;

uint64_t position_of_key(uint16_t slot, std::string_view key) {
  return slot * places_in_slot + RecordTraits::place({key});
}

}  // namespace

PrefixMeter::PrefixMeter(std::vector<Prefix> prefixes, Pass pass, const PrefixMeter* before)
    : pass_(pass) {
  set_prefixes(std::move(prefixes));
  for (size_t i = 0; before != nullptr && i < table_->prefixes.size(); ++i) {
    const size_t old = before->find(prefix(i).text);
    for (uint8_t db = 0; old != none && db < databases; ++db) {
      if (before->bytes(old, db) != Footprint()) counter(i, db) = before->bytes(old, db);
    }
  }
}

void PrefixMeter::set_prefixes(std::vector<Prefix> prefixes) {
  const auto any_is = [&](Phase phase) {
    return std::ranges::any_of(prefixes, [&](const Prefix& one) { return one.phase == phase; });
  };
  if (!any_is(Phase::counting)) pass_.position = 0;
  std::vector<size_t> parents(prefixes.size());
  for (size_t i = 0; i < prefixes.size(); ++i) {
    if (prefixes[i].phase == Phase::waiting && pass_.position == 0)
      prefixes[i].phase = Phase::counting;
    size_t& parent = parents[i] = i == 0 ? none : i - 1;
    while (parent != none && !prefixes[i].text.starts_with(prefixes[parent].text))
      parent = parents[parent];
  }
  counting_ = any_is(Phase::counting);
  table_ = std::make_shared<const Table>(Table{std::move(prefixes), std::move(parents)});
}

// Every prefix of the key is this one or a prefix of it.
size_t PrefixMeter::last_up_to(std::string_view key) const {
  const std::vector<Prefix>& all = table_->prefixes;
  const auto above = std::partition_point(all.begin(), all.end(),
                                          [&](const Prefix& one) { return one.text <= key; });
  return above == all.begin() ? none : static_cast<size_t>(above - all.begin()) - 1;
}

size_t PrefixMeter::find(std::string_view text) const {
  const size_t number = last_up_to(text);
  return number != none && prefix(number).text == text ? number : none;
}

Footprint& PrefixMeter::counter(size_t number, uint8_t db) {
  bytes_[db].resize(table_->prefixes.size());
  return bytes_[db][number];
}

void PrefixMeter::change(uint8_t db, uint16_t slot, std::string_view key, Footprint growth) {
  const bool passed = counting_ && position_of_key(slot, key) < pass_.position;
  each_prefix_of(key, [&](size_t i) {
    const Phase phase = prefix(i).phase;
    if (phase == Phase::counted || (phase == Phase::counting && passed)) counter(i, db) += growth;
  });
}

void PrefixMeter::swap(uint8_t db, uint8_t other) { bytes_[db].swap(bytes_[other]); }

void PrefixMeter::count(uint8_t db, std::string_view key, Footprint bytes) {
  each_prefix_of(key, [&](size_t i) {
    if (prefix(i).phase == Phase::counting) counter(i, db) += bytes;
  });
}

void PrefixMeter::advance_to(uint64_t position) {
  pass_.position = position;
  if (position < end_position) return;
  std::vector<Prefix> prefixes = table_->prefixes;
  for (Prefix& one : prefixes) {
    if (one.phase == Phase::counting) one.phase = Phase::counted;
  }
  set_prefixes(std::move(prefixes));
}

void PrefixMeter::add_to(Digest& digest) const {
  digest.add(pass_.position);
  digest.add(pass_.step_keys);
  for (size_t i = 0; i < table_->prefixes.size(); ++i) {
    digest.add(static_cast<uint64_t>(prefix(i).phase));
    for (uint8_t db = 0; db < databases; ++db) digest.add(bytes(i, db).nominal);
  }
}

PrefixMeter& Keyspace::meter_for_write() {
  if (meter_.use_count() > 1) meter_ = std::make_shared<PrefixMeter>(*meter_);
  return *meter_;
}

// How far a step gets is format: it decides when a new quota begins to refuse writes. A slot that
// has more keys than the step may take, as with hash tags, is divided by the keys' hashes.
void Keyspace::count_for_meter() {
  PrefixMeter& own = meter_for_write();
  uint64_t position = own.pass().position;
  for (uint64_t left = own.pass().step_keys; left > 0 && position < PrefixMeter::end_position;) {
    const auto slot = static_cast<uint16_t>(position / places_in_slot);
    uint64_t keys = 0;
    uint16_t next_slot = slots;
    for (uint8_t db = 0; db < databases; ++db) {
      if (records(db) == 0) continue;
      keys += slot_size(db, slot);
      next_slot = std::min(next_slot, next_used_slot(db, slot));
    }
    const uint64_t from = position % places_in_slot;
    const uint64_t until =
        keys <= left ? places_in_slot : from + std::max<uint64_t>(places_in_slot * left / keys, 1);
    for (uint8_t db = 0; db < databases; ++db) {
      const SlotTable* table = slot_table(db, slot);
      if (table == nullptr) continue;
      table->visit(table->rank_of_place(from), [&](const SharedRecord& record) {
        if (until < places_in_slot && RecordTraits::place({record->key()}) >= until) return false;
        own.count(db, record->key(), footprint_of(*record) + footprint_in_indexes(db, *record));
        return true;
      });
    }
    left -= std::min(left, keys);
    position = until < places_in_slot ? slot * places_in_slot + until : next_slot * places_in_slot;
  }
  own.advance_to(position);
}

}  // namespace coterie::state
