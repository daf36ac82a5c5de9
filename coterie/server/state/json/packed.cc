// See packed.h.
#include "coterie/server/state/json/packed.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <new>

#include "coterie/base/assert.h"
#include "coterie/base/out_of_memory.h"

namespace coterie::state::json {

namespace {

static_assert(sizeof(PackedBlock) == 16 && children_allowance % member_allowance == 0);

uint64_t with_sign_lowest(int64_t integer) {
  return static_cast<uint64_t>(integer) << 1 ^ static_cast<uint64_t>(integer >> 63);
}

// None: no such integer gives exactly this real back.
std::optional<int64_t> ten_thousandths_of(double real) {
  if (std::abs(real) >= 1e9) return std::nullopt;
  const int64_t scaled = std::llround(real * packed_decimal_scale);
  const double back = static_cast<double>(scaled) / packed_decimal_scale;
  if (std::bit_cast<uint64_t>(back) != std::bit_cast<uint64_t>(real)) return std::nullopt;
  return scaled;
}

uint64_t allowances_in(const Weight& weight) {
  return (weight.content_bytes - weight.text_bytes - weight.nodes * node_allowance) /
         member_allowance;
}

// No other count is above that of the text.
size_t width_of_counts(uint64_t text_bytes, uint64_t item_bytes) {
  return text_bytes <= UINT8_MAX && item_bytes <= UINT8_MAX ? 1 : 2;
}

}  // namespace

PackedBlock* PackedBlock::make(size_t bytes) {
  return new (allocate_or_stop(heap_bytes(bytes)))
      PackedBlock{.size = static_cast<uint16_t>(bytes)};
}

PackedGrowth::PackedGrowth(const Weight& before, size_t bytes_before, const Weight& after,
                           size_t bytes_after)
    : nodes(static_cast<int>(after.nodes - before.nodes)),
      text(static_cast<int>(after.text_bytes - before.text_bytes)),
      allowances(static_cast<int>(allowances_in(after) - allowances_in(before))),
      bytes(static_cast<int>(bytes_after - bytes_before)) {}

PackedValue::PackedValue(const Node& node) {
  using Tag = Node::Tag;
  COTERIE_ASSERT(!node.is_tree());
  const Node::Plain& plain = node.plain_;
  if (node.is_packed()) {
    rest_ = node.packed_bytes();
  } else if (node.is(Kind::string)) {
    set_code(PackedCode::string);
    rest_ = node.as_string();
  } else if (plain.tag == Tag::integer && plain.bits < static_cast<uint8_t>(PackedCode::null)) {
    code_ = static_cast<uint8_t>(plain.bits);
  } else if (plain.tag == Tag::integer) {
    set_number(PackedCode::integer, plain.text_bytes, with_sign_lowest(node.as_integer()));
  } else if (plain.tag == Tag::natural) {
    set_number(PackedCode::natural, plain.text_bytes, plain.bits);
  } else if (plain.tag == Tag::real) {
    const std::optional<int64_t> scaled = ten_thousandths_of(node.as_real());
    set_number(scaled ? PackedCode::decimal : PackedCode::real, plain.text_bytes,
               scaled ? with_sign_lowest(*scaled) : plain.bits);
  } else if (plain.tag == Tag::boolean) {
    set_code(node.as_boolean() ? PackedCode::yes : PackedCode::no);
  } else if (plain.tag == Tag::null) {
    set_code(PackedCode::null);
  } else {
    set_code(plain.tag == Tag::array ? PackedCode::empty_array : PackedCode::empty_object);
  }
}

void PackedValue::set_number(PackedCode code, uint8_t text_bytes, uint64_t number) {
  code_ = static_cast<uint8_t>(static_cast<uint8_t>(code) | text_bytes);
  number_ = number;
  number_bytes_ = (static_cast<unsigned>(std::bit_width(number)) + 7) / 8;
}

void PackedValue::write(char* out) const {
  if (code_) *out++ = static_cast<char>(*code_);
  for (unsigned i = 0; i < number_bytes_; ++i) *out++ = static_cast<char>(number_ >> 8 * i);
  std::ranges::copy(rest_, out);
}

Weight PackedContainer::weight_of_children() const {
  const uint64_t nodes = count(nodes_at), text = count(text_at);
  return {nodes, text, text + nodes * node_allowance + count(allowances_at) * member_allowance};
}

// Names often begin alike, so their last bytes are compared first.
std::optional<uint32_t> PackedContainer::rank_of(std::string_view sought) const {
  for (uint32_t index = 0; index < items_; index += 2) {
    const uint32_t first = start(index), behind = count(children_at + index + 1);
    if (behind - first != sought.size()) continue;
    if (sought.empty() || (body_[behind - 1] == sought.back() && item(index) == sought))
      return index / 2;
  }
  return std::nullopt;
}

bool PackedContainer::keeps_layout(const PackedGrowth& growth) const {
  const uint64_t text = count(text_at) + static_cast<uint64_t>(growth.text);
  return PackedWriter::fits({.text_bytes = text}) &&
         width_of_counts(text, body_.size() + static_cast<uint64_t>(growth.bytes)) == width_;
}

void PackedContainer::note_growth(char* bytes, uint32_t rank, PackedGrowth growth) const {
  const auto add = [counts = bytes + 1, is_wide = width_ == 2](size_t at, int more) {
    if (!is_wide) return void(counts[at] = static_cast<char>(counts[at] + more));
    store_le(counts + 2 * at, static_cast<uint16_t>(load_le<uint16_t>(counts + 2 * at) + more));
  };
  add(nodes_at, growth.nodes);
  add(text_at, growth.text);
  add(allowances_at, growth.allowances);
  if (growth.bytes == 0) return;
  for (uint32_t index = (rank + 1) * arity_, end = items_; index < end; ++index)
    add(children_at + index, growth.bytes);
}

PackedWriter::PackedWriter(Kind kind, const Weight& of_children, uint32_t items, size_t item_bytes)
    : width_(width_of_counts(of_children.text_bytes, item_bytes)) {
  const bool is_array = kind == Kind::array;
  const size_t head_bytes = 1 + (PackedContainer::children_at + items) * width_;
  const auto size = static_cast<uint16_t>(head_bytes + item_bytes);
  PackedBlock* block = PackedBlock::make(size);
  made_.plain_.block = block;
  made_.plain_.tag = is_array ? Node::Tag::packed_array : Node::Tag::packed_object;
  counts_ = block->bytes() + 1;
  body_ = block->bytes() + head_bytes;

  const PackedCode narrow = is_array ? PackedCode::array : PackedCode::object;
  const PackedCode wide = is_array ? PackedCode::wide_array : PackedCode::wide_object;
  *block->bytes() = static_cast<char>(width_ == 1 ? narrow : wide);
  put_count(PackedContainer::nodes_at, of_children.nodes);
  put_count(PackedContainer::text_at, of_children.text_bytes);
  put_count(PackedContainer::allowances_at, allowances_in(of_children));
  put_count(PackedContainer::children_at, is_array ? items : items / 2);
}

void PackedWriter::put_count(size_t at, uint64_t count) {
  if (width_ == 2) return store_le(counts_ + 2 * at, static_cast<uint16_t>(count));
  counts_[at] = static_cast<char>(count);
}

// Of the next `items`. start_of(i) is asked from 1 on.
template <class StartOf>
void PackedWriter::put_starts(uint32_t items, StartOf start_of) {
  if (items_ > 0) put_count(PackedContainer::children_at + items_, bytes_);
  char* const out = counts_ + (PackedContainer::children_at + items_) * width_;
  if (width_ == 1) {
    for (size_t i = 1; i < items; ++i) out[i] = static_cast<char>(start_of(i));
  } else {
    for (size_t i = 1; i < items; ++i) store_le(out + 2 * i, static_cast<uint16_t>(start_of(i)));
  }
  items_ += items;
}

char* PackedWriter::add(size_t bytes) {
  if (items_ > 0) put_count(PackedContainer::children_at + items_, bytes_);
  ++items_;
  return body_ + std::exchange(bytes_, bytes_ + bytes);
}

void PackedWriter::add_all(std::string_view bytes, std::span<const uint16_t> starts) {
  put_starts(static_cast<uint32_t>(starts.size()), [starts](size_t i) { return starts[i]; });
  std::ranges::copy(bytes, body_);
}

void PackedWriter::copy(const PackedContainer& from, uint32_t first, uint32_t behind) {
  if (first == behind) return;
  const size_t start = from.start(first), bytes = from.start(behind) - start;
  if (first == 0 && items_ == 0 && from.width_ == width_) {
    const size_t starts_at = (PackedContainer::children_at + 1) * width_;
    std::memcpy(counts_ + starts_at, from.counts_ + starts_at, (behind - 1) * width_);
    items_ = behind;
  } else {
    put_starts(behind - first, [from, first, start, to = bytes_](size_t i) {
      return from.count(PackedContainer::children_at + first + i) - start + to;
    });
  }
  std::memcpy(body_ + bytes_, from.body_.data() + start, bytes);
  bytes_ += bytes;
}

}  // namespace coterie::state::json
