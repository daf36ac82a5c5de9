// See leaf_type.h.
#include "coterie/server/state/values/leaf_type.h"

#include <bit>
#include <cmath>
#include <type_traits>
#include <utility>

#include "coterie/server/state/containers/tree_splice.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

namespace {

ElementParts parts_of(const Bytes& one) { return {one.view()}; }
ElementParts parts_of(const HashField& one) { return {one.field.view(), one.value.view()}; }
ElementParts parts_of(const ExpiringField& one) {
  return {one.field.view(), one.value.view(), static_cast<uint64_t>(one.deadline_ms)};
}
ElementParts parts_of(const Deadline& one) {
  return {one.key.view(), {}, static_cast<uint64_t>(one.deadline_ms)};
}
ElementParts parts_of(const ScoredMember& one) {
  return {one.member.view(), {}, std::bit_cast<uint64_t>(one.score)};
}

void construct_element(Bytes* at, const ElementParts& parts) { new (at) Bytes(parts.name); }
void construct_element(HashField* at, const ElementParts& parts) {
  new (at) HashField{Bytes(parts.name), Bytes(parts.value)};
}
void construct_element(ExpiringField* at, const ElementParts& parts) {
  new (at)
      ExpiringField{{Bytes(parts.name), Bytes(parts.value)}, static_cast<int64_t>(parts.number)};
}
void construct_element(Deadline* at, const ElementParts& parts) {
  new (at) Deadline{static_cast<int64_t>(parts.number), Bytes(parts.name)};
}
void construct_element(ScoredMember* at, const ElementParts& parts) {
  new (at) ScoredMember{Bytes(parts.name), std::bit_cast<double>(parts.number)};
}

template <class Traits>
struct LeavesOf {
  using N = tree::Nodes<Traits>;
  using Element = typename Traits::Element;

  static ElementParts parts(const tree::Node* leaf, unsigned index) {
    return parts_of(N::elements(leaf)[index]);
  }
  static tree::Node* make(unsigned capacity) {
    if (capacity <= Traits::leaf_max) return N::new_leaf(capacity);
    auto* leaf = new (allocate_or_stop(N::leaf_bytes(capacity))) tree::Node;
    leaf->capacity = static_cast<uint16_t>(capacity);
    return leaf;
  }
  static void append(tree::Node* leaf, const ElementParts& parts) {
    Element* element = N::elements(leaf) + leaf->count;
    construct_element(element, parts);
    if constexpr (Traits::ordered)
      N::places(leaf)[leaf->count] = Traits::place(Traits::probe(*element));
    ++leaf->count;
  }
  static void append_copies(tree::Node* leaf, const tree::Node* from, unsigned first,
                            unsigned count) {
    for (unsigned i = first; i < first + count; ++i, ++leaf->count) {
      new (N::elements(leaf) + leaf->count) Element(N::elements(from)[i]);
      if constexpr (Traits::ordered) N::places(leaf)[leaf->count] = N::places(from)[i];
    }
  }
  static uint64_t digest([[maybe_unused]] const tree::Node* leaf) {
    if constexpr (requires { Traits::tied_places; }) {
      return 0;  // the other tree has it
    } else {
      return N::digest_of_leaf(leaf);
    }
  }

  static constexpr LeafType type(LeafKind kind, uint64_t packed_bytes_max) {
    using Splice = TreeSplice<std::conditional_t<Traits::ordered, SetTraits, ListTraits>>;
    return {.kind = kind,
            .is_ordered = Traits::ordered,
            .has_value = std::is_base_of_v<HashField, Element>,
            .has_number = !std::is_same_v<Element, Bytes> && !std::is_same_v<Element, HashField>,
            .leaf_max = Traits::leaf_max,
            .element_bytes = sizeof(Element) + N::place_bytes,
            .packed_bytes_max = packed_bytes_max,
            .parts = parts,
            .make = make,
            .append = append,
            .append_copies = append_copies,
            .digest = digest,
            .release = N::release,
            .take_leaf = Splice::take_leaf,
            .put_leaf = Splice::put_leaf};
  }
};

constexpr LeafType leaf_types[leaf_kinds] = {
    LeavesOf<ListTraits>::type(LeafKind::list, PackedItem::bytes_max),
    LeavesOf<SetTraits>::type(LeafKind::set, PackedItem::bytes_max),
    LeavesOf<HashTraits>::type(LeafKind::fields, PackedItem::bytes_max),
    LeavesOf<ExpiringFieldTraits>::type(LeafKind::expiring_fields, PackedItem::bytes_max),
    LeavesOf<DeadlineTraits>::type(LeafKind::field_deadlines, PackedItem::bytes_max),
    LeavesOf<ScoredByMember>::type(LeafKind::by_member, PackedMembers::member_bytes_max),
    LeavesOf<ScoredByScore>::type(LeafKind::by_score, PackedMembers::member_bytes_max),
    LeavesOf<PagedString::PageTraits>::type(LeafKind::pages, 0)};

bool is_possible_element(LeafKind kind, const ElementParts& element) {
  if (kind == LeafKind::pages)
    return element.name.empty() || element.name.size() == PagedString::page_bytes;
  if (kind == LeafKind::by_member || kind == LeafKind::by_score)
    return !std::isnan(std::bit_cast<double>(element.number)) &&
           element.number != std::bit_cast<uint64_t>(-0.0);
  if (kind != LeafKind::expiring_fields && kind != LeafKind::field_deadlines) return true;
  return element.number > 0 && element.number <= HashValue::deadline_ms_max;
}

}  // namespace

const LeafType& LeafType::of(LeafKind kind) { return leaf_types[static_cast<size_t>(kind) - 1]; }

estimate::TextSums LeafType::texts(const tree::Node* leaf) const {
  estimate::TextSums sums;
  for (unsigned i = 0; i < leaf->count; ++i) {
    const ElementParts element = parts(leaf, i);
    for (const size_t size : {element.name.size(), element.value.size()}) {
      sums.bytes += size;
      sums.slabs += estimate::slab_bytes(size);
      sums.too_long += size > packed_bytes_max ? 1 : 0;
    }
  }
  return sums;
}

void LeafType::write(const tree::Node* leaf, unsigned index, snapshot::FrameWriter& out) const {
  const ElementParts element = parts(leaf, index);
  if (has_number) out.put(element.number);
  out.put_bytes(element.name);
  if (has_value) out.put_bytes(element.value);
}

bool LeafType::read(snapshot::FrameReader& in, tree::Node* leaf) const {
  ElementParts element;
  if (has_number) element.number = in.get<uint64_t>();
  element.name = in.get_bytes();
  if (has_value) element.value = in.get_bytes();
  if (!in.ok() || !is_possible_element(kind, element)) return false;
  const unsigned index = leaf->count;
  append(leaf, element);
  if (!is_ordered || index == 0 || place(leaf, index - 1) < place(leaf, index)) return true;
  return place(leaf, index - 1) == place(leaf, index) && parts(leaf, index - 1).name < element.name;
}

ValueSummary LeafType::summary(const tree::Node* block) const {
  const estimate::TextSums sums = texts(block);
  return {.digest = digest(block),
          .count = block->count,
          .nominal = static_cast<uint32_t>(1 + sums.bytes + block->count * framing_bytes()),
          .heap = static_cast<uint32_t>(
              sums.slabs + size_class(sizeof(tree::Node) + block->count * element_bytes)),
          .type = static_cast<uint8_t>(ValueSummary::block_mark | static_cast<uint8_t>(kind))};
}

Payload LeafType::encode(const tree::Node* block) const {
  PayloadBuilder content(16'384);
  snapshot::FrameWriter out(content);
  out.put(static_cast<uint8_t>(ValueSummary::block_mark | static_cast<uint8_t>(kind)));
  for (unsigned i = 0; i < block->count; ++i) write(block, i, out);
  return content.take();
}

tree::Node* LeafType::decode(const ValueSummary& summary, std::string_view content) const {
  snapshot::FrameReader in(content);
  if (in.get<uint8_t>() != summary.type || summary.count == 0 || summary.count > elements_max)
    return nullptr;
  tree::Node* block = make(summary.count);
  bool is_good = true;
  while (is_good && block->count < summary.count) is_good = read(in, block);
  if (is_good && in.at_end()) return block;
  release(block);
  return nullptr;
}

}  // namespace coterie::state
