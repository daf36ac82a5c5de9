// See recover_group.h.
#include "coterie/tools/trial/cluster/recover_group.h"

#include <memory>
#include <optional>
#include <tuple>

#include "coterie/base/assert.h"
#include "coterie/server/journal/redo.h"
#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/state/sharding/shard_map.h"

namespace coterie::trial {

void empty_journal(sim::SimDisk& disk) {
  if (const auto redo = journal::read_journal(disk).value())
    journal::carry_out(disk, *redo, [](const Result<void>& done) { COTERIE_ASSERT(done); });
  disk.run_completions();
}

Result<void> recover_group(sim::SimDisk& disk, GroupId group, const node::NodeOptions& options,
                           WallTime time, Index skipped) {
  sim::SimOptions settings;
  settings.seed = static_cast<uint64_t>(time.ms);
  settings.clock.start = time;
  std::optional<shard::GroupFiles> files;
  std::optional<Result<void>> outcome;
  sim::Simulation apart(settings);
  apart.place_node(options.node, [&](world::World& world) {
    auto tool =
        std::make_unique<node::ForceNewCluster>(world, options.log.keys, options.replica.codec);
    if (group != state::control_group) tool->choose(group, files.emplace(world, group));
    if (const auto found = tool->look(); !found) {
      outcome = std::unexpected(found.error());
    } else {
      if (skipped) std::ignore = tool->skip(skipped);
      tool->force([&](const Result<void>& forced) { outcome = forced; });
    }
    return tool;
  });
  apart.disk(options.node).copy_files(disk);
  apart.start(options.node);
  if (!apart.run_until([&] { return outcome.has_value(); }, seconds(40)))
    return fail(Fault::timed_out, "it does not end");
  apart.crash(options.node);
  disk.copy_files(apart.disk(options.node));
  return *outcome;
}

}  // namespace coterie::trial
