// How many clients of each node subscribe to which channels and patterns.
// PUBLISH answers from these counts, so its reply is the same on every replica, also in a script.
//
// The subscriptions themselves stay with their node, which reports the counts through its session
// (server/connection/pubsub/subscription_reports.h). They are dropped with that session.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {

namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

// Shard channels have names of their own, which no pattern matches. The values are format.
enum class Subscription : uint8_t { channel, pattern, shard_channel };

// The counts of one session.
class SessionSubscribers {
 public:
  // These three are format.
  static constexpr uint64_t overhead_bytes = 64;  // what a name takes beside its own bytes
  static constexpr uint64_t bytes_max = 256u << 20;
  static constexpr size_t prefix_bytes_max = 32;

  static constexpr uint64_t bytes_of(std::string_view name) { return name.size() + overhead_bytes; }

  struct Count {
    Bytes name;
    uint32_t clients = 0;
    Subscription kind = Subscription::channel;
  };

  // 0 clients remove the name. False: a new name would exceed bytes_max, and nothing is changed.
  bool set(Subscription kind, std::string_view name, uint32_t clients);
  uint32_t clients(Subscription kind, std::string_view name) const;
  uint64_t size() const { return counts_.size(); }
  uint64_t memory_bytes() const { return bytes_; }
  uint64_t digest() const { return counts_.digest(); }

  // Calls visit(const Count&) from the rank `first` on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    counts_.visit(first, visit);
  }
  // Calls visit(const Count&) for the patterns that may match `channel`: those whose text before the
  // first special character is a prefix of it. The others cost nothing.
  template <class Visit>
  void visit_candidates(std::string_view channel, Visit&& visit) const {
    for (size_t size = 0; patterns_ > 0 && size <= prefix_bytes_max && size <= channel.size();
         ++size) {
      if (patterns_by_prefix_size_[size] == 0) continue;
      const std::string_view prefix = channel.substr(0, size);
      const uint64_t place = Traits::place_of(Subscription::pattern, prefix);
      counts_.visit(counts_.rank_of_place(place), [&](const Count& count) {
        const bool same =
            count.kind == Subscription::pattern && prefix_of(count.name.view()) == prefix;
        if (same) visit(count);
        return same || Traits::place(Traits::probe(count)) == place;
      });
    }
  }

  bool defragment(Mover& mover);

 private:
  static std::string_view prefix_of(std::string_view pattern);

  struct Traits {
    using Element = Count;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 64;
    struct Probe {
      Subscription kind;
      std::string_view name;
      auto operator<=>(const Probe&) const = default;
    };
    static Probe probe(const Count& count) { return {count.kind, count.name.view()}; }
    static uint64_t place_of(Subscription kind, std::string_view text) {
      return hash_of(text, static_cast<uint64_t>(kind));
    }
    static uint64_t place(const Probe& probe) {
      return place_of(probe.kind,
                      probe.kind == Subscription::pattern ? prefix_of(probe.name) : probe.name);
    }
    static uint64_t digest(const Count& count) {
      return hash_of(count.name.view(),
                     uint64_t{count.clients} << 8 | static_cast<uint64_t>(count.kind));
    }
  };

  CowTree<Traits> counts_;
  uint64_t bytes_ = 0;
  uint32_t patterns_ = 0;
  std::array<uint32_t, prefix_bytes_max + 1> patterns_by_prefix_size_ = {};
};

class SubscriberCounts {
 public:
  // Of matching one channel against all patterns, as glob.h counts them in the worst case. Format.
  static constexpr uint64_t match_steps_max = uint64_t{1} << 31;

  // The session has counts from now on, and none so far.
  void begin(SessionId session);
  // See SessionSubscribers::set. REQUIRES: the session has counts
  bool set(SessionId session, Subscription kind, std::string_view name, uint32_t clients);
  void drop(SessionId session);
  const std::map<SessionId, SessionSubscribers>& by_session() const { return by_session_; }

  struct Receivers {
    uint64_t count = 0;  // a client counts once for each of its subscriptions that matches
    uint64_t patterns_tried = 0;
    uint64_t match_steps = 0;
  };
  // None: matching could take more than match_steps_max. REQUIRES: `kind` is no pattern
  std::optional<Receivers> receivers(Subscription kind, std::string_view channel) const;

  uint64_t memory_bytes() const { return bytes_; }  // the same on every replica
  void add_to(Digest& digest) const;                // nothing, if no session has counts
  bool defragment(Mover& mover);

  // For a snapshot. Writes the next frame and moves the position (`session`, `rank`), which begins
  // as (0, 0). `tail` gets the bytes that are still to follow the frame. False: all is written.
  bool write(uint64_t& session, uint64_t& rank, snapshot::FrameWriter& frame, Bytes& tail) const;
  // The rest of such a frame, behind its session. False: it is malformed.
  bool read(SessionId session, snapshot::FrameReader& in);

 private:
  std::map<SessionId, SessionSubscribers> by_session_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::state
