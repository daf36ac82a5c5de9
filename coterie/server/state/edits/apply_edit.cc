// Applies the edits of a value (value_edits.h). They come from the log, so any bytes must do.
#include <algorithm>
#include <bit>
#include <cmath>
#include <optional>
#include <string>
#include <utility>

#include "coterie/server/state/diff/document_changes.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

using snapshot::FrameReader;

bool apply_elements(FrameReader& in, Value& value) {
  const bool timed = in.get<uint8_t>() != 0;
  if (value.is(ValueType::stream) || (timed && !value.is(ValueType::hash))) return false;
  while (!in.at_end()) {
    if (value.read_elements(in, UINT64_MAX, timed) == 0) return false;
  }
  return true;
}

bool apply_overwrite(FrameReader& in, Value& value) {
  const auto offset = in.get<uint64_t>();
  const std::string_view bytes = in.get_bytes();
  if (offset > PagedString::bytes_max) return false;
  if (value.is(ValueType::paged_string)) {
    if (offset + bytes.size() > PagedString::bytes_max) return false;
    return value.as<PagedString>().overwrite(offset, bytes), true;
  }
  if (!value.is(ValueType::string) || offset > value.string().size() ||
      offset + bytes.size() > PagedString::bytes_max)
    return false;
  const std::string_view within = bytes.substr(0, value.string().size() - offset);
  if (!within.empty()) std::ranges::copy(within, value.string_for_write() + offset);
  if (within.size() < bytes.size()) value.append_to_string(bytes.substr(within.size()));
  return true;
}

bool apply_set_element(FrameReader& in, Value& value) {
  const std::string_view name = in.get_bytes();
  if (value.is(ValueType::set)) return value.set().add(name);
  if (value.is(ValueType::sorted_set)) {
    const auto score = std::bit_cast<double>(in.get<uint64_t>());
    return !std::isnan(score) && (value.sorted_set().set(name, score), true);
  }
  const std::string_view text = in.get_bytes();
  const auto deadline_ms = in.get<int64_t>();
  if (deadline_ms == no_deadline) return value.has_fields() && (value.set_field(name, text), true);
  return value.is(ValueType::hash) && deadline_ms > 0 &&
         deadline_ms <= HashValue::deadline_ms_max &&
         (value.hash().set(name, text, deadline_ms), true);
}

bool apply_remove_element(FrameReader& in, Value& value) {
  const std::string_view name = in.get_bytes();
  if (value.is(ValueType::set)) return value.set().erase(name);
  if (value.is(ValueType::sorted_set)) return value.sorted_set().erase(name);
  return value.has_fields() && value.erase_field(name);
}

bool apply_list_edit(EditKind edit, FrameReader& in, ListValue& list) {
  const auto rank = in.get<uint64_t>();
  if (rank > list.size()) return false;
  if (edit == EditKind::list_insert) return list.insert(rank, in.get_bytes()), true;
  auto count = in.get<uint64_t>();
  if (edit != EditKind::list_remove ||
      count > std::min(list.size() - rank, removed_in_one_edit_max))
    return false;
  for (; count > 0; --count) list.erase_at(rank);
  return true;
}

bool apply_difference(json::Node& root, std::string_view pointer, std::optional<json::Node> node) {
  if (!pointer.empty() && pointer.front() != '/') return false;
  json::Location location;
  std::string step;
  json::NodeRef found(root);  // nullptr: the last step leads to a new child
  while (!pointer.empty()) {
    step = json::take_pointer_step(pointer);
    const auto rank = found == nullptr ? std::nullopt : json::rank_of_pointer_step(*found, step);
    if (!rank) return false;
    location.push_back(*rank);
    found = *rank < found->size() ? found->child_at(*rank) : nullptr;
  }
  if (node ? location.size() + json::depth_of(*node) > json::depth_max
           : found == nullptr || location.empty())
    return false;
  if (node && found != nullptr)
    return root.change(location, [&](json::Node& old) { old = *std::move(node); }), true;
  const uint32_t rank = location.back();
  location.pop_back();
  root.change(location, [&](json::Node& parent) {
    if (!node) {
      parent.erase(rank);
    } else if (parent.is(json::Kind::array)) {
      parent.push_back(*std::move(node));
    } else {
      parent.set(Bytes(step), *std::move(node));
    }
  });
  return true;
}

bool apply_document_edit(EditKind edit, FrameReader& in, JsonValue& document) {
  const std::string_view pointer = in.get_bytes();
  if (edit == EditKind::remove_node)
    return apply_difference(document.root(), pointer, std::nullopt);
  if (edit != EditKind::set_node) return false;
  JsonValue node;
  do {
    if (node.read_elements(in, UINT64_MAX) == 0) return false;
  } while (!in.at_end());
  return apply_difference(document.root(), pointer, node.root()) &&
         document.content_bytes() <= JsonValue::content_bytes_max;
}

StreamId edited_id(FrameReader& in) { return {in.get<uint64_t>(), in.get<uint64_t>()}; }

bool apply_stream_counters(FrameReader& in, Stream& stream) {
  stream.last_id = edited_id(in);
  stream.highest_deleted = edited_id(in);
  stream.entries_added = in.get<uint64_t>();
  stream.producers.set_retention({in.get<uint32_t>(), in.get<uint32_t>()});
  stream.producers.added = in.get<uint64_t>();
  stream.producers.duplicates = in.get<uint64_t>();
  return true;
}

bool apply_set_block(FrameReader& in, StreamEntries& entries) {
  StreamBlock block;
  block.base = edited_id(in);
  block.last_added = edited_id(in);
  block.entries = in.get<uint32_t>();
  block.added = in.get<uint32_t>();
  block.redis_bytes = in.get<uint32_t>();
  block.packed = BlockBytes(in.get_bytes());
  return entries.put_block(std::move(block));
}

bool apply_set_message(FrameReader& in, StreamProducers& producers) {
  StreamProducers::Message message;
  message.arrival = {in.get<int64_t>(), in.get<uint64_t>()};
  message.entry = edited_id(in);
  message.producer = Bytes(in.get_bytes());
  message.name = Bytes(in.get_bytes());
  return producers.put(std::move(message));
}

bool apply_set_pending(FrameReader& in, StreamGroup& group) {
  const StreamId id = edited_id(in);
  const std::string_view consumer = in.get_bytes();
  const auto delivered_ms = in.get<int64_t>();
  const auto deliveries = in.get<uint64_t>();
  if (delivered_ms < 0) return group.restore_released(id, delivered_ms, deliveries), true;
  if (group.consumers().find(consumer) == nullptr) return false;
  group.assign(id, group.consumer(consumer), delivered_ms, deliveries);
  return true;
}

bool apply_edit_of_group(EditKind edit, FrameReader& in, StreamGroup& group) {
  if (edit == EditKind::set_group) {
    group.last_delivered = edited_id(in);
    const bool counted = in.get<uint8_t>() != 0;
    const auto entries_read = in.get<uint64_t>();
    group.entries_read = counted ? std::optional(entries_read) : std::nullopt;
    return true;
  }
  if (edit == EditKind::set_pending) return apply_set_pending(in, group);
  if (edit == EditKind::remove_pending) return group.acknowledge(edited_id(in));
  const std::string_view name = in.get_bytes();
  if (edit == EditKind::remove_consumer)
    return group.consumers().find(name) != nullptr && (group.erase_consumer(name), true);
  if (edit != EditKind::set_consumer || name.size() > stream_name_bytes_max) return false;
  StreamConsumer& consumer = group.consumer(name);
  consumer.seen_ms = in.get<int64_t>();
  consumer.active_ms = in.get<int64_t>();
  return true;
}

bool apply_stream_edit(EditKind edit, FrameReader& in, Stream& stream) {
  if (edit == EditKind::stream_counters) return apply_stream_counters(in, stream);
  if (edit == EditKind::set_block) return apply_set_block(in, stream.entries);
  if (edit == EditKind::remove_block) return stream.entries.remove_block(edited_id(in));
  if (edit == EditKind::set_message) return apply_set_message(in, stream.producers);
  if (edit == EditKind::remove_message)
    return stream.producers.remove({in.get<int64_t>(), in.get<uint64_t>()});
  const std::string_view name = in.get_bytes();
  if (stream.groups.find(name) == nullptr) {
    StreamGroup made;
    made.name = Bytes(name);
    if (edit != EditKind::set_group || !stream.groups.add(std::move(made))) return false;
  }
  if (edit == EditKind::remove_group) return stream.groups.erase(name), true;
  return apply_edit_of_group(edit, in, *stream.groups.change(name));
}

}  // namespace

bool apply_edit(EditKind edit, FrameReader& in, Value& value) {
  if (edit == EditKind::elements) return apply_elements(in, value);
  if (edit == EditKind::overwrite) return apply_overwrite(in, value);
  if (edit == EditKind::set_element) return apply_set_element(in, value);
  if (edit == EditKind::remove_element) return apply_remove_element(in, value);
  if (value.is(ValueType::list)) return apply_list_edit(edit, in, value.list());
  if (value.is(ValueType::stream)) return apply_stream_edit(edit, in, value.stream().change());
  return value.is(ValueType::json) && apply_document_edit(edit, in, value.json());
}

}  // namespace coterie::state
