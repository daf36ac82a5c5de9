// See datasets.h.
#include "coterie/course/algorithms/mapreduce/datasets.h"

#include <algorithm>
#include <utility>

namespace coterie::mapreduce {

Datasets::Id Datasets::add(Dataset dataset) {
  lineage_.push_back(std::move(dataset));
  return lineage_.size() - 1;
}

Datasets::Id Datasets::stored(Records records) {
  std::vector<Records> file(workers());
  for (Record& record : records) {
    Records& partition = file[hash_partition(record.key, workers())];
    partition.push_back(std::move(record));
  }
  return add({.file = std::move(file)});
}

Datasets::Id Datasets::transformed(std::vector<Id> parents, Transform transform) {
  return add({.parents = std::move(parents), .transform = std::move(transform)});
}

Datasets::Id Datasets::reduced(Id parent, Reduce reduce) {
  return add({.parents = {parent}, .reduce = std::move(reduce)});
}

Records Datasets::collect(Id id) {
  Records all;
  for (const auto& [partition, records] : evaluate(id))
    all.insert(all.end(), records.begin(), records.end());
  return all;
}

void Datasets::checkpoint(Id id) {
  std::vector<Records> file(workers());
  for (auto& [partition, records] : evaluate(id)) file[partition] = std::move(records);
  lineage_[id] = {.file = std::move(file), .persistent = lineage_[id].persistent};
  work_.written += workers();
}

// Back through the lineage to find what is needed, then forward, so that nothing is computed twice.
Datasets::Partitions Datasets::evaluate(Id id) {
  std::vector<Partitions> needed(id + 1);
  const auto need_all = [&](Id of) {
    for (uint32_t partition = 0; partition < workers(); ++partition)
      needed[of].try_emplace(partition);
  };
  need_all(id);
  for (Id at = id + 1; at-- > 0;) {
    for (const auto& [partition, records] : needed[at]) {
      if (memories_[partition].contains(at)) continue;
      for (const Id parent : lineage_[at].parents) needed[parent].try_emplace(partition);
      if (lineage_[at].reduce) need_all(lineage_[at].parents.front());
    }
  }
  for (Id at = 0; at <= id; ++at) {
    for (auto& [partition, records] : needed[at]) {
      std::map<Id, Kept>& memory = memories_[partition];
      records = memory.contains(at) ? memory[at].records : compute(lineage_[at], partition, needed);
      if (lineage_[at].persistent) memory[at] = {records, ++uses_};
    }
  }
  for (std::map<Id, Kept>& memory : memories_) make_room(memory);
  return std::move(needed[id]);
}

Records Datasets::compute(const Dataset& dataset, uint32_t partition,
                          const std::vector<Partitions>& known) {
  if (!dataset.file.empty()) {
    work_.read += 1;
    return dataset.file[partition];
  }
  work_.computed += 1;
  if (dataset.transform) {
    std::vector<const Records*> inputs;
    inputs.reserve(dataset.parents.size());
    for (const Id parent : dataset.parents) inputs.push_back(&known[parent].at(partition));
    return dataset.transform(inputs);
  }
  Records shuffled;
  for (const auto& [source, records] : known[dataset.parents.front()]) {
    for (const Record& record : records) {
      if (hash_partition(record.key, workers()) == partition) shuffled.push_back(record);
    }
  }
  return run_reduce(dataset.reduce, std::move(shuffled));
}

void Datasets::make_room(std::map<Id, Kept>& memory) const {
  size_t records = 0;
  for (const auto& [id, kept] : memory) records += kept.records.size();
  while (records > records_max_) {
    const auto oldest = std::min_element(
        memory.begin(), memory.end(),
        [](const auto& a, const auto& b) { return a.second.used < b.second.used; });
    records -= oldest->second.records.size();
    memory.erase(oldest);
  }
}

}  // namespace coterie::mapreduce
