// The edits of a stream (value_edits.h). Entries travel as the blocks that they are packed in, because
// approximate trimming depends on those.
#include <utility>

#include "coterie/server/state/edits/tree_changes.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

using snapshot::FrameReader;
using ProducerMessage = StreamProducers::Message;

// A consumer is made before it gets entries, and removed when it has none.
class StreamGroupEdits {
 public:
  bool write(const StreamGroup& before, const StreamGroup& after, EditWriter& out) {
    const std::string_view name = after.name.view();
    if (!std::exchange(begun_, true)) {
      out.put(EditKind::set_group, name, after.last_delivered,
              static_cast<uint8_t>(after.entries_read.has_value()), after.entries_read.value_or(0));
    }
    const auto same_consumer = [](const StreamConsumer& a, const StreamConsumer& b) {
      return a.seen_ms == b.seen_ms && a.active_ms == b.active_ms && same_bytes(a.name, b.name);
    };
    const auto same_entry = [](const PendingEntry& a, const PendingEntry& b) {
      return a.id == b.id && a.delivered_ms == b.delivered_ms && a.deliveries == b.deliveries &&
             same_bytes(a.consumer, b.consumer);
    };
    const auto put_consumer = [&](const StreamConsumer*, const StreamConsumer* now) {
      if (now != nullptr)
        out.put(EditKind::set_consumer, name, now->name.view(), now->seen_ms, now->active_ms);
      return true;
    };
    const auto put_entry = [&](const PendingEntry* old, const PendingEntry* now) {
      now != nullptr ? out.put(EditKind::set_pending, name, now->id, now->consumer.view(),
                               now->delivered_ms, now->deliveries)
                     : out.put(EditKind::remove_pending, name, old->id);
      return true;
    };
    const auto remove_consumer = [&](const StreamConsumer* old, const StreamConsumer* now) {
      if (now == nullptr) out.put(EditKind::remove_consumer, name, old->name.view());
      return true;
    };
    const auto &old_consumers = before.consumers(), &new_consumers = after.consumers();
    return visit_changes(old_consumers, new_consumers, made_, out, same_consumer, put_consumer) &&
           visit_changes(before.pending(), after.pending(), pending_, out, same_entry, put_entry) &&
           visit_changes(old_consumers, new_consumers, removed_, out, same_consumer,
                         remove_consumer);
  }

 private:
  bool begun_ = false;
  TreePosition made_, pending_, removed_;
};

class StreamEdits : public ValueEdits {
 public:
  StreamEdits(const Stream& before, const Stream& after) : before_(before), after_(after) {}

  bool write(EditWriter& out) override {
    if (!std::exchange(begun_, true)) {
      const StreamProducers& producers = after_.producers;
      out.put(EditKind::stream_counters, after_.last_id, after_.highest_deleted,
              after_.entries_added, producers.retention().duration_s,
              producers.retention().messages, producers.added, producers.duplicates);
    }
    return write_blocks(out) && write_messages(out) && write_groups(out);
  }
  uint64_t blocks_done() const override { return blocks_.after; }

 private:
  bool write_blocks(EditWriter& out) {
    const auto same = [](const StreamBlock& a, const StreamBlock& b) {
      return a.base == b.base && a.last_added == b.last_added && a.entries == b.entries &&
             a.added == b.added && a.redis_bytes == b.redis_bytes && a.packed == b.packed;
    };
    return visit_changes(before_.entries.blocks(), after_.entries.blocks(), blocks_, out, same,
                         [&](const StreamBlock* old, const StreamBlock* now) {
                           now != nullptr ? out.put(EditKind::set_block, now->base, now->last_added,
                                                    now->entries, now->added, now->redis_bytes,
                                                    now->packed.view())
                                          : out.put(EditKind::remove_block, old->base);
                           return true;
                         });
  }

  // All removals come first, because a new message can have the name of an old one.
  bool write_messages(EditWriter& out) {
    const CowTree<StreamProducers::MessageTraits> none;
    const bool forgotten = before_.producers.retention() != after_.producers.retention();
    const auto& old_messages = forgotten ? none : before_.producers.messages();
    const auto same = [](const ProducerMessage& a, const ProducerMessage& b) {
      return a.arrival == b.arrival && a.entry == b.entry && same_bytes(a.producer, b.producer) &&
             same_bytes(a.name, b.name);
    };
    const auto remove = [&](const ProducerMessage* old, const ProducerMessage*) {
      if (old != nullptr) out.put(EditKind::remove_message, old->arrival.ms, old->arrival.order);
      return true;
    };
    const auto add = [&](const ProducerMessage*, const ProducerMessage* now) {
      if (now != nullptr) {
        out.put(EditKind::set_message, now->arrival.ms, now->arrival.order, now->entry,
                now->producer.view(), now->name.view());
      }
      return true;
    };
    const auto& new_messages = after_.producers.messages();
    return visit_changes(old_messages, new_messages, removed_messages_, out, same, remove) &&
           visit_changes(old_messages, new_messages, added_messages_, out, same, add);
  }

  bool write_groups(EditWriter& out) {
    const auto same = [](const StreamGroup& a, const StreamGroup& b) {
      return a.last_delivered == b.last_delivered && a.entries_read == b.entries_read &&
             a.consumers().shares_all_with(b.consumers()) &&
             a.pending().shares_all_with(b.pending()) && same_bytes(a.name, b.name);
    };
    const auto put = [&](const StreamGroup* old, const StreamGroup* now) {
      if (now == nullptr) return out.put(EditKind::remove_group, old->name.view()), true;
      const StreamGroup none;
      if (!group_.write(old != nullptr ? *old : none, *now, out)) return false;
      group_ = {};
      return true;
    };
    return visit_changes(before_.groups.all(), after_.groups.all(), groups_, out, same, put);
  }

  const Stream& before_;
  const Stream& after_;
  bool begun_ = false;
  TreePosition blocks_, removed_messages_, added_messages_, groups_;
  StreamGroupEdits group_;  // of the one at groups_
};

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
  ProducerMessage message;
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

}  // namespace

std::unique_ptr<ValueEdits> stream_edits(const Stream& before, const Stream& after) {
  return std::make_unique<StreamEdits>(before, after);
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

}  // namespace coterie::state
