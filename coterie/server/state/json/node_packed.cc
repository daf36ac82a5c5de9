// What a Node does while it is packed (packed.h). Its strings and containers are views that share its
// block. A change moves the bytes behind it and updates the counts around it. Only if those need
// another layout is each level made anew.
#include <algorithm>
#include <bit>
#include <cstring>

#include "coterie/base/assert.h"
#include "coterie/server/state/json/node.h"
#include "coterie/server/state/json/packed.h"

namespace coterie::state::json {

std::string_view Node::packed_bytes() const {
  return {plain_.block->bytes() + plain_.offset,
          plain_.offset > 0 ? plain_.size : plain_.block->size};
}

bool Node::is_part_of_block() const { return is_in_block() && plain_.offset > 0; }

Node::Plain Node::decode_number(std::string_view value) {
  const auto first = static_cast<uint8_t>(value[0]);
  Plain plain;
  plain.tag = Tag::integer;
  if (first < static_cast<uint8_t>(PackedCode::null)) {
    plain.bits = first;
    plain.text_bytes = first < 10 ? 1 : 2;
    return plain;
  }
  // There are eight bytes before the end of any value, because the block has a header.
  const size_t bytes = value.size() - 1;
  if (bytes > 0)
    plain.bits = load_le<uint64_t>(value.data() + value.size() - 8) >> (64 - 8 * bytes);
  plain.text_bytes = first & packed_text_bytes_mask;
  const auto code = static_cast<PackedCode>(first & ~packed_text_bytes_mask);
  if (code == PackedCode::integer || code == PackedCode::decimal)
    plain.bits = plain.bits >> 1 ^ (0 - (plain.bits & 1));
  if (code == PackedCode::decimal) {
    const auto scaled = static_cast<double>(static_cast<int64_t>(plain.bits));
    plain.bits = std::bit_cast<uint64_t>(scaled / packed_decimal_scale);
  }
  if (code != PackedCode::integer)
    plain.tag = code == PackedCode::natural ? Tag::natural : Tag::real;
  return plain;
}

Node::Plain Node::decode(std::string_view value) const {
  Plain plain;
  const auto view = [&](Tag tag, std::string_view bytes) {
    plain.block = plain_.block;
    plain.offset = static_cast<uint16_t>(bytes.data() - plain_.block->bytes());
    plain.size = static_cast<uint16_t>(bytes.size());
    plain.tag = tag;
    return plain;
  };
  switch (const auto code = static_cast<PackedCode>(value[0])) {
    case PackedCode::null:
      return plain;
    case PackedCode::no:
    case PackedCode::yes:
      plain.bits = code == PackedCode::yes ? 1 : 0;
      plain.text_bytes = code == PackedCode::yes ? 4 : 5;
      plain.tag = Tag::boolean;
      return plain;
    case PackedCode::string:
      return view(Tag::packed_string, value.substr(1));
    case PackedCode::empty_array:
    case PackedCode::empty_object:
      plain.container = nullptr;
      plain.tag = code == PackedCode::empty_array ? Tag::array : Tag::object;
      return plain;
    case PackedCode::array:
    case PackedCode::wide_array:
      return view(Tag::packed_array, value);
    case PackedCode::object:
    case PackedCode::wide_object:
      return view(Tag::packed_object, value);
    default:
      return decode_number(value);
  }
}

[[gnu::flatten]] bool Node::visit_packed(uint32_t first, void* call, VisitChild on_child) const {
  const PackedContainer all(packed_bytes());
  const bool has_names = tag() == Tag::packed_object;
  for (uint32_t rank = first, count = all.size(); rank < count; ++rank) {
    const std::string_view name = has_names ? all.name(rank) : std::string_view();
    const NodeRef child(decode(all.value(rank)));
    if (!on_child(call, rank, has_names ? &name : nullptr, *child)) return false;
  }
  return true;
}

void Node::detach() {
  if (!is_part_of_block()) return;
  if (tag() == Tag::packed_string) return void(*this = string(as_string()));
  Node own;
  own.plain_ = plain_;
  own.plain_.offset = 0;
  own.plain_.block = PackedBlock::make(plain_.size);
  std::ranges::copy(packed_bytes(), own.plain_.block->bytes());
  swap(own);
}

bool Node::splice(uint32_t rank, bool removes, const std::string_view* name, const Node* added) {
  const PackedContainer old = is_packed() ? PackedContainer(packed_bytes()) : PackedContainer();
  const uint32_t arity = name != nullptr ? 2 : 1;
  const uint32_t first = rank * arity, behind = first + (removes ? arity : 0);
  COTERIE_ASSERT(is(name != nullptr ? Kind::object : Kind::array) && behind <= old.items());
  Weight sum = is_packed() ? old.weight_of_children() : Weight();
  if (removes) sum -= child_at(rank)->weight_as_child(name);
  if (added != nullptr) sum += added->weight_as_child(name);
  if (!PackedWriter::fits(sum)) return false;
  if (sum.nodes == 0) return *this = empty(kind()), true;

  uint32_t items = old.items() - (behind - first);
  size_t bytes = old.start(old.items()) - (old.start(behind) - old.start(first));
  std::optional<PackedValue> value;
  if (added != nullptr) {
    items += arity;
    bytes += value.emplace(*added).size() + (name != nullptr ? name->size() : 0);
  }
  PackedWriter out(kind(), sum, items, bytes);
  out.copy(old, 0, first);
  if (value && name != nullptr) std::ranges::copy(*name, out.add(name->size()));
  if (value) value->write(out.add(value->size()));
  out.copy(old, behind, old.items());
  *this = out.finish();
  return true;
}

void Node::change_packed(std::span<const uint32_t> location, void* call, ChangeNode on_node) {
  detach();
  std::string_view old = packed_bytes();
  for (const uint32_t rank : location) {
    const PackedContainer level(old);
    COTERIE_ASSERT(rank < level.size());
    old = level.value(rank);
  }
  Node target = *NodeRef(decode(old));
  const Weight before = target.weight();
  on_node(call, target);
  if (target.is_tree() || !overwrite(location, old, before, target))
    replace_packed(location, std::move(target));
}

[[gnu::flatten]] bool Node::overwrite(std::span<const uint32_t> location, std::string_view old,
                                      const Weight& old_weight, const Node& fresh) {
  const PackedValue value(fresh);
  const PackedGrowth growth(old_weight, old.size(), fresh.weight(), value.size());
  const std::string_view whole = packed_bytes();
  const auto each_level = [&](auto call) {
    if ((growth.nodes | growth.text | growth.allowances | growth.bytes) == 0) return true;
    std::string_view bytes = whole;
    for (const uint32_t rank : location) {
      const PackedContainer level(bytes);
      const ptrdiff_t offset = bytes.data() - whole.data();
      bytes = level.value(rank);
      if (!call(level, offset, rank)) return false;
    }
    return true;
  };
  if (!each_level([&](const PackedContainer& level, ptrdiff_t, uint32_t) {
        return level.keeps_layout(growth);
      }))
    return false;

  const auto front = static_cast<size_t>(old.data() - whole.data());
  const std::string_view back = whole.substr(front + old.size());
  const size_t size = front + value.size() + back.size();
  Node kept;  // the old block
  const uint32_t references = plain_.block->references;
  if (size == whole.size() ? must_be_copied(references)
                           : references > 1 || PackedBlock::heap_bytes(size) !=
                                                   PackedBlock::heap_bytes(whole.size())) {
    kept.plain_ = plain_;
    plain_.block = PackedBlock::make(size);
    std::memcpy(plain_.block->bytes(), whole.data(), front);
  }
  char* const out = plain_.block->bytes();
  each_level([&](const PackedContainer& level, ptrdiff_t offset, uint32_t rank) {
    return level.note_growth(out + offset, rank, growth), true;
  });
  if (char* const to = out + front + value.size(); to != back.data())
    std::memmove(to, back.data(), back.size());
  value.write(out + front);
  plain_.block->size = static_cast<uint16_t>(size);
  plain_.block->digest_known = false;
  return true;
}

void Node::replace_packed(std::span<const uint32_t> location, Node fresh) {
  const uint32_t rank = location[0];
  if (location.size() > 1) {
    Node child = at(rank);
    child.replace_packed(location.subspan(1), std::move(fresh));
    fresh = std::move(child);
  }
  const std::string_view name = is(Kind::object) ? name_at(rank) : "";
  if (splice(rank, true, is(Kind::object) ? &name : nullptr, &fresh)) return;
  unpack();
  change(location.first(1), [&](Node& old) { old = std::move(fresh); });
}

}  // namespace coterie::state::json
