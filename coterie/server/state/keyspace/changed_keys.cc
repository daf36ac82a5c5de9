// See changed_keys.h.
#include "coterie/server/state/keyspace/changed_keys.h"

#include <algorithm>
#include <bit>

#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

namespace {
constexpr uint64_t ranges_for_each_key = 4, ranges_least = 1u << 15;

// Of a stored value, a snapshot holds only the name.
uint64_t bytes_to_write(Footprint bytes) { return bytes.heap - bytes.storable + bytes.unstored; }

unsigned range_bits_for(uint64_t keys) {
  const auto bits = std::bit_width(std::max(keys * ranges_for_each_key, ranges_least));
  return std::min(static_cast<unsigned>(bits), PlaceRanges::bits_max);
}
}  // namespace

uint64_t PlaceRanges::first_in(uint64_t begin, uint64_t end) const {
  for (uint64_t at = begin; at < end && at / 64 < words_.size(); at = (at | 63) + 1) {
    if (const uint64_t rest = words_[at / 64] >> (at % 64); rest != 0)
      return std::min(end, at + static_cast<uint64_t>(std::countr_zero(rest)));
  }
  return end;
}

void PlaceRanges::add(uint64_t range) {
  if (range / 64 >= words_.size()) words_.resize(range / 64 + 1);
  words_[range / 64] |= uint64_t{1} << (range % 64);
}

void PlaceRanges::add(const PlaceRanges& other) {
  words_.resize(std::max(words_.size(), other.words_.size()));
  for (size_t i = 0; i < other.words_.size(); ++i) words_[i] |= other.words_[i];
}

ChangedKeys::ChangedKeys(Index since, uint64_t keys, Footprint bytes)
    : since_(since), places_(range_bits_for(keys)), first_bytes_(bytes_to_write(bytes)) {
  places_.reserve();
}

void ChangedKeys::add(uint64_t place, Footprint old) {
  places_.add(places_.range_of(place));
  ++changed_ranges_;
  changed_bytes_ += bytes_to_write(old);
}

// The second factor is for the keys that share a range with a changed one.
double ChangedKeys::unchanged_share(Footprint left_out) const {
  const uint64_t first = first_bytes_ - std::min(first_bytes_, bytes_to_write(left_out));
  const uint64_t changed = changed_bytes_ - std::min(changed_bytes_, bytes_to_write(left_out));
  if (changed >= first) return 0;
  return (1 - static_cast<double>(changed) / static_cast<double>(first)) *
         (1 - static_cast<double>(changed_ranges_) / static_cast<double>(places_.ranges()));
}

ChangedKeys Keyspace::take_changes(Index since) {
  ChangedKeys taken = changes_ != nullptr ? std::exchange(*changes_, {}) : ChangedKeys();
  changes_ = since ? std::make_shared<ChangedKeys>(since, records(), footprint_) : nullptr;
  return taken;
}

}  // namespace coterie::state
