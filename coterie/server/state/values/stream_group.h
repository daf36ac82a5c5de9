// The consumer groups of a stream. A group hands each entry to one of its consumers, and the entry
// is pending until it is acknowledged. A pending entry that XNACK has released has no consumer until
// it is claimed. All of it is in counted trees: a copy shares everything.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state {

// Of a group, a consumer or a producer. Names are compared and hashed for each entry.
inline constexpr size_t stream_name_bytes_max = 4096;

// The traits of a tree in the order of the elements' names.
template <class Named>
struct OrderedByName {
  using Element = Named;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = std::string_view;
  static Probe probe(const Named& element) { return element.name.view(); }
  static uint64_t place(Probe name) {
    uint64_t first_bytes = 0;
    for (size_t i = 0; i < sizeof first_bytes; ++i)
      first_bytes = first_bytes << 8 | (i < name.size() ? static_cast<uint8_t>(name[i]) : 0u);
    return first_bytes;
  }
  static uint64_t digest(const Named& element) { return element.digest(); }
};

struct PendingEntry {
  StreamId id;
  Bytes consumer;  // empty if it is released
  // Log time. A released entry has a negative number instead, which is higher for a later release.
  int64_t delivered_ms = 0;
  uint64_t deliveries = 1;

  bool is_released() const { return delivered_ms < 0; }
  // A released entry has been idle for long enough, whatever is asked.
  bool is_idle_for(int64_t idle_ms, int64_t now_ms) const {
    return is_released() || idle_ms <= 0 || now_ms - delivered_ms >= idle_ms;
  }
};

struct StreamConsumer {
  struct IdTraits : OrderedByStreamId {
    using Element = StreamId;
    static StreamId probe(StreamId id) { return id; }
  };
  static constexpr int64_t never = -1;

  Bytes name;
  int64_t seen_ms = 0;        // when it last asked for entries; not negative
  int64_t active_ms = never;  // when it last got some
  CowTree<IdTraits> pending;  // kept by its group

  uint64_t digest() const;
};

class StreamGroup {
 public:
  // For the estimate of memory. Scripts can see that, so these numbers are format.
  static constexpr uint64_t group_bytes = 80, consumer_bytes = 48, pending_entry_bytes = 80;

  struct PendingTraits : OrderedByStreamId {
    using Element = PendingEntry;
    static StreamId probe(const PendingEntry& entry) { return entry.id; }
    static uint64_t digest(const PendingEntry& entry);
  };
  using Consumers = CowTree<OrderedByName<StreamConsumer>>;
  struct Delivery {
    int64_t ms = 0;  // PendingEntry::delivered_ms
    StreamId id;
    auto operator<=>(const Delivery&) const = default;
  };
  struct DeliveryTraits {
    using Element = Delivery;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 63;  // 64 would spill into the next size class
    using Probe = Delivery;
    static Probe probe(const Delivery& delivery) { return delivery; }
    static uint64_t place(const Probe& of) { return static_cast<uint64_t>(of.ms) ^ 1ULL << 63; }
  };

  Bytes name;
  StreamId last_delivered;
  std::optional<uint64_t> entries_read;  // of all that were ever added; none: not known

  const Consumers& consumers() const { return consumers_; }
  const CowTree<PendingTraits>& pending() const { return pending_; }

  // For setting its times; a missing one is made. Valid until a consumer is made or erased.
  // REQUIRES: the name has at most stream_name_bytes_max bytes
  StreamConsumer& consumer(std::string_view consumer_name);
  // Its pending entries go with it. REQUIRES: it exists
  void erase_consumer(std::string_view consumer_name);
  // Makes the entry pending for a consumer of this group, whoever had it.
  void assign(StreamId id, StreamConsumer& to, int64_t delivered_ms, uint64_t deliveries);
  // Makes the entry pending for nobody, behind those that were released before it.
  void release(StreamId id, uint64_t deliveries);
  // The same at the place that a snapshot gives. REQUIRES: delivered_ms is negative
  void restore_released(StreamId id, int64_t delivered_ms, uint64_t deliveries);
  bool acknowledge(StreamId id);  // false: it was not pending

  // The released entries in the order of their release and, after index_deliveries(), all other
  // pending entries behind them, the longest idle first. Only XREADGROUP ... CLAIM needs those, so
  // other groups do not pay for them. Whether they are indexed is no part of the replicated state.
  const CowTree<DeliveryTraits>& by_delivery() const { return by_delivery_; }
  void index_deliveries();
  uint64_t released() const { return by_delivery_.rank_of(Delivery{0, {}}); }

  uint64_t elements() const { return 1 + consumers_.size() + pending_.size(); }
  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  // What is added to that when a consumer gets so many entries that were not pending.
  uint64_t growth_by(std::string_view consumer_name, uint64_t entries) const;
  uint64_t digest() const;
  bool defragment(Mover& mover);

 private:
  void put(const PendingEntry& entry);
  void remove_from_indexes(const PendingEntry& entry);
  bool is_indexed(const PendingEntry& entry) const { return indexes_all_ || entry.is_released(); }

  Consumers consumers_;
  CowTree<PendingTraits> pending_;
  CowTree<DeliveryTraits> by_delivery_;
  bool indexes_all_ = false;
  estimate::Texts<> consumer_names_;
};

class StreamGroups {
 public:
  static constexpr uint64_t groups_max = 100'000;  // each frame of a snapshot walks over them

  // A group under change. No other change of the groups may be made while it exists.
  class Change {
   public:
    Change(StreamGroups& groups, std::string_view name);
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;
    ~Change() { groups_.count_in(group_); }
    StreamGroup& operator*() const { return group_; }
    StreamGroup* operator->() const { return &group_; }

   private:
    StreamGroups& groups_;
    StreamGroup& group_;
  };

  const CowTree<OrderedByName<StreamGroup>>& all() const { return groups_; }
  const StreamGroup* find(std::string_view name) const { return groups_.find(name); }
  // False: its name is taken or too long, or there are groups_max.
  bool add(StreamGroup group);
  // REQUIRES of both: it exists
  Change change(std::string_view name) { return {*this, name}; }
  void erase(std::string_view name);

  bool defragment(Mover& mover);

  // Sums over the groups.
  uint64_t elements() const { return elements_; }
  uint64_t content_bytes() const { return content_bytes_; }
  uint64_t heap_bytes() const;

 private:
  void count_in(const StreamGroup& group);
  void count_out(const StreamGroup& group);

  CowTree<OrderedByName<StreamGroup>> groups_;
  uint64_t elements_ = 0;
  uint64_t content_bytes_ = 0;
  uint64_t heap_bytes_ = 0;
};

}  // namespace coterie::state
