// Datasets in memory without copies. Each remembers how it was made from others, its lineage; a
// partition that is lost, or was dropped for lack of memory, is computed again from that. Nothing is
// computed before a result is asked for.
//
// Zaharia et al., "Resilient Distributed Datasets", 2012, sections 2, 4 and 5. This is the lineage
// and the memory of the workers, without their messages: partition i is on worker i.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "coterie/course/algorithms/mapreduce/job.h"

namespace coterie::mapreduce {

class Datasets {
 public:
  using Id = size_t;  // REQUIRES everywhere: it was returned by this object
  // From one partition of each parent. Deterministic.
  using Transform = std::function<Records(const std::vector<const Records*>&)>;
  // In partitions, since the beginning.
  struct Work {
    uint64_t read = 0, written = 0;  // from and to storage
    uint64_t computed = 0;
  };

  // A worker keeps at most `records_max`, and drops the partition that it has not used for longest.
  // What one call of collect() needs on its way does not count. REQUIRES: workers > 0
  Datasets(uint32_t workers, size_t records_max) : memories_(workers), records_max_(records_max) {}

  Id stored(Records records);  // a file in replicated storage, partitioned by hash_partition()
  Id transformed(std::vector<Id> parents, Transform transform);  // a narrow dependency
  Id reduced(Id parent, Reduce reduce);  // a wide one: each partition needs all of the parent's
  void persist(Id id) { lineage_[id].persistent = true; }  // keep it in memory once it is computed

  Records collect(Id id);  // partition after partition
  void checkpoint(Id id);  // writes it to storage, where its lineage begins from now on
  void lose(uint32_t worker) { memories_[worker].clear(); }  // an empty one takes its place

  const Work& work() const { return work_; }

 private:
  struct Dataset {
    std::vector<Records> file = {};  // not empty: it is in storage
    std::vector<Id> parents = {};
    Transform transform = {};
    Reduce reduce = {};
    bool persistent = false;
  };
  struct Kept {
    Records records;
    uint64_t used = 0;
  };
  using Partitions = std::map<uint32_t, Records>;

  uint32_t workers() const { return static_cast<uint32_t>(memories_.size()); }
  Id add(Dataset dataset);
  Partitions evaluate(Id id);
  Records compute(const Dataset& dataset, uint32_t partition, const std::vector<Partitions>& known);
  void make_room(std::map<Id, Kept>& memory) const;

  std::vector<Dataset> lineage_;  // parents before their children
  std::vector<std::map<Id, Kept>> memories_;
  size_t records_max_;
  uint64_t uses_ = 0;
  Work work_;
};

}  // namespace coterie::mapreduce
