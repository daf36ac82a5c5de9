// See setup.h.
#include "coterie/course/algorithm_runner/setup.h"

#include <unistd.h>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/course/algorithm_runner/journal.h"

namespace coterie::algorithm_runner {

Result<void> check_node_count(const Algorithm& algorithm, uint64_t nodes) {
  if (nodes >= algorithm.nodes_min && nodes <= nodes_max) return {};
  return fail(Fault::invalid, fmt::format("{} runs on {} to {} nodes, not {}", algorithm.name,
                                          algorithm.nodes_min, nodes_max, nodes));
}

std::string folder_of(const std::string& dir, NodeId node) {
  return fmt::format("{}/node{}", dir, node);
}

Result<void> prepare_group(const Plan& plan, const std::string& dir) {
  const size_t nodes = plan.addresses.size();
  Setup setup{.algorithm = std::string(plan.algorithm->name),
              .addresses = plan.addresses,
              .file_digest = hash_of(plan.file)};
  // A lost journal is not made again: its node would return without its promises.
  for (NodeId node(1); node.value <= nodes; node = node.next()) {
    const Result<Setup> old = read_setup(folder_of(dir, node));
    if (!old && old.error().fault == Fault::not_found) continue;
    if (!old) return std::unexpected(old.error());
    if (old->algorithm == setup.algorithm && old->addresses == setup.addresses &&
        old->file_digest == setup.file_digest)
      return {};
    return fail(Fault::invalid, fmt::format("{} holds another group ({}, {} nodes): repeat the "
                                            "flags that made it, or give another --dir",
                                            dir, old->algorithm, old->addresses.size()));
  }
  if (::getentropy(&setup.group, sizeof(setup.group)) != 0)
    return fail(Fault::io, "the system provides no random numbers");
  COTERIE_TRY(journals, plan.algorithm->prepare != nullptr
                            ? plan.algorithm->prepare(nodes, plan.file)
                            : std::vector<Records>(nodes));
  for (Records& records : journals) {
    setup.self = setup.self.next();
    records.insert(records.begin(), to_wire(setup));
    COTERIE_CHECK(Journal::create(folder_of(dir, setup.self), records));
  }
  return {};
}

Result<Setup> read_setup(const std::string& folder) {
  COTERIE_TRY(content, Journal::read(folder));
  Result<Setup> setup = from_wire<Setup>(content.records.empty() ? Payload() : content.records[0]);
  if (setup && setup->self && setup->self.value <= setup->addresses.size()) return setup;
  return fail(Fault::corrupt,
              fmt::format("the journal in {} names no node: prepare a new group", folder));
}

}  // namespace coterie::algorithm_runner
