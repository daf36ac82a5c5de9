// See value_edits.h. apply_edit.cc is the reverse.
#include "coterie/server/state/edits/value_edits.h"

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>

#include "coterie/server/state/diff/differ.h"
#include "coterie/server/state/values/tree_frames.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

class WholeValueEdits : public ValueEdits {
 public:
  explicit WholeValueEdits(const Value& value) : value_(value) {}

  bool write(EditWriter& out) override {
    while (written_ < value_.elements()) {
      if (!out.has_room()) return false;
      snapshot::FrameWriter& frame = out.begin(EditKind::elements);
      frame.put<uint8_t>(value_.is(ValueType::hash) && value_.hash().has_deadlines() ? 1 : 0);
      snapshot::ElementWriter elements(frame, &bookmark_);
      const uint64_t count = value_.write_elements(written_, elements);
      out.end(elements.tail().view());
      out.charge(count * EditWriter::work_of_edit);
      written_ += count;
    }
    return true;
  }
  uint64_t blocks_done() const override { return written_; }

 private:
  const Value& value_;
  uint64_t written_ = 0;
  snapshot::ElementWriter::Bookmark bookmark_;
};

class TreeEdits : public ValueEdits {
 public:
  TreeEdits(const Value& value, std::span<const uint64_t> missing)
      : trees_(CollectionTrees::of(value)), missing_(missing) {}

  bool write(EditWriter& out) override {
    if (!std::exchange(has_begun_, true)) write_sizes(out);
    while (position_ < trees_.positions()) {
      if (!out.has_room()) return false;
      position_ = write_leaves(out.frame(), trees_, position_, 0);
    }
    return true;
  }
  uint64_t want_values(const Value&, uint64_t bytes_max, WantedValues& wanted) const override {
    return trees_.want_positions(position_, bytes_max + snapshot::FrameWriter::tail_bytes_least,
                                 wanted);
  }

 private:
  void write_sizes(EditWriter& out) const {
    snapshot::FrameWriter& frame = out.begin(EditKind::begin_trees);
    frame.put(std::accumulate(missing_.begin(), missing_.end(), trees_.positions()));
    for (size_t i = 0; i < trees_.all().size(); ++i)
      frame.put(trees_.all()[i].size() + (missing_.empty() ? 0 : missing_[i]));
    out.end();
  }

  const CollectionTrees trees_;
  const std::span<const uint64_t> missing_;
  uint64_t position_ = 0;
  bool has_begun_ = false;
};

// A new node travels as the elements that it has in a snapshot, so that every number stays what it was.
Payload elements_of_node(const json::Node& node) {
  JsonValue value;
  value.root() = node;
  PayloadBuilder all, piece;
  snapshot::ElementWriter::Bookmark bookmark;
  for (uint64_t written = 0; written < value.elements(); piece.clear()) {
    snapshot::FrameWriter frame(piece);
    snapshot::ElementWriter out(frame, &bookmark);
    written += value.write_elements(written, out);
    all.append(piece.view());
    all.append(out.tail().view());
  }
  return all.take();
}

class ChangeEdits : public ValueEdits {
 public:
  ChangeEdits(std::unique_ptr<Differ> differ, const Value& after)
      : differ_(std::move(differ)), after_(after) {}

  bool write(EditWriter& out) override {
    return differ_->resume(out, [&](const ValueChange& change) {
      if (const auto* splice = std::get_if<ListSplice>(&change)) return put_splice(out, *splice);
      std::visit([&](const auto& one) { put(out, one); }, change);
      return true;
    });
  }
  uint64_t blocks_done() const override { return blocks_done_; }

 private:
  // The one change that can take more than one call. False: `out` has no more room.
  bool put_splice(EditWriter& out, const ListSplice& splice) {
    for (; added_ < splice.added; ++added_) {
      if (!out.has_room()) return false;
      const uint64_t rank = splice.first.after + added_;
      out.put(EditKind::list_insert, rank, after_.list().at(rank).view());
    }
    while (removed_ < splice.removed) {
      if (!out.has_room()) return false;
      const uint64_t count = std::min(splice.removed - removed_, removed_in_one_edit_max);
      out.put(EditKind::list_remove, splice.first.after + splice.added, count);
      out.charge(count * EditWriter::work_of_element);
      removed_ += count;
    }
    added_ = removed_ = 0;
    return true;
  }
  static void put(EditWriter&, const ListSplice&) {}

  static void put(EditWriter& out, const WrittenBytes& change) {
    out.put(EditKind::overwrite, change.offset, change.bytes);
  }
  void put(EditWriter& out, const ElementChange& change) const {
    if (!change.now) return out.put(EditKind::remove_element, change.name);
    if (after_.is(ValueType::set)) return out.put(EditKind::set_element, change.name);
    if (after_.is(ValueType::sorted_set))
      return out.put(EditKind::set_element, change.name,
                     std::bit_cast<uint64_t>(change.now->score));
    out.put(EditKind::set_element, change.name, change.now->text, change.now->deadline_ms);
  }
  static void put(EditWriter& out, const json::Difference& change) {
    out.begin(change.node ? EditKind::set_node : EditKind::remove_node).put_bytes(change.pointer);
    out.end(change.node ? elements_of_node(*change.node).view() : "");
  }

  // Entries travel as the blocks that they are packed in, because approximate trimming depends on those.
  void put(EditWriter& out, const BlockChange& change) {
    const auto [old, now, rank] = change;
    if (now == nullptr) return out.put(EditKind::remove_block, old->base);
    blocks_done_ = rank + 1;
    if (old != nullptr && old->last_added == now->last_added && old->added == now->added &&
        old->redis_bytes == now->redis_bytes && old->packed == now->packed)
      return;  // it has only gone to the disk, or come back
    out.put(EditKind::set_block, now->base, now->last_added, now->entries, now->added,
            now->redis_bytes, now->packed.view());
  }
  void put(EditWriter& out, StreamCounters) const {
    const Stream& stream = after_.stream().get();
    const StreamProducers& producers = stream.producers;
    out.put(EditKind::stream_counters, stream.last_id, stream.highest_deleted, stream.entries_added,
            producers.retention().duration_s, producers.retention().messages, producers.added,
            producers.duplicates);
  }
  static void put(EditWriter& out, const GroupChange& change) {
    const auto [old, now] = change;
    if (now == nullptr) return out.put(EditKind::remove_group, old->name.view());
    out.put(EditKind::set_group, now->name.view(), now->last_delivered,
            static_cast<uint8_t>(now->entries_read.has_value()), now->entries_read.value_or(0));
  }
  static void put(EditWriter& out, const ConsumerChange& change) {
    const auto [group, old, now] = change;
    if (now == nullptr) return out.put(EditKind::remove_consumer, group, old->name.view());
    out.put(EditKind::set_consumer, group, now->name.view(), now->seen_ms, now->active_ms);
  }
  static void put(EditWriter& out, const PendingChange& change) {
    const auto [group, old, now] = change;
    if (now == nullptr) return out.put(EditKind::remove_pending, group, old->id);
    out.put(EditKind::set_pending, group, now->id, now->consumer.view(), now->delivered_ms,
            now->deliveries);
  }
  static void put(EditWriter& out, const MessageChange& change) {
    const StreamProducers::Message& one = *change.message;
    if (change.is_removed)
      return out.put(EditKind::remove_message, one.arrival.ms, one.arrival.order);
    out.put(EditKind::set_message, one.arrival.ms, one.arrival.order, one.entry,
            one.producer.view(), one.name.view());
  }

  const std::unique_ptr<Differ> differ_;
  const Value& after_;
  uint64_t added_ = 0, removed_ = 0;  // of the splice that is being written
  uint64_t blocks_done_ = 0;
};

}  // namespace

uint64_t ValueEdits::want_values(const Value& value, uint64_t bytes_max,
                                 WantedValues& wanted) const {
  return want_content(value, blocks_done(), bytes_max, wanted);
}

std::unique_ptr<ValueEdits> tree_edits(const Value& value, std::span<const uint64_t> missing) {
  return std::make_unique<TreeEdits>(value, missing);
}

std::unique_ptr<ValueEdits> edits_from_empty(const Value& value) {
  // In one order, each element would cost a block of the other. There are blocks only from level 18 on.
  if (value.has_stored_leaves() && has_two_orders(value)) return tree_edits(value);
  // The elements of a stream in a snapshot must agree with each other, which those of a half-edited one
  // need not do.
  if (value.is(ValueType::stream)) {
    static const Value empty(ValueType::stream);
    return std::make_unique<ChangeEdits>(Differ::between(empty, value), value);
  }
  return std::make_unique<WholeValueEdits>(value);
}

std::unique_ptr<ValueEdits> edits_between(const Value& before, const Value& after) {
  auto differ = Differ::pays(before, after) ? Differ::between(before, after) : nullptr;
  return differ != nullptr ? std::make_unique<ChangeEdits>(std::move(differ), after) : nullptr;
}

}  // namespace coterie::state
