// HSCAN, SSCAN and ZSCAN walk over the elements of one value, as SCAN does over the keys: in the
// order of their hashes, so that a cursor means the same on every node and is not disturbed by
// changes of other elements. It is the upper 53 bits of the hash of the next element, since
// JavaScript turns numbers into doubles; elements that share them come in one call.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/store/state/glob.h"
#include "coterie/store/state/handlers.h"

namespace coterie::state {

struct ScanOptions {
  std::optional<std::string_view> pattern, type;
  uint64_t count = 10;
  bool no_values = false;
};

// The options from argument `first` on; TYPE is one of SCAN alone, NOVALUES of HSCAN. None: the error has been
// answered.
std::optional<ScanOptions> parse_scan_options(Execution& execution, size_t first);

// The cursor of an argument. None: the error has been answered.
std::optional<uint64_t> cursor_arg(Execution& execution, size_t i);

// One call: it covers the positions from the cursor to an end, which the trees set.
class ElementScan {
 public:
  // Takes cursor and options from the second argument on. None: an error has been answered, or the
  // empty page of a key that is not `present`.
  static std::optional<ElementScan> begin(Execution& execution, bool present);

  const ScanOptions& options() const { return options_; }

  // Ends the call after COUNT elements of an ordered CowTree, unless it ends before.
  template <class Traits>
  void limit_by(const CowTree<Traits>& tree) {
    const uint64_t last = rank_of(tree, cursor_) + options_.count - 1;
    if (last >= tree.size()) return;
    const auto position_at = [&](uint64_t rank) {
      return Traits::place(Traits::probe(*tree.at(rank))) >> dropped_bits;
    };
    const uint64_t next = rank_of(tree, position_at(last) + 1);
    if (next < tree.size()) end_ = std::min(end_, position_at(next));
  }
  // Calls visit(element) for those that the call covers and the pattern matches.
  template <class Traits, class Visit>
  void visit(const CowTree<Traits>& tree, Visit&& visit) const {
    const uint64_t first = rank_of(tree, cursor_);
    uint64_t left = rank_of(tree, end_) - first;
    if (left == 0) return;
    tree.visit(first, [&](const typename Traits::Element& element) {
      if (!options_.pattern || glob_matches(*options_.pattern, Traits::probe(element)))
        visit(element);
      return --left > 0;
    });
  }
  // The cursor to go on with, and the beginning of an array.
  void reply_header(ReplyBuilder& reply, size_t elements) const;

 private:
  static constexpr unsigned dropped_bits = 11;
  static constexpr uint64_t positions = uint64_t{1} << (64 - dropped_bits);

  template <class Traits>
  static uint64_t rank_of(const CowTree<Traits>& tree, uint64_t position) {
    return position >= positions ? tree.size() : tree.rank_of_place(position << dropped_bits);
  }

  ScanOptions options_;
  uint64_t cursor_ = 0;
  uint64_t end_ = positions;
};

// A whole call on one tree: write(element, reply) gives `replies_each` replies. nullptr: the key is
// absent.
template <class Tree, class Write>
void reply_scan(Execution& x, const Tree* tree, size_t replies_each, Write&& write) {
  auto scan = ElementScan::begin(x, tree != nullptr);
  if (!scan || tree == nullptr) return;
  std::vector<const typename Tree::Element*> found;
  scan->limit_by(*tree);
  scan->visit(*tree, [&](const auto& element) { found.push_back(&element); });
  scan->reply_header(x.reply(), found.size() * replies_each);
  for (const auto* element : found) write(*element, x.reply());
}

}  // namespace coterie::state
