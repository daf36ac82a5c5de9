// Sharding without Raft, disks or connections. A request costs so little there that one run has thousands, and
// hundreds of faults and snapshots at single steps of transactions and moves. The trial has three parts:
//
// - clients of a BareCluster must get what one unsharded state would give them (twin_check.h);
// - the plans for random clusters must keep the rules of placement (placement_check.h);
// - messages of several groups must be delivered in causal order (message_check.h).
#pragma once

#include <optional>
#include <string>

namespace coterie::trial {

struct Plan;

// Takes the seed, the shape of the data and Knobs::bare_rounds from the plan. Returns what is wrong.
std::optional<std::string> run_bare_trial(const Plan& plan);

}  // namespace coterie::trial
