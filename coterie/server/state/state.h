// The replicated state machine: the same entries in the same order give the same state and the same
// replies, on every node, with every compiler. It reads an entry and itself, nothing else: no
// clock, flag, locale or random source. Time is the stamp of the entry that is applied.
//
// The keyspace is an array of 16384 hash slots (Redis Cluster's CRC16 of the key or its {tag}),
// each a small table behind a reference; a write to a slot that a copy still shares copies that
// slot first. So a copy is cheap: snapshots without fork, frozen views for KEYS and SCAN.
//
// Copying a State costs the references, not the data. All copies belong to one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/base/features.h"
#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/reply.h"
#include "coterie/base/result.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/server/state/requests/effects.h"

namespace coterie::state {

class Activity;
class ChangedKeys;
class Keyspace;
class Observer;
class StoredValues;
class SubscriberCounts;
class SpeculationCopies;
class Users;
struct ClusterSettings;
struct Speculate;
struct StateData;

// Of a session, for its node: after a snapshot or a restart.
struct SessionView {
  NodeId node;
  ReplicaId replica;
  uint64_t last_applied = 0;  // highest request number applied
  // Every number up to it was applied, and its reply received or known to be waited for
  uint64_t acknowledged = 0;
  int64_t heard_ms = 0;  // log time of its last block
  uint64_t kept_bytes = 0;
  bool replies_full = false;  // so much is kept that nothing is applied until it is acknowledged
};

class State {
 public:
  State();
  explicit State(StateData data);
  State(const State&);
  State& operator=(const State&);
  State(State&&) noexcept;
  State& operator=(State&&) noexcept;
  ~State();

  // Applies the next entry. REQUIRES: entry.index == applied() + 1 (the first one may be any after
  // a snapshot's index). Entries of other kinds than commands advance index and time only. Effects
  // are appended.
  void apply(const Entry& entry, ApplyEffects& out);
  // The same, and calls `before` ahead of each request that is executed, if `out` wants the replies of
  // its session. It may read this state, which then has all effects of the earlier requests.
  using BeforeRequest = std::function<void(uint64_t number)>;
  void apply(const Entry& entry, ApplyEffects& out, const BeforeRequest& before);
  // Tries the next entry on a copy. Returns the steps that must be left out (lost_values.h).
  std::vector<uint64_t> steps_meeting_lost_values(const Entry& entry) const;
  // One such try. 0: no further step meets one. UINT64_MAX: the entry does not count the step that does.
  uint64_t first_step_meeting_lost_value(const Entry& entry,
                                         const std::vector<uint64_t>& stopped) const;

  // Serves a command of class read, or a request of execution/read_only_requests.h, from this state.
  // `args` without the name. `chance`: any number,
  // for a command that picks at random. `user`: the account that a script acts for. The command
  // itself is checked by refuse_read() (access.h).
  Reply read(const CommandDefinition& definition, uint8_t db,
             std::span<const std::string_view> args, uint64_t chance = 0, uint32_t user = 0) const;
  // Serves number::speculate_on_copy. The copies that it keeps (sharding/speculation_copies.h) belong to this object alone.
  Reply speculate(const Speculate& request) const;
  size_t speculation_copies() const;
  void drop_speculation_copies();
  // A hint that these commands are executed next: the cache misses of their keys then overlap.
  // REQUIRES: at most prefetch_commands_max
  static constexpr size_t prefetch_commands_max = 16;
  void prefetch(std::span<const CommandView> commands) const;

  // From now on this state and its copies note there what is done to keys. nullptr: nowhere.
  void report_to(Activity* activity);
  // Likewise, which commands are executed (observer.h).
  void observe_by(Observer* observer);
  Observer* observer() const;
  // From now on its values may be stored there. The keyspace is only for a ValueSweep.
  Keyspace& store_values_in(const std::shared_ptr<StoredValues>& values);
  // For a snapshot of this state: returns what has changed since the last one, and may begin anew.
  ChangedKeys take_changes(bool goes_on);
  // For a state from a snapshot that replaces `older`: takes over its copies of the open views.
  void keep_view_copies_of(const State& older);
  // Drops this node's copies of the views that keep old values alive.
  void drop_pinning_views();
  // Makes room for the state that will replace this one. All but the keys stays as it is, and so do
  // their number and size. From now on it must not be given entries or reads, nor be frozen.
  void drop_keys();
  bool keys_dropped() const;
  const ClusterSettings& settings() const;
  const SubscriberCounts& subscriber_counts() const;
  const std::shared_ptr<const Users>& users() const;  // nullptr: no user was ever changed

  Index applied() const;
  Term applied_term() const;
  int64_t now_ms() const;          // log time: the stamp of the newest applied entry
  Revision revision() const;       // counts changing commands
  uint16_t feature_level() const;  // the highest of any entry applied; 1 at least
  bool has(Feature feature) const { return level_has(feature_level(), feature); }
  bool predates(Old feature) const { return coterie::predates(feature_level(), feature); }
  int64_t next_deadline_ms()
      const;  // when something falls due: a key, a waiter, a session; INT64_MAX: nothing
  uint64_t keys() const;  // of all databases, the expired not yet removed excluded where known
  uint64_t keys_in(uint8_t db) const;
  uint64_t expiring_in(uint8_t db) const;  // of keys_in() those that have a time to live
  uint64_t memory_bytes() const;           // estimate of what keys and values take
  uint64_t nominal_bytes() const;          // the same unpacked, as in a snapshot (footprint.h)

  // With the expired that are not removed yet. The views hold until the state changes.
  struct SlotKeys {
    uint64_t count = 0;
    std::vector<std::string_view> first;  // `most` of them at most
  };
  SlotKeys keys_in_slot(uint8_t db, uint16_t slot, uint64_t most) const;

  std::optional<SessionView> session(SessionId id) const;
  std::vector<SessionId> sessions_of(NodeId node) const;
  // None: not applied, dropped, or waiting
  std::optional<Reply> kept_reply(SessionId id, uint64_t number) const;
  // For session_silence_ms_max or more: to be closed
  std::vector<SessionId> silent_sessions(int64_t now_ms) const;
  // Applied, and its reply is still to come (BLPOP in its line). The reply of a request that has
  // waited is kept until it is cancelled for good (format/cancellation.h), or a number is
  // acknowledged that was applied after the reply was given: acknowledgements that passed its number
  // while it waited do not drop it.
  bool waiting(SessionId id, uint64_t number) const;

  uint64_t digest()
      const;  // equal states, equal digests; costs what has changed since it was last asked
  uint64_t slot_digest(uint16_t slot) const;

  const StateData& data() const;  // for the functions of data/

 private:
  friend class Defragmenter;

  std::unique_ptr<StateData> impl_;
  mutable std::unique_ptr<SpeculationCopies> speculation_copies_;  // nullptr: there are none
};

}  // namespace coterie::state
