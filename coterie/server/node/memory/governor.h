// Keeps a node's process within its memory, across all its groups. The replicated limits bound the
// data; the governor watches what the process really takes. It frees garbage, defragments the states,
// and tells the replicas and the connections how short memory is, so that they give up what decides no
// reply (docs/decisions/0079-governor.md).
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/server/node/group/group.h"
#include "coterie/server/node/memory/defragmentation_pace.h"
#include "coterie/server/node/memory/pressure_gauge.h"
#include "coterie/server/node/messages/allocator.h"
#include "coterie/server/state/defragmenter.h"

namespace coterie::node {

class Governor {
 public:
  // All three outlive it.
  Governor(world::World& world, Allocator& allocator, const GroupMap& groups)
      : world_(world), allocator_(allocator), groups_(groups), gauge_(allocator.limit_bytes()) {}

  // In every turn, before the groups have theirs.
  void turn();
  Instant next_deadline() const;

  MemoryPressure pressure() const { return gauge_.pressure(); }
  void add_to(MemoryUse& use) const;

 private:
  void look(Instant now);
  HeapUse measure_without_garbage();
  void decide_on_huge_pages(const HeapUse& use);
  void warn(const HeapUse& use, Instant now);
  // Returns true when the pass has gone through all groups.
  bool defragment(size_t pieces);

  world::World& world_;
  Allocator& allocator_;
  const GroupMap& groups_;
  PressureGauge gauge_;
  Instant looked_at_{0};
  uint64_t look_at_turnover_ = 0;
  uint64_t taken_peak_ = 0;
  Instant warn_at_{INT64_MIN};

  DefragmentationPace pace_;
  GroupId group_in_pass_;
  state::Defragmenter defragmenter_;
  uint64_t passes_ = 0;
};

}  // namespace coterie::node
