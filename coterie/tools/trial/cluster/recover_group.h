// What an operator does with a copy of a node's disk when a group has lost its majority.
#pragma once

#include "coterie/server/host/node.h"
#include "coterie/tools/sim/simulation.h"

namespace coterie::trial {

// Only then can the files of one group be taken or replaced.
void empty_journal(sim::SimDisk& disk);

// As `coterie recover --accept-loss` does, on the disk of a stopped node. The entry `skipped` stays if it is 0,
// or if a snapshot has it already.
Result<void> recover_group(sim::SimDisk& disk, GroupId group, const node::NodeOptions& options,
                           WallTime time, Index skipped);

}  // namespace coterie::trial
