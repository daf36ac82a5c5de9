// See view_sharing.h.
#include "coterie/server/state/changes/view_sharing.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>
#include <vector>

#include "coterie/server/state/json/node.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

constexpr size_t opened_nodes_max = 64;  // of one height of a tree
constexpr uint64_t document_steps_max = 4'096;

template <class Traits>
uint64_t unshared_elements(const CowTree<Traits>& before, const CowTree<Traits>& after,
                           uint64_t& steps) {
  using N = tree::Nodes<Traits>;
  using Row = std::vector<const tree::Node*>;  // of one height
  if (before.empty() || after.empty()) return before.size();
  const auto open = [&](Row& row) {
    Row below;
    for (const tree::Node* node : row)
      below.insert(below.end(), N::inner(node).children, N::inner(node).children + node->count);
    std::ranges::sort(below);
    steps += below.size();
    row = std::move(below);
  };
  const auto without = [](const Row& row, const Row& other) {
    Row rest;
    std::ranges::set_difference(row, other, std::back_inserter(rest));
    return rest;
  };
  Row old_row{before.root()}, new_row{after.root()};
  while (true) {
    std::tie(old_row, new_row) = std::pair(without(old_row, new_row), without(new_row, old_row));
    if (old_row.empty() || new_row.empty()) break;
    const unsigned old_height = old_row[0]->height, new_height = new_row[0]->height;
    if (old_height + new_height == 0 || std::max(old_row.size(), new_row.size()) > opened_nodes_max)
      break;
    if (old_height >= new_height) open(old_row);
    if (new_height >= old_height) open(new_row);
  }
  uint64_t elements = 0;
  for (const tree::Node* node : old_row) elements += N::total(node);
  return elements;
}

uint64_t unshared_pages(const PagedString& before, const PagedString& after, uint64_t& steps) {
  uint64_t pages = 0;
  for (uint64_t at = 0; at < before.size(); at += PagedString::page_bytes, ++steps)
    pages += at >= after.size() || before.piece_at(at).data() != after.piece_at(at).data() ? 1 : 0;
  return pages;
}

// Children are compared by rank, so those that have moved count as changed.
uint64_t unshared_of_document(const json::Node& before, const json::Node& after, uint64_t& steps) {
  const uint64_t whole = before.weight().content_bytes;
  if (before.shares_all_with(after)) return 0;
  if (!before.is_container() || before.is_packed() || before.kind() != after.kind()) return whole;
  uint64_t bytes = 0;
  for (uint32_t rank = 0; rank < before.size();) {
    if (++steps > document_steps_max) return whole;
    const bool is_in_both = rank < after.size();
    const uint32_t run = is_in_both ? before.shared_run(rank, after, rank) : 0;
    if (run == 0) {
      bytes += json::member_allowance +
               (is_in_both ? unshared_of_document(before.at(rank), after.at(rank), steps)
                           : before.at(rank).weight().content_bytes);
    }
    rank += std::max(run, 1u);
  }
  return std::min(bytes, whole);
}

uint64_t share_in(uint64_t bytes, uint64_t part, uint64_t whole) {
  return part >= whole ? bytes : bytes / whole * part + bytes % whole * part / whole;
}

uint64_t unshared_of_stream(const Stream& before, const Stream& after, uint64_t bytes,
                            uint64_t& steps) {
  if (&before == &after) return 0;
  const auto& blocks = before.entries.blocks();
  const uint64_t of_entries = std::min(before.entries.content_bytes(), bytes);
  const uint64_t changed = unshared_elements(blocks, after.entries.blocks(), steps);
  return bytes - of_entries + share_in(of_entries, changed, blocks.size());
}

// None: the type has no parts that are shared one by one.
std::optional<uint64_t> unshared_of_collection(const Value& before, const Value& after,
                                               uint64_t& steps) {
  const auto are_trees = [](const auto& a, const auto& b) {
    return !a.is_packed() && !b.is_packed();
  };
  if (before.is(ValueType::list) && are_trees(before.list(), after.list()))
    return unshared_elements(before.list().tree(), after.list().tree(), steps);
  if (before.is(ValueType::set) && are_trees(before.set(), after.set()))
    return unshared_elements(before.set().tree(), after.set().tree(), steps);
  if (before.has_fields() && are_trees(before.fields(), after.fields())) {
    const HashValue &a = before.fields(), &b = after.fields();
    return unshared_elements(a.persistent_tree(), b.persistent_tree(), steps) +
           unshared_elements(a.expiring_tree(), b.expiring_tree(), steps);
  }
  // A new score changes one leaf of this tree, and two of the tree by scores.
  if (before.is(ValueType::sorted_set) && are_trees(before.sorted_set(), after.sorted_set()))
    return 2 * unshared_elements(before.sorted_set().by_member(), after.sorted_set().by_member(),
                                 steps);
  if (!before.is(ValueType::paged_string)) return std::nullopt;
  const PagedString &a = before.as<PagedString>(), &b = after.as<PagedString>();
  return a.has_stored_leaves() || b.has_stored_leaves()
             ? unshared_elements(a.pages(), b.pages(), steps)
             : unshared_pages(a, b, steps);
}

uint64_t unshared_of_same_type(const Value& before, const Value& after, uint64_t& steps) {
  const uint64_t bytes = before.content_bytes();
  if (before.is(ValueType::string))
    return before.string().data() == after.string().data() ? 0 : bytes;
  if (before.is(ValueType::stream))
    return unshared_of_stream(before.stream().get(), after.stream().get(), bytes, steps);
  if (before.is(ValueType::json))
    return unshared_of_document(before.json().root(), after.json().root(), steps);
  const std::optional<uint64_t> elements = unshared_of_collection(before, after, steps);
  return elements ? share_in(bytes, *elements, before.elements()) : bytes;
}

}  // namespace

uint64_t unshared_bytes(const Value& before, const Value& after, uint64_t& steps) {
  const uint64_t bytes = before.content_bytes();
  if (before.is_stored()) return std::min(bytes, storable::overhead_bytes);
  const Footprint own = before.has_stored_leaves() ? before.footprint() : Footprint{.heap = bytes};
  const uint64_t in_memory = own.heap - own.storable + own.unstored + own.directory;
  if (before.type() != after.type() || after.is_stored()) return in_memory;
  uint64_t own_steps = 0;
  const uint64_t unshared = unshared_of_same_type(before, after, own_steps);
  steps += own_steps;
  // A few long elements may have gone.
  return std::min(in_memory, std::max(unshared, bytes - std::min(bytes, after.content_bytes())));
}

}  // namespace coterie::state
