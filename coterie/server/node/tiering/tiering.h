// Decides which values of a replica are in memory (docs/decisions/0091-tiering.md). Changed values are stored
// before each checkpoint, and when they take a quarter of the memory that the keys leave. The rest of that
// memory is the cache. Once tiering is off, it brings stored values back into memory, as soon as they fit.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/entry.h"
#include "coterie/server/node/messages/memory_pressure.h"
#include "coterie/server/node/tiering/entry_guard.h"
#include "coterie/server/node/tiering/file_care.h"
#include "coterie/server/node/tiering/replay_guard.h"
#include "coterie/server/node/tiering/rewrite_gate.h"
#include "coterie/server/node/tiering/value_exchange.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/state.h"

namespace coterie::node {

class Tiering {
 public:
  // `ceiling`: of the whole node; 0: it has none. `reserve_bytes`: as for ValueStore.
  Tiering(TieringIo io, TieringOptions options, uint64_t ceiling, uint64_t reserve_bytes);
  ~Tiering();

  void set_ceiling(uint64_t bytes) { ceiling_ = bytes; }
  // The node's data do not fit into its memory, or maxmemory allows such data.
  bool is_needed(const state::State& state) const;

  // False: end_turn() has nothing to do.
  bool is_in_use(const state::State& state) const;
  // Returns whether there is more to do at once.
  bool end_turn(state::State& state, MemoryPressure pressure, bool disk_is_tight, Instant now);
  Instant next_deadline() const;

  // Whether the first of these entries can be applied without waiting for the disk. If not, the values of
  // all are fetched meanwhile. After applying it, applied() is due.
  bool is_ready_for(const std::deque<Entry>& entries, const state::State& state, bool has_peers);
  void applied();
  void forget_entries() {
    ahead_.clear();
    rewrites_.forget_entry();
    holds_entries_ = false;
  }
  bool holds_entries() const { return holds_entries_; }  // the last answer was no

  // False: changed values are being stored first. Ask again.
  bool is_ready_for_checkpoint(const state::State& state);
  bool wants_checkpoint() const { return wants_checkpoint_ || replay_.wants_checkpoint(); }
  // What the next checkpoint holds, and what it stores before. Both are estimates.
  uint64_t checkpoint_bytes(const state::State& state) const;
  uint64_t changed_bytes(const state::State& state) const;
  uint64_t disk_bytes_to_spare() const;
  uint64_t disk_bytes_of_node() const;  // of the values of all its groups; an estimate

  // No peer has had a damaged value for a long time, and a state needs it.
  bool has_lost_values(Instant now) const;
  std::vector<store::KeyId> master_keys() const;  // of each file
  TieringStatus status(const state::State& state) const;
  ValueStore& store() { return store_; }
  ValueExchange& exchange() { return exchange_; }
  RewriteGate& rewrites() { return rewrites_; }
  EntryGuard& guard() { return guard_; }
  ReplayGuard& replay() { return replay_; }

 private:
  void share_memory(const state::State& state, MemoryPressure pressure, Instant now);
  void begin_sweep_if_due(const state::State& state, Instant now);
  bool sweep(state::Keyspace& keyspace, Instant now);
  void consider_checkpoint(bool disk_is_tight, Instant now);
  bool has_values_for(const std::deque<Entry>& entries, const state::State& state);
  void fetch_for(const Entry& entry, const state::State& state, state::WantedValues& wanted);
  bool must_wait(const state::State& state, bool has_peers) const;
  state::StoredValues& values() const { return *store_.values(); }

  const TieringIo io_;
  const TieringOptions options_;
  uint64_t ceiling_;
  ValueStore store_;
  FileCare care_{io_, options_, store_};
  ValueExchange exchange_{store_};
  RewriteGate rewrites_{io_, options_, store_};

  TieredMemory own_;  // as counted in the node's sums
  bool stores_ = false;
  uint64_t share_bytes_ = 0;             // for unstored values and the cache
  uint64_t pressed_bytes_ = UINT64_MAX;  // a lower limit, after pressure
  Instant pressed_at_{INT64_MIN / 2};
  MemoryPressure pressure_ = MemoryPressure::none;

  std::optional<state::ValueSweep> sweep_;
  Instant sweep_at_{0};  // its next step, or the next try
  uint64_t unstored_after_step_ = 0;
  Index swept_index_;
  enum class Preparation : uint8_t { none, wanted, sweeping, done };
  Preparation preparation_ = Preparation::none;
  bool has_begun_checkpoint_ = false, wants_checkpoint_ = false;
  Instant checkpoint_at_{INT64_MIN / 2};

  std::deque<state::WantedValues> ahead_;  // of the next entries
  std::vector<std::string_view> args_;
  bool holds_entries_ = false;
  EntryGuard guard_{store_};
  ReplayGuard replay_{io_, options_, store_};
};

}  // namespace coterie::node
