// The kinds of leaves that can be stored, and the bytes of their elements (docs/formats/values.md#blocks).
// A LeafType hides the class of the elements, so that the code for blocks exists only once.
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/base/payload.h"
#include "coterie/server/state/containers/cow_tree_node.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/stored_value.h"

namespace coterie::state {

// The numbers are format.
enum class LeafKind : uint8_t {
  list = 1,
  set,
  fields,
  expiring_fields,
  field_deadlines,
  by_member,
  by_score,
  pages,
};
inline constexpr uint8_t leaf_kinds = 8;

struct ElementParts {
  std::string_view name = {}, value = {};
  uint64_t number = 0;  // a deadline, or the bits of a score
};

struct LeafType {
  static constexpr unsigned elements_max = (1u << tree::capacity_bits) - 1;  // of a block

  static const LeafType& of(LeafKind kind);
  static const LeafType& of(const StoredValue& block) {
    return of(static_cast<LeafKind>(block.type));
  }

  // Such a tree repeats the elements of another, in the order of their numbers.
  bool is_second_order() const {
    return kind == LeafKind::field_deadlines || kind == LeafKind::by_score;
  }
  uint64_t framing_bytes() const { return 4 + (has_value ? 4 : 0) + (has_number ? 8 : 0); }
  uint64_t encoded_bytes(const ElementParts& element) const {
    return framing_bytes() + element.name.size() + element.value.size();
  }
  // REQUIRES for the rest: no leaf is a stored one
  uint64_t place(const tree::Node* leaf, unsigned index) const {
    return is_ordered ? reinterpret_cast<const uint64_t*>(leaf + 1)[index] : 0;
  }
  estimate::TextSums texts(const tree::Node* leaf) const;
  void write(const tree::Node* leaf, unsigned index, snapshot::FrameWriter& out) const;
  // Appends one element. False: it is malformed, or out of order. REQUIRES: the leaf has room
  bool read(snapshot::FrameReader& in, tree::Node* leaf) const;

  Payload encode(const tree::Node* block) const;
  ValueSummary summary(const tree::Node* block) const;  // without the name
  // Any bytes will do. nullptr: they are malformed, or do not fit the summary.
  tree::Node* decode(const ValueSummary& summary, std::string_view content) const;

  LeafKind kind;
  bool is_ordered, has_value, has_number;
  unsigned leaf_max;
  uint64_t element_bytes;     // in a leaf, with the place
  uint64_t packed_bytes_max;  // as in estimate::Texts

  ElementParts (*parts)(const tree::Node* leaf, unsigned index);
  tree::Node* (*make)(unsigned capacity);  // an empty leaf. REQUIRES: 0 < capacity <= elements_max
  void (*append)(tree::Node* leaf, const ElementParts& element);
  void (*append_copies)(tree::Node* leaf, const tree::Node* from, unsigned first, unsigned count);
  uint64_t (*digest)(const tree::Node* leaf);
  void (*release)(tree::Node* leaf);  // also a stored one
  // As in TreeSplice.
  tree::Node* (*take_leaf)(tree::Node*& root, uint64_t rank);
  void (*put_leaf)(tree::Node*& root, uint64_t rank, tree::Node* leaf);
};

}  // namespace coterie::state
