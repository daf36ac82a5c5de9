// See packed_elements.h.
#include "coterie/server/state/containers/packed_elements.h"

#include "coterie/base/digest.h"

namespace coterie::state {

namespace {

// Up to so many elements, comparing all names is quicker than hashing some.
constexpr uint64_t compared_max = 48;
// Then the search bisects, so that names with skewed hashes cost little more than others.
constexpr unsigned interpolations_max = 6;

// Which of `count` places that are spread evenly from `low` to `high` is nearest to `place`.
size_t interpolate(uint64_t place, uint64_t low, uint64_t high, size_t count) {
  const auto coarse = [](uint64_t distance) { return static_cast<uint32_t>(distance >> 44); };
  return coarse(place - low) * static_cast<uint32_t>(count) / (coarse(high - low) + 1);
}

}  // namespace

template <unsigned arity>
auto PackedElements<arity>::search(uint64_t place, std::string_view name, bool last_first) const
    -> Position {
  Cursor low, high = items_.end();  // those before `low` are less, those from `high` on greater
  uint64_t low_place = 0, high_place = UINT64_MAX;
  for (unsigned step = 0; low.index < high.index; ++step) {
    const size_t count = (high.index - low.index) / arity;
    const size_t guess = step == 0 && last_first ? count - 1
                         : step < interpolations_max
                             ? interpolate(place, low_place, high_place, count)
                             : count / 2;
    const Cursor at = items_.seek(low.index + guess * arity, guess > count / 2 ? high : low);
    const ElementText here = text(at);
    const uint64_t here_place = hash_of(here.view());
    if (here_place == place && here.view() == name) return {at, true};
    if (here_place < place || (here_place == place && here.view() < name)) {
      low = next_element(at);
      low_place = here_place;
    } else {
      high = at;
      high_place = here_place;
    }
  }
  return {low, false};
}

template <unsigned arity>
auto PackedElements<arity>::find(std::string_view name) const -> std::optional<Cursor> {
  if (size() <= compared_max || !is_sorted()) return items_.find<arity>(PackedItem::of_text(name));
  const auto [at, found] = search(hash_of(name), name, /*last_first=*/false);
  return found ? std::optional(at) : std::nullopt;
}

// Snapshots, intersections and differences bring their elements in order, each behind the last.
template <unsigned arity>
auto PackedElements<arity>::locate(std::string_view name) const -> Position {
  if (size() <= compared_max) {
    if (const auto at = find(name)) return {*at, true};
  }
  return search(hash_of(name), name, /*last_first=*/true);
}

template <unsigned arity>
uint64_t PackedElements<arity>::rank_of_place(uint64_t place) const {
  return search(place, "", /*last_first=*/false).at.index / arity;
}

template <unsigned arity>
bool PackedElements<arity>::insert(Cursor before,
                                   const std::array<std::string_view, arity>& element) {
  size_t bytes = text_bytes();
  std::array<PackedItem, arity> added;
  for (unsigned i = 0; i < arity; ++i) {
    if (element[i].size() > PackedItem::bytes_max) return false;
    bytes += element[i].size();
    added[i] = PackedItem::of_text(element[i]);
  }
  if (size() == elements_max || bytes > text_bytes_max) return false;
  items_.splice(before, 0, added, bytes);
  return true;
}

template <unsigned arity>
bool PackedElements<arity>::append(const std::array<std::string_view, arity>& element) {
  const bool breaks_order =
      is_sorted() && size() > 0 && hash_of(text(seek(size() - 1)).view()) >= hash_of(element[0]);
  if (!insert(items_.end(), element)) return false;
  if (breaks_order) items_.mark();
  return true;
}

template <unsigned arity>
bool PackedElements<arity>::replace_text(Cursor at, std::string_view fresh) {
  const size_t bytes = text_bytes() - text(at).size() + fresh.size();
  if (fresh.size() > PackedItem::bytes_max || bytes > text_bytes_max) return false;
  const PackedItem item = PackedItem::of_text(fresh);
  items_.splice(at, 1, {&item, 1}, bytes);
  return true;
}

template <unsigned arity>
void PackedElements<arity>::erase(Cursor at) {
  size_t bytes = text_bytes();
  for (Cursor one = at; one.index < at.index + arity; one = next_text(one))
    bytes -= text(one).size();
  items_.splice(at, arity, {}, bytes);
}

template class PackedElements<1>;
template class PackedElements<2>;

}  // namespace coterie::state
