// See partial_digest.h.
#include "coterie/server/state/snapshot/partial_digest.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/tree_digest.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/keyspace/prefix_meter.h"

namespace coterie::state {

namespace {

constexpr unsigned slot_ranges = state_parts - 1;
// Reaching a record or an element in memory takes about as long as hashing this many bytes.
constexpr uint64_t element_overhead_bytes = 128;

// Runs `digest` until the trees have read about `elements`. They keep what they have computed, so
// the next call gets further. None: it was interrupted.
template <class Compute>
std::optional<uint64_t> within(uint64_t elements, const Compute& digest) {
  tree::digest_allowance = {.elements = static_cast<int64_t>(std::max<uint64_t>(elements, 1))};
  const uint64_t value = digest();
  const bool interrupted = tree::digest_allowance.interrupted;
  tree::digest_allowance = {};
  return interrupted ? std::nullopt : std::optional(value);
}

}  // namespace

PartialDigest::PartialDigest(const State& state, std::span<const unsigned> parts) {
  const Keyspace& keyspace = state.data().keyspace;
  digest_.add(state.revision().value);
  for (uint8_t db = 0; db < databases; ++db) digest_.add(keyspace.records(db));
  if (keyspace.meter() != nullptr) keyspace.meter()->add_to(digest_);
  keyspace.add_indexes_to(digest_);
  for (const unsigned part : parts) {
    COTERIE_ASSERT(part < state_parts);
    if (part < slot_ranges) {
      freeze_slots(keyspace, part);
    } else {
      // The copy is this object's own. Without its keys it keeps no old values alive.
      auto& rest = const_cast<StateData&>(without_keys_.emplace(state).data());
      rest.keyspace = Keyspace();
      rest.keyspace.set_prefix_rules(keyspace.prefix_rules());
      rest.view_copies = nullptr;
    }
  }
}

void PartialDigest::freeze_slots(const Keyspace& keyspace, unsigned part) {
  const unsigned first = part * slots / slot_ranges, end = (part + 1) * slots / slot_ranges;
  for (uint8_t db = 0; db < databases; ++db) {
    if (keyspace.records(db) == 0) continue;
    for (unsigned slot = first; slot < end; ++slot) {
      const auto* table = keyspace.slot_table(db, static_cast<uint16_t>(slot));
      if (table != nullptr && !table->empty()) tables_.push_back(*table);
    }
    digest_.add(tables_.size());
  }
}

// False: the step ends before this record is complete.
bool PartialDigest::add_record(const SharedRecord& record, uint64_t& bytes_left) {
  if (bytes_left == 0) return false;
  const bool is_known = record->value.is_stored();
  const uint64_t elements = is_known ? 1 : std::max<uint64_t>(record->value.elements(), 1);
  const uint64_t bytes =
      (is_known ? 0 : record->value.content_bytes()) + elements * element_overhead_bytes;
  const auto value =
      within(bytes_left / (bytes / elements), [&] { return RecordTraits::digest(record); });
  bytes_left -= value ? std::min(bytes_left, bytes + record->key().size()) : bytes_left;
  if (value) digest_.add(*value);
  return value.has_value();
}

std::optional<uint64_t> PartialDigest::step(uint64_t bytes) {
  for (; !tables_.empty(); tables_.pop_back(), rank_ = 0) {
    tables_.back().visit(rank_, [&](const SharedRecord& record) {
      const bool added = add_record(record, bytes);
      rank_ += added ? 1 : 0;
      return added;
    });
    if (rank_ < tables_.back().size()) return {};
  }
  if (without_keys_) {
    const auto rest =
        within(bytes / element_overhead_bytes, [&] { return without_keys_->digest(); });
    if (!rest) return {};
    digest_.add(*rest);
    without_keys_.reset();
  }
  return digest_.value();
}

}  // namespace coterie::state
