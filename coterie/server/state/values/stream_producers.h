// What makes XADD IDMP idempotent: a stream remembers which entry each message of a producer has
// become, for a time and up to a number of messages a producer. A message that comes again gets the
// id of its entry (https://redis.io/docs/latest/develop/data-types/streams/idempotency/).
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

class StreamProducers {
 public:
  static constexpr uint32_t duration_s_max = 86'400, messages_max = 10'000;

  struct Retention {
    uint32_t duration_s = 0;
    uint32_t messages = 0;  // of one producer
    bool operator==(const Retention&) const = default;
  };
  struct Arrival {
    int64_t ms = 0;      // log time
    uint64_t order = 0;  // within that millisecond
    auto operator<=>(const Arrival&) const = default;
  };
  struct Message {
    Arrival arrival;
    Bytes producer;
    Bytes name;  // its idempotent id
    StreamId entry;
  };
  struct MessageTraits {
    using Element = Message;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 64;
    using Probe = Arrival;
    static Probe probe(const Message& message) { return message.arrival; }
    static uint64_t place(Probe arrival) { return static_cast<uint64_t>(arrival.ms); }
    static uint64_t digest(const Message& message);
  };

  // For XINFO: messages ever remembered, and how often one came again.
  uint64_t added = 0;
  uint64_t duplicates = 0;

  bool in_use() const { return retention_ != Retention{}; }
  const Retention& retention() const { return retention_; }
  // Another one than before forgets all messages.
  void set_retention(const Retention& retention);

  std::optional<StreamId> find(std::string_view producer, std::string_view name,
                               int64_t now_ms) const;
  // REQUIRES: in_use(), and find() finds none
  void remember(std::string_view producer, std::string_view name, StreamId entry, int64_t now_ms);
  // Frees a bounded number of the messages whose time is over. Nobody sees them before either.
  void forget_expired(int64_t now_ms);
  uint64_t count_messages(int64_t now_ms) const;
  uint64_t count_producers(int64_t now_ms) const;

  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  void add_to(Digest& digest) const;
  const CowTree<MessageTraits>& messages() const { return messages_; }
  // Of a snapshot. False: it is not the newest, is there already, or one too many.
  bool restore(Message message);
  // For making the messages equal to those of another stream, in any order.
  bool put(Message message);     // false: its arrival or its name is taken
  bool remove(Arrival arrival);  // false: there is none

  bool defragment(Mover& mover);

 private:
  template <class Named>
  struct ByHashOfName {
    using Element = Named;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 32;
    using Probe = std::string_view;
    static Probe probe(const Named& element) { return element.name.view(); }
    static uint64_t place(Probe name) { return hash_of(name); }
  };
  struct ArrivalTraits {
    using Element = Arrival;
    static constexpr bool ordered = false;
    static constexpr unsigned leaf_max = 32;
  };
  struct Sent {
    Bytes name;
    Arrival arrival;
  };
  struct Producer {
    Bytes name;
    CowTree<ByHashOfName<Sent>> sent;
    CowTree<ArrivalTraits> arrivals;  // the oldest first; never empty
  };

  int64_t kept_from_ms(int64_t now_ms) const;
  bool has_room(std::string_view producer, std::string_view name) const;
  void insert(Message message);
  void forget_oldest_of(std::string_view producer) { forget(producer, 0); }
  void forget(std::string_view producer, uint64_t rank);
  static uint64_t rank_in(const Producer& producer, Arrival arrival);

  Retention retention_;
  CowTree<MessageTraits> messages_;
  CowTree<ByHashOfName<Producer>> producers_;  // an index of them
  estimate::Texts<> names_;
};

}  // namespace coterie::state
