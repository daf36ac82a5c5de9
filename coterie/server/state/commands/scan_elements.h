// HSCAN, SSCAN and ZSCAN walk over the elements of one value, as SCAN does over the keys: in the
// order of their hashes, so that a cursor means the same on every node and is not disturbed by
// changes of other elements. It is the upper 53 bits of the hash of the next element, since
// JavaScript turns numbers into doubles; elements that share them come in one call.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/text/glob.h"

namespace coterie::state {

struct ScanOptions {
  std::optional<std::string_view> pattern, type;
  uint64_t count = 10;
  bool no_values = false;

  // How many of so many keys or elements one call looks at. That is bounded, so that no turn of the node takes
  // long, unless COUNT covers them all: a program may then rely on one call.
  uint64_t count_among(uint64_t all) const;
};

// The options from argument `first` on; only SCAN has TYPE. `names_only` is the option that sets
// `no_values`, if the command has one. None: the error has been answered.
std::optional<ScanOptions> parse_scan_options(Execution& execution, size_t first,
                                              std::string_view names_only = {});

// The cursor of an argument. None: the error has been answered.
std::optional<uint64_t> cursor_arg(Execution& execution, size_t i);

// One call: it covers the positions from the cursor to an end, which limit_by() sets. An
// Ordered is an ordered CowTree, or has its size() and rank_of_place(), and place_at(rank).
class ElementScan {
 public:
  // Takes cursor and options from the second argument on. None: an error has been answered, or the
  // empty page of a key without a `record`.
  static std::optional<ElementScan> begin(Execution& execution, const Record* record,
                                          std::string_view names_only = {});

  static uint64_t place_of_cursor(uint64_t cursor) { return cursor << dropped_bits; }
  const ScanOptions& options() const { return options_; }
  bool is_whole() const { return is_whole_; }  // it begins at 0, and COUNT covers all elements

  // Ends the call after COUNT of these elements, unless it ends before. As in Redis, a small value comes
  // whole whatever COUNT is.
  template <class Ordered>
  void limit_by(const Ordered& elements) {
    const uint64_t last = rank_of(elements, cursor_) + count_ - 1;
    if (last >= elements.size()) return;
    const uint64_t next = rank_of(elements, position_at(elements, last) + 1);
    if (next < elements.size()) end_ = std::min(end_, position_at(elements, next));
  }
  template <class Ordered>
  Range covered(const Ordered& elements) const {
    const uint64_t first = rank_of(elements, cursor_);
    return {first, rank_of(elements, end_) - first};
  }
  bool matches(std::string_view name) const {
    return !options_.pattern || glob_matches(*options_.pattern, name);
  }
  // Calls visit(element) for those of a tree that the call covers and the pattern matches.
  template <class Traits, class Visit>
  void visit(const CowTree<Traits>& tree, Visit&& visit) const {
    Range ranks = covered(tree);
    if (ranks.count == 0) return;
    tree.visit(ranks.first, [&](const typename Traits::Element& element) {
      if (matches(Traits::probe(element))) visit(element);
      return --ranks.count > 0;
    });
  }
  // The cursor to go on with, and the beginning of an array.
  void reply_header(ReplyBuilder& reply, size_t elements) const;

 private:
  static constexpr unsigned dropped_bits = 11;
  static constexpr uint64_t positions = uint64_t{1} << (64 - dropped_bits);

  template <class Ordered>
  static uint64_t rank_of(const Ordered& elements, uint64_t position) {
    return position >= positions ? elements.size()
                                 : elements.rank_of_place(position << dropped_bits);
  }
  template <class Ordered>
  static uint64_t position_at(const Ordered& elements, uint64_t rank) {
    return elements.place_at(rank) >> dropped_bits;
  }

  ScanOptions options_;
  bool is_whole_ = false;
  uint64_t count_ = 0;
  uint64_t cursor_ = 0;
  uint64_t end_ = positions;
};

}  // namespace coterie::state
