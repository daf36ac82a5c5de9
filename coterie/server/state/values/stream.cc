// See stream.h and values/stream_value.h. The elements of a stream in a snapshot are described in
// docs/formats/stream.md.
#include "coterie/server/state/values/stream.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/containers/from_malloc.h"
#include "coterie/server/state/containers/mover.h"
#include "coterie/server/state/values/stream_value.h"

namespace coterie::state {

StreamId Stream::first_id() const {
  const auto first = entries.first();
  return first ? first->id : StreamId{};
}

bool Stream::has_gap_from(StreamId id) const {
  return id <= highest_deleted && entries.size() > 0 && first_id() <= highest_deleted;
}

std::optional<uint64_t> Stream::entries_up_to(StreamId id) const {
  if (entries_added == 0) return 0;
  if (id > last_id) return std::nullopt;
  if (id == last_id || entries.size() == 0) return entries_added;
  const StreamId first = first_id();
  if (id > first || has_gap_from(first)) return std::nullopt;
  return entries_added - entries.size() + (id == first ? 1 : 0);
}

std::optional<uint64_t> Stream::lag(const StreamGroup& group) const {
  if (entries.size() == 0 || entries_added == 0) return 0;
  if (std::max(group.last_delivered, highest_deleted) < first_id()) return entries.size();
  const bool counted = group.entries_read && !has_gap_from(group.last_delivered);
  const auto read = counted ? group.entries_read : entries_up_to(group.last_delivered);
  return read ? std::optional(entries_added - *read) : std::nullopt;
}

namespace {

using snapshot::ElementWriter;
using snapshot::FrameReader;

// Format: the first byte of an element.
enum class ElementKind : uint8_t { counters = 1, block, message, group, consumer, pending };

// Writes the elements from a rank on, while there is room.
class StreamWriter {
 public:
  StreamWriter(uint64_t first, ElementWriter& out) : to_skip_(first), out_(out) {}

  uint64_t write(const Stream& stream) {
    if (out_.has_room() && !skips(1)) put(stream);
    put_all(stream.entries.blocks());
    put_all(stream.producers.messages());
    stream.groups.all().visit(0, [&](const StreamGroup& group) {
      if (!out_.has_room()) return false;
      if (!skips(1)) put(group);
      put_all(group.consumers());
      put_all(group.pending(), group);
      return true;
    });
    return written_;
  }

 private:
  // True: all of as many elements were written before.
  bool skips(uint64_t elements) {
    if (to_skip_ < elements) return false;
    to_skip_ -= elements;
    return true;
  }
  template <class Tree, class... Context>
  void put_all(const Tree& tree, const Context&... context) {
    if (!out_.has_room() || skips(tree.size())) return;
    tree.visit(std::exchange(to_skip_, 0), [&](const auto& element) {
      put(element, context...);
      return out_.has_room();
    });
  }
  template <class... Numbers>
  void begin(ElementKind kind, Numbers... numbers) {
    out_.put_number(static_cast<uint8_t>(kind));
    (out_.put_number(numbers), ...);
    ++written_;
  }

  void put(const Stream& stream) {
    const StreamProducers& producers = stream.producers;
    begin(ElementKind::counters, stream.last_id.ms, stream.last_id.sequence,
          stream.highest_deleted.ms, stream.highest_deleted.sequence, stream.entries_added,
          producers.retention().duration_s, producers.retention().messages, producers.added,
          producers.duplicates);
  }
  void put(const StreamBlock& block) {
    if (block.packed.is_stored() && out_.stops_at_stored_blocks) return out_.stop();
    begin(ElementKind::block, block.base.ms, block.base.sequence, block.last_added.ms,
          block.last_added.sequence, block.entries, block.added, block.redis_bytes);
    out_.put_last(block.packed.bytes());
  }
  void put(const StreamProducers::Message& message) {
    begin(ElementKind::message, message.arrival.ms, message.arrival.order, message.entry.ms,
          message.entry.sequence);
    out_.put(message.producer);
    out_.put_last(message.name);
  }
  void put(const StreamGroup& group) {
    begin(ElementKind::group, group.last_delivered.ms, group.last_delivered.sequence,
          static_cast<uint8_t>(group.entries_read.has_value()), group.entries_read.value_or(0));
    out_.put(group.name);
  }
  void put(const StreamConsumer& consumer) {
    begin(ElementKind::consumer, consumer.seen_ms, consumer.active_ms);
    out_.put(consumer.name);
  }
  void put(const PendingEntry& entry, const StreamGroup& group) {
    begin(ElementKind::pending, entry.id.ms, entry.id.sequence, entry.delivered_ms,
          entry.deliveries, group.consumers().rank_of(entry.consumer.view()));
  }

  uint64_t to_skip_;
  uint64_t written_ = 0;
  ElementWriter& out_;
};

StreamId read_id(FrameReader& in) { return {in.get<uint64_t>(), in.get<uint64_t>()}; }

bool read_counters(FrameReader& in, Stream& stream) {
  stream.last_id = read_id(in);
  stream.highest_deleted = read_id(in);
  stream.entries_added = in.get<uint64_t>();
  const StreamProducers::Retention retention{in.get<uint32_t>(), in.get<uint32_t>()};
  stream.producers.set_retention(retention);
  stream.producers.added = in.get<uint64_t>();
  stream.producers.duplicates = in.get<uint64_t>();
  return (retention.duration_s == 0) == (retention.messages == 0) &&
         retention.duration_s <= StreamProducers::duration_s_max &&
         retention.messages <= StreamProducers::messages_max;
}

bool read_block(FrameReader& in, Stream& stream) {
  StreamBlock block;
  block.base = read_id(in);
  block.last_added = read_id(in);
  block.entries = in.get<uint32_t>();
  block.added = in.get<uint32_t>();
  block.redis_bytes = in.get<uint32_t>();
  block.packed = BlockBytes(in.get_bytes());
  return block.count(StreamRange::after(stream.last_id)) == 0 &&
         stream.entries.restore(std::move(block));
}

bool read_message(FrameReader& in, Stream& stream) {
  StreamProducers::Message message;
  message.arrival = {in.get<int64_t>(), in.get<uint64_t>()};
  message.entry = read_id(in);
  message.producer = Bytes(in.get_bytes());
  message.name = Bytes(in.get_bytes());
  return message.producer.size() <= stream_name_bytes_max &&
         stream.producers.restore(std::move(message));
}

bool read_group(FrameReader& in, StreamGroups& groups) {
  StreamGroup group;
  group.last_delivered = read_id(in);
  const auto counted = in.get<uint8_t>();
  const auto entries_read = in.get<uint64_t>();
  if (counted == 1) group.entries_read = entries_read;
  group.name = Bytes(in.get_bytes());
  return counted <= 1 && groups.all().rank_of(group.name.view()) == groups.all().size() &&
         groups.add(std::move(group));
}

bool read_consumer(FrameReader& in, StreamGroup& group) {
  const auto seen_ms = in.get<int64_t>(), active_ms = in.get<int64_t>();
  const std::string_view name = in.get_bytes();
  if (name.size() > stream_name_bytes_max || group.consumers().find(name) != nullptr) return false;
  StreamConsumer& consumer = group.consumer(name);
  consumer.seen_ms = seen_ms;
  consumer.active_ms = active_ms;
  return seen_ms >= 0 && active_ms >= StreamConsumer::never;
}

bool read_pending(FrameReader& in, StreamGroup& group) {
  const StreamId id = read_id(in);
  const auto delivered_ms = in.get<int64_t>();
  const auto deliveries = in.get<uint64_t>(), rank = in.get<uint64_t>();
  if (group.pending().find(id) != nullptr) return false;
  if (delivered_ms < 0) return group.restore_released(id, delivered_ms, deliveries), rank == 0;
  if (rank >= group.consumers().size()) return false;
  const Bytes consumer = group.consumers().at(rank)->name;
  group.assign(id, group.consumer(consumer.view()), delivered_ms, deliveries);
  return true;
}

bool read_into_last_group(FrameReader& in, StreamGroups& groups,
                          bool (*read)(FrameReader&, StreamGroup&)) {
  if (groups.all().empty()) return false;
  const Bytes name = groups.all().at(groups.all().size() - 1)->name;
  return read(in, *groups.change(name.view()));
}

}  // namespace

struct StreamValue::Shared : FromMalloc, Stream {
  explicit Shared(const Stream& original) : Stream(original) {}

  uint64_t references = 1;
};

StreamValue::StreamValue(const StreamValue& other) : stream_(other.stream_) {
  if (stream_ != nullptr) ++stream_->references;
}

StreamValue::~StreamValue() {
  if (stream_ != nullptr && --stream_->references == 0) delete stream_;
}

const Stream& StreamValue::get() const {
  static const Stream empty;
  if (stream_ == nullptr) return empty;
  return *stream_;
}

Stream& StreamValue::change() {
  if (stream_ == nullptr || stream_->references > 1) {
    const StreamValue old = std::exchange(*this, {});
    stream_ = new Shared(old.get());
  }
  return *stream_;
}

uint64_t StreamValue::elements() const {
  const Stream& stream = get();
  return 1 + stream.entries.blocks().size() + stream.producers.messages().size() +
         stream.groups.elements();
}

uint64_t StreamValue::content_bytes() const {
  const Stream& stream = get();
  constexpr uint64_t stream_bytes = 136;  // format: scripts can see the estimate
  return stream_bytes + stream.entries.content_bytes() + stream.groups.content_bytes() +
         stream.producers.content_bytes();
}

uint64_t StreamValue::heap_bytes() const {
  const Stream& stream = get();
  constexpr uint64_t stream_bytes = 192;
  return stream_bytes + stream.entries.heap_bytes() + stream.groups.heap_bytes() +
         stream.producers.heap_bytes();
}

uint64_t StreamValue::digest() const {
  const Stream& stream = get();
  Digest digest;
  stream.last_id.add_to(digest);
  stream.highest_deleted.add_to(digest);
  digest.add(stream.entries_added);
  digest.add(stream.entries.blocks().digest());
  digest.add(stream.groups.all().digest());
  stream.producers.add_to(digest);
  return digest.value();
}

uint64_t StreamValue::write_elements(uint64_t first, ElementWriter& out) const {
  return StreamWriter(first, out).write(get());
}

bool StreamValue::read_element(FrameReader& in) {
  const auto kind = static_cast<ElementKind>(in.get<uint8_t>());
  if ((kind == ElementKind::counters) != (stream_ == nullptr)) return false;
  Stream& stream = change();
  switch (kind) {
    case ElementKind::counters:
      return read_counters(in, stream);
    case ElementKind::block:
      return read_block(in, stream);
    case ElementKind::message:
      return read_message(in, stream);
    case ElementKind::group:
      return read_group(in, stream.groups);
    case ElementKind::consumer:
      return read_into_last_group(in, stream.groups, read_consumer);
    case ElementKind::pending:
      return read_into_last_group(in, stream.groups, read_pending);
  }
  return false;
}

bool StreamValue::defragment(Mover& mover) {
  if (stream_ == nullptr || stream_->references > 1) return true;
  mover.offer(stream_);
  return mover.in_turn([&] { return stream_->entries.defragment(mover); },
                       [&] { return stream_->groups.defragment(mover); },
                       [&] { return stream_->producers.defragment(mover); });
}

}  // namespace coterie::state
