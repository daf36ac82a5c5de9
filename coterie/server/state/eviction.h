// Keeps the data below maxmemory. The leader chooses keys and writes its decision into the log;
// replicas only carry it out. So the usage of keys does not have to be the same everywhere (docs/decisions/0018-settings-and-eviction.md).
//
// Keys are chosen from random samples: Psounis & Prabhakar 2001, "A Randomized Web-Cache
// Replacement Scheme".
#pragma once

#include <cstdint>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/random.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::state {

class ChangeJournal;
struct EvictionSample;

bool exceeds_maxmemory(const State& state);
// For comparing the keys of several groups, by the usage that this replica has seen.
std::vector<EvictionSample> sample_for_eviction(const StateData& state, uint64_t seed);

// The leader's part.
class Evictor {
 public:
  // Of one decision; it ends with the key that reaches either. While writers wait for room, it may
  // have several times as many keys.
  static constexpr size_t keys_max = 1'024;
  static constexpr size_t key_bytes_max = 1u << 20;

  explicit Evictor(uint64_t seed) : random_(seed) {}

  // There is something to decide, and the decision before has been applied.
  bool due(const State& state) const;
  // Appends a block to the body of the entry that will have `index`. REQUIRES: due(state)
  void decide(const State& state, Index index, PayloadBuilder& body);
  // The data have grown faster than keys were evicted: writes wait for the decision under way.
  bool holds_writes(const State& state) const { return losing_ && state.applied() < decided_at_; }
  // How many bytes of writes may be proposed behind `unapplied_bytes` of them. UINT64_MAX: any number.
  uint64_t room_bytes(const State& state, uint64_t unapplied_bytes) const;
  // The first decision after a quiet time is under way. The leader's reads wait for it, so that
  // they see what a single write has caused, as in Redis. Steady eviction does not slow them.
  bool holds_reads(const State& state) const {
    return after_quiet_ && state.applied() < decided_at_;
  }
  // Another term has begun.
  void reset() { *this = Evictor(random_.next()); }

 private:
  Random random_;
  Index decided_at_;
  uint64_t freed_bytes_ = 0;               // by that decision
  uint64_t behind_at_bytes_ = UINT64_MAX;  // the least counted since decisions became too small
  int64_t quiet_from_ms_ = 0;
  bool after_quiet_ = false;
  bool losing_ = false;
};

// Every replica's part: number::evict and number::out_of_memory. What the settings have ruled out
// since the decision is not done. The stream of a feed is never evicted. `journal` may be nullptr.
void apply_eviction(StateData& state, const CommandView& command, ApplyEffects& effects,
                    ChangeJournal* journal);

// Whether the command is to be refused while the cluster is out of memory. Of ONCE and FENCE: the
// command within.
bool needs_memory(const CommandDefinition& command, std::span<const std::string_view> args,
                  uint16_t feature_level = feature_level_known);
bool needs_memory(const CommandView& request, uint16_t feature_level = feature_level_known);

}  // namespace coterie::state
