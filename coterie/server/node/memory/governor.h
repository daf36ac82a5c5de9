// Keeps a node's process within its memory, across all its groups. The replicated limits bound the
// data; the governor watches what the process really takes. It frees garbage, defragments the states,
// and tells the replicas and the connections how short memory is, so that they give up what decides no
// reply (docs/decisions/0079-governor.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/server/node/group/group.h"
#include "coterie/server/node/memory/defragmentation_pace.h"
#include "coterie/server/node/memory/pressure_gauge.h"
#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/state/defragmenter.h"
#include "coterie/server/state/keyspace/write_watcher.h"

namespace coterie::node {

class Governor final : public state::WriteWatcher {
 public:
  // All three outlive it.
  Governor(world::World& world, Allocator& allocator, const GroupMap& groups)
      : world_(world), allocator_(allocator), groups_(groups), gauge_(allocator.limit_bytes()) {}

  // In every turn, before the groups have theirs.
  void turn();
  Instant next_deadline() const;
  // Makes the writer wait for a whole pass if the passes between turns would come too late.
  void before_write(const state::Keyspace& keys, state::UndoCopy copy) override;

  MemoryPressure pressure() const { return gauge_.pressure(); }
  void add_to(MemoryUse& use) const;

 private:
  void follow_limit();
  void look(Instant now);
  HeapUse measure_without_garbage();
  void decide_on_huge_pages(const HeapUse& use);
  void warn(const HeapUse& use, Instant now);
  // Returns true when the pass has gone through all groups.
  bool defragment(size_t pieces);

  // governor_recovery.cc
  std::vector<Group*> groups_with_keys() const;
  uint64_t room_for_data() const;
  bool is_short_of(uint64_t bytes) const;
  bool has_copies() const;
  void look_within_turn();
  void give_up_copies();
  void make_room_for_request();
  void defragment_at_once();

  world::World& world_;
  Allocator& allocator_;
  const GroupMap& groups_;
  PressureGauge gauge_;
  Instant looked_at_{0};
  HeapUse use_;                   // at that time
  uint64_t room_at_look_ = 0;     // room_for_data()
  bool is_recovery_due_ = false;  // by that look
  uint64_t immovable_bytes_ = 0;  // the least that was scattered since defragment_at_once()
  uint64_t look_at_turnover_ = 0;
  uint64_t taken_peak_ = 0;
  Instant warn_at_{INT64_MIN};

  DefragmentationPace pace_;
  GroupId group_in_pass_;
  uint64_t passes_ = 0;
};

}  // namespace coterie::node
