// See stream_group.h.
#include "coterie/server/state/values/stream_group.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

uint64_t StreamConsumer::digest() const {
  Digest digest;
  digest.add(name.view());
  digest.add(static_cast<uint64_t>(seen_ms));
  digest.add(static_cast<uint64_t>(active_ms));
  return digest.value();
}

uint64_t StreamGroup::PendingTraits::digest(const PendingEntry& entry) {
  Digest digest;
  entry.id.add_to(digest);
  digest.add(entry.consumer.view());
  digest.add(static_cast<uint64_t>(entry.delivered_ms));
  digest.add(entry.deliveries);
  return digest.value();
}

StreamConsumer& StreamGroup::consumer(std::string_view consumer_name) {
  if (StreamConsumer* found = consumers_.find_for_write(consumer_name)) return *found;
  consumer_names_.add(consumer_name.size());
  StreamConsumer made;
  made.name = Bytes(consumer_name);
  return *consumers_.insert(std::move(made)).first;
}

void StreamGroup::erase_consumer(std::string_view consumer_name) {
  consumers_.find(consumer_name)->pending.visit(0, [&](StreamId id) {
    if (indexes_all_) by_delivery_.erase(Delivery{pending_.find(id)->delivered_ms, id});
    return pending_.erase(id);
  });
  consumer_names_.remove(consumer_name.size());
  consumers_.erase(consumer_name);
}

void StreamGroup::remove_from_indexes(const PendingEntry& entry) {
  if (is_indexed(entry)) by_delivery_.erase(Delivery{entry.delivered_ms, entry.id});
  if (!entry.is_released())
    consumers_.find_for_write(entry.consumer.view())->pending.erase(entry.id);
}

void StreamGroup::put(const PendingEntry& entry) {
  const auto [place, is_new] = pending_.insert({entry.id, {}});
  if (!is_new) remove_from_indexes(*place);
  *place = entry;
  if (is_indexed(entry)) by_delivery_.insert({entry.delivered_ms, entry.id});
}

void StreamGroup::assign(StreamId id, StreamConsumer& to, int64_t delivered_ms,
                         uint64_t deliveries) {
  put({id, to.name, delivered_ms, deliveries});
  to.pending.insert(id);
}

void StreamGroup::release(StreamId id, uint64_t deliveries) {
  const uint64_t before = released();
  const int64_t latest = before == 0 ? INT64_MIN : by_delivery_.at(before - 1)->ms;
  put({id, {}, std::min<int64_t>(latest + 1, -1), deliveries});
}

void StreamGroup::restore_released(StreamId id, int64_t delivered_ms, uint64_t deliveries) {
  put({id, {}, delivered_ms, deliveries});
}

bool StreamGroup::acknowledge(StreamId id) {
  const PendingEntry* entry = pending_.find(id);
  if (entry == nullptr) return false;
  remove_from_indexes(*entry);
  return pending_.erase(id);
}

void StreamGroup::index_deliveries() {
  if (std::exchange(indexes_all_, true)) return;
  pending_.visit(0, [&](const PendingEntry& entry) {
    return by_delivery_.insert({entry.delivered_ms, entry.id}), true;
  });
}

uint64_t StreamGroup::content_bytes() const {
  return group_bytes + name.size() + consumer_names_.bytes + consumers_.size() * consumer_bytes +
         pending_.size() * pending_entry_bytes;
}

// Whether deliveries are indexed may differ between replicas, so the estimate lies between both cases.
uint64_t StreamGroup::heap_bytes() const {
  constexpr estimate::Tree of_consumers{48, 32}, of_pending{56, 63, 126}, of_ids{24, 63, 126};
  return estimate::slab_bytes(name.size()) + consumer_names_.slabs +
         of_consumers.bytes(consumers_.size()) + of_pending.bytes(pending_.size()) +
         of_ids.bytes(pending_.size(), std::max<uint64_t>(consumers_.size(), 1));
}

uint64_t StreamGroup::growth_by(std::string_view consumer_name, uint64_t entries) const {
  const bool is_new = consumers_.find(consumer_name) == nullptr;
  return (is_new ? consumer_bytes + consumer_name.size() : 0) + entries * pending_entry_bytes;
}

uint64_t StreamGroup::digest() const {
  Digest digest;
  digest.add(name.view());
  last_delivered.add_to(digest);
  if (entries_read) digest.add(*entries_read);
  digest.add(consumers_.digest());
  digest.add(pending_.digest());
  return digest.value();
}

bool StreamGroup::defragment(Mover& mover) {
  const auto move_consumer = [&](StreamConsumer& one) {
    one.name.defragment_original(mover);
    return one.pending.defragment(mover);
  };
  const auto move_entry = [&](PendingEntry& one) {
    one.consumer.follow_original(mover, [&] { return consumers_.find(one.consumer.view())->name; });
  };
  name.defragment(mover);
  return mover.in_turn([&] { return consumers_.defragment(mover, move_consumer); },
                       [&] { return pending_.defragment(mover, move_entry); },
                       [&] { return by_delivery_.defragment(mover); });
}

StreamGroups::Change::Change(StreamGroups& groups, std::string_view name)
    : groups_(groups), group_(*groups.groups_.find_for_write(name)) {
  groups_.count_out(group_);
}

bool StreamGroups::add(StreamGroup group) {
  if (groups_.size() == groups_max || group.name.size() > stream_name_bytes_max) return false;
  const auto [added, is_new] = groups_.insert(std::move(group));
  if (is_new) count_in(*added);
  return is_new;
}

void StreamGroups::erase(std::string_view name) {
  count_out(*find(name));
  groups_.erase(name);
}

uint64_t StreamGroups::heap_bytes() const {
  constexpr estimate::Tree nodes{112, 32};
  return heap_bytes_ + nodes.bytes(groups_.size());
}

bool StreamGroups::defragment(Mover& mover) {
  return groups_.defragment(mover, [&](StreamGroup& group) { return group.defragment(mover); });
}

void StreamGroups::count_in(const StreamGroup& group) {
  elements_ += group.elements();
  content_bytes_ += group.content_bytes();
  heap_bytes_ += group.heap_bytes();
}

void StreamGroups::count_out(const StreamGroup& group) {
  elements_ -= group.elements();
  content_bytes_ -= group.content_bytes();
  heap_bytes_ -= group.heap_bytes();
}

}  // namespace coterie::state
