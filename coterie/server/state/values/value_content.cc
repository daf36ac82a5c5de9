// See value_content.h.
#include "coterie/server/state/values/value_content.h"

#include <algorithm>
#include <string>

#include "coterie/server/hashing/sha256.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {
constexpr uint8_t type_of_timed_hash = 0x80 | static_cast<uint8_t>(ValueType::hash);

uint8_t encoded_type(const ValueSummary& summary) {
  return summary.deadlines ? type_of_timed_hash : summary.type;
}
}  // namespace

Payload encode_content(const ValueSummary& summary, const Value& value) {
  PayloadBuilder out(summary.nominal + 32);
  snapshot::FrameWriter head(out);
  head.put(encoded_type(summary));
  if (static_cast<ValueType>(summary.type) == ValueType::stream) head.put(summary.digest);
  if (value.is(ValueType::string)) {
    head.put_bytes(value.string());
    return out.take();
  }
  snapshot::ElementWriter::Bookmark bookmark;
  PayloadBuilder piece;
  for (uint64_t written = 0; written < value.elements(); piece.clear()) {
    snapshot::FrameWriter frame(piece);
    snapshot::ElementWriter elements(frame, &bookmark);
    written += value.write_elements(written, elements);
    out.append(piece.view());
    out.append(elements.tail().view());
  }
  return out.take();
}

Payload encode_cached_content(StoredValue& value) {
  return value.is_block ? LeafType::of(value).encode(value.cached->leaf)
                        : encode_content(value.summary(), value.cached->value);
}

std::optional<Value> decode_content(const ValueSummary& summary, std::string_view content) {
  snapshot::FrameReader in(content);
  const auto type = static_cast<ValueType>(summary.type);
  if (in.get<uint8_t>() != encoded_type(summary)) return std::nullopt;
  if (type == ValueType::stream && in.get<uint64_t>() != summary.digest) return std::nullopt;
  Value value;
  if (type == ValueType::string || type == ValueType::stream) {
    value = in.get_bytes();
    if (value.string_size() != summary.count) return std::nullopt;
  } else {
    value = Value(type);
    for (uint64_t left = summary.count; left > 0;) {
      const uint64_t read = value.read_elements(in, left, summary.deadlines.has_value());
      if (read == 0 || !in.ok()) return std::nullopt;
      left -= read;
    }
  }
  if (!in.ok() || !in.at_end()) return std::nullopt;
  return value;
}

ValueName name_of_content(std::string_view content) {
  const std::string hex = hashing::sha256(content);
  ValueName name;
  parse_unsigned(std::string_view(hex).substr(0, 16), name.high, 16);
  parse_unsigned(std::string_view(hex).substr(16, 16), name.low, 16);
  return name;
}

uint64_t want_content(const Value& value, uint64_t first_block, uint64_t bytes_max,
                      WantedValues& wanted) {
  uint64_t bytes = 32;
  if (value.is_stored()) wanted.add(value.stored());
  if (value.has_stored_leaves()) {
    const CollectionTrees trees = CollectionTrees::of(value);
    const uint64_t each = trees.average_element_bytes(), size = value.elements();
    // A reader that sets no limit takes a value at once, as it would one that is stored whole.
    const uint64_t count = bytes_max == 0 && value.can_be_stored() ? size : bytes_max / each + 1;
    trees.want_ranks(first_block, count, wanted);
    return bytes + (size - std::min(size, first_block)) * each;
  }
  if (!value.is(ValueType::stream))
    return bytes + (value.is(ValueType::string) ? value.string_size() : value.content_bytes() / 4);
  const auto& blocks = value.stream().get().entries.blocks();
  if (first_block >= blocks.size()) return bytes;
  blocks.visit(first_block, [&](const StreamBlock& block) {
    if (block.packed.is_stored()) wanted.add(block.packed.stored());
    bytes += block.packed.size();
    return bytes < bytes_max;
  });
  return bytes;
}

uint64_t want_listing(const Value& value, uint64_t first, uint64_t bytes_max,
                      WantedValues& wanted) {
  if (!value.has_stored_leaves() || !value.is(ValueType::hash) ||
      !value.hash().is_listed_by_place())
    return want_content(value, first, bytes_max, wanted);
  const CollectionTrees trees = CollectionTrees::of(value);
  const uint64_t each = trees.average_element_bytes(), size = value.elements();
  trees.want_by_place(first, bytes_max / each + 1, wanted);
  return (size - std::min(size, first)) * each;
}

bool is_in_memory(const Value& value) {
  if (!value.has_stored_leaves()) return !value.is_stored() || value.stored().is_cached();
  WantedValues wanted;
  want_content(value, 0, 0, wanted);
  return wanted.are_ready();
}

void want_blocks(const StreamEntries& entries, const StreamRange& range, StreamOrder order,
                 uint64_t count, WantedValues& wanted) {
  constexpr uint64_t blocks_max = 4'096;
  const uint64_t first = entries.block_of(range.first), last = entries.block_of(range.last);
  for (uint64_t i = 0; first + i <= last && i < blocks_max && !wanted.is_full(); ++i) {
    const StreamBlock& block =
        *entries.blocks().at(order == StreamOrder::rising ? first + i : last - i);
    if (block.packed.is_stored()) wanted.add(block.packed.stored());
    // Of a block at the edge of the range, it is not known how many entries count.
    if (range.first <= block.base && block.last_added <= range.last)
      count -= std::min<uint64_t>(count, block.entries);
    if (count == 0) return;
  }
}

void write_summary(snapshot::FrameWriter& frame, const ValueSummary& summary) {
  frame.put(summary.name.high);
  frame.put(summary.name.low);
  frame.put(summary.digest);
  frame.put(summary.count);
  frame.put(summary.nominal);
  frame.put(summary.heap);
  frame.put(encoded_type(summary));
  if (!summary.deadlines) return;
  frame.put(summary.deadlines->first_ms);
  frame.put(summary.deadlines->last_ms);
}

std::optional<ValueSummary> read_summary(snapshot::FrameReader& in) {
  ValueSummary summary{{in.get<uint64_t>(), in.get<uint64_t>()},
                       in.get<uint64_t>(),
                       in.get<uint32_t>(),
                       in.get<uint32_t>(),
                       in.get<uint32_t>(),
                       in.get<uint8_t>()};
  if (summary.type == type_of_timed_hash) {
    const FieldDeadlines deadlines{in.get<int64_t>(), in.get<int64_t>()};
    if (deadlines.first_ms <= 0 ||
        deadlines.first_ms > std::min(deadlines.last_ms, HashValue::deadline_ms_max))
      return std::nullopt;
    summary.type = static_cast<uint8_t>(ValueType::hash);
    summary.deadlines = deadlines;
  }
  const auto type = static_cast<ValueType>(summary.type);
  const int number = summary.type & ~ValueSummary::block_mark;
  const bool is_known = summary.is_block()
                            ? number <= leaf_kinds && summary.count <= LeafType::elements_max
                            : number <= value_classes && type != ValueType::paged_string;
  if (!in.ok() || number == 0 || !is_known || (summary.count == 0 && type != ValueType::string) ||
      (summary.count | summary.nominal | summary.heap) >> StoredValue::size_bits != 0)
    return std::nullopt;
  return summary;
}

}  // namespace coterie::state
