// See packed_fields.h.
#include "coterie/server/state/values/packed_fields.h"

#include <algorithm>
#include <cstring>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/server/state/values/deadlines.h"

namespace coterie::state {

namespace {

constexpr unsigned field_index_bits = 16;

PackedFields::Expiry expiry_in(std::string_view words, uint64_t rank) {
  const auto word = load_le<uint64_t>(words.data() + rank * sizeof(uint64_t));
  return {static_cast<int64_t>(word >> field_index_bits), static_cast<uint16_t>(word)};
}

uint64_t expiry_word(PackedFields::Expiry expiry) {
  return static_cast<uint64_t>(expiry.deadline_ms) << field_index_bits | expiry.index;
}

// By bisection. REQUIRES: those for which it holds come first
template <class Holds>
size_t count_expiries(std::string_view words, Holds holds) {
  size_t low = 0, high = words.size() / sizeof(uint64_t);
  while (low < high) {
    const size_t middle = (low + high) / 2;
    if (holds(expiry_in(words, middle))) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

}  // namespace

auto PackedFields::expiry_at(uint64_t rank) const -> Expiry { return expiry_in(words(), rank); }

auto PackedFields::earliest(uint64_t count) const -> Indexes {
  const std::string_view all = words();
  Indexes indexes;
  for (uint64_t rank = 0; rank < count; ++rank) indexes[expiry_in(all, rank).index] = true;
  return indexes;
}

size_t PackedFields::expired(int64_t now_ms) const {
  return count_expiries(words(), [&](Expiry one) { return one.deadline_ms <= now_ms; });
}

bool PackedFields::is_expired(size_t index, int64_t now_ms) const {
  return has_deadlines() && expiry_at(0).deadline_ms <= now_ms && rank_of(index) < expired(now_ms);
}

size_t PackedFields::rank_of(size_t index) const {
  const std::string_view all = words();
  size_t rank = 0;
  while (rank < all.size() / sizeof(uint64_t) && expiry_in(all, rank).index != index) ++rank;
  return rank;
}

size_t PackedFields::rank_for(Expiry expiry) const {
  const auto name_of = [&](Expiry one) { return pairs().text(pairs().seek(one.index)); };
  const ElementText name = name_of(expiry);
  return count_expiries(words(), [&](Expiry one) {
    return one.deadline_ms != expiry.deadline_ms ? one.deadline_ms < expiry.deadline_ms
                                                 : name_of(one).view() < name.view();
  });
}

int64_t PackedFields::deadline_ms(size_t index) const {
  const size_t rank = rank_of(index);
  return rank < expiring_size() ? expiry_at(rank).deadline_ms : no_deadline;
}

std::optional<bool> PackedFields::set(std::string_view field, std::string_view value,
                                      int64_t deadline_ms, FieldOrder order) {
  if (!is_small()) order = FieldOrder::by_place;
  const std::optional<Pairs::Cursor> found = pairs_.find(field);
  size_t index = found ? index_of(*found) : static_cast<size_t>(pairs_.size());
  if (found) {
    if (!pairs_.replace_text(pairs_.next_text(*found), value)) return std::nullopt;
  } else if (order == FieldOrder::by_insertion) {
    if (!pairs_.append({field, value})) return std::nullopt;
  } else {
    sort_by_place();
    const Pairs::Cursor place = pairs_.locate(field).at;
    if (!pairs_.insert(place, {field, value})) return std::nullopt;
    index = index_of(place);
    shift_indexes(index, 1);
  }
  if (has_deadlines() || deadline_ms != no_deadline) set_deadline(index, deadline_ms, order);
  if (!is_small()) sort_by_place();
  return !found;
}

// A snapshot does not tell where a field with a deadline stands among the others. So one that loses
// its deadline is placed anew.
void PackedFields::set_deadline(size_t index, int64_t deadline_ms, FieldOrder order) {
  if (!store_deadline(index, deadline_ms) || deadline_ms != no_deadline) return;
  order == FieldOrder::by_insertion&& is_small() ? move_to_end(index) : sort_by_place();
}

void PackedFields::move_to_end(size_t index) {
  const Pairs::Cursor at = pairs_.seek(index);
  const std::string field(pairs_.text(at).view()), value(pairs_.text(pairs_.next_text(at)).view());
  erase(at);
  const bool fits = pairs_.append({field, value});
  COTERIE_ASSERT(fits);
}

void PackedFields::sort_by_place() {
  if (pairs_.is_sorted()) return;
  PackedFields sorted;
  pairs_.visit(0, [&](Pairs::Cursor one) {
    return sorted
        .set(pairs_.text(one).view(), pairs_.text(pairs_.next_text(one)).view(), no_deadline)
        .has_value();
  });
  uint64_t all[Pairs::elements_max];
  for (size_t rank = 0; rank < expiring_size(); ++rank) {
    const Expiry one = expiry_at(rank);
    all[rank] = expiry_word(
        {one.deadline_ms,
         index_of(sorted.pairs_.locate(pairs_.text(pairs_.seek(one.index)).view()).at)});
  }
  if (has_deadlines()) sorted.store({all, expiring_size()});
  *this = std::move(sorted);
}

bool PackedFields::store_deadline(size_t index, int64_t deadline_ms) {
  const size_t old = rank_of(index), count = expiring_size();
  if (old == count && deadline_ms == no_deadline) return false;
  uint64_t all[Pairs::elements_max];
  std::memcpy(all, words().data(), words().size());
  uint64_t* end = old < count ? std::copy(all + old + 1, all + count, all + old) : all + count;
  if (deadline_ms != no_deadline) {
    size_t rank = rank_for({deadline_ms, index});
    if (rank > old) --rank;
    std::copy_backward(all + rank, end, end + 1);
    all[rank] = expiry_word({deadline_ms, index});
    ++end;
  }
  store({all, end});
  return old < count;
}

void PackedFields::erase(Pairs::Cursor field) {
  if (has_deadlines()) store_deadline(index_of(field), no_deadline);
  shift_indexes(index_of(field), -1);
  pairs_.erase(field);
}

void PackedFields::shift_indexes(size_t first, int by) {
  if (!has_deadlines()) return;
  uint64_t all[Pairs::elements_max];
  std::memcpy(all, words().data(), words().size());
  const std::span shifted(all, expiring_size());
  for (uint64_t& word : shifted) {
    if (static_cast<uint16_t>(word) >= first) word += static_cast<uint64_t>(by);
  }
  store(shifted);
}

void PackedFields::store(std::span<const uint64_t> fresh) {
  pairs_.set_trailer({reinterpret_cast<const char*>(fresh.data()), fresh.size_bytes()});
}

}  // namespace coterie::state
