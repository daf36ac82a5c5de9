// Speculatively executes commands that name their keys. A command runs on the scratch state if that has the values, and otherwise at their owner.
#pragma once

#include "coterie/server/shard/speculation/pass.h"

namespace coterie::shard::speculation {

// Also accepts a command that names no key.
Reply run_with_keys(Pass& pass, const Call& call);
// As RunPart in split_commands.h.
Reply run_part(Pass& pass, state::Execution& outer, const std::vector<std::string_view>& words);
// Has the owner execute the command in a speculative run. A write also becomes a step.
Reply run_at_owner(Pass& pass, const Call& call, GroupId group);

}  // namespace coterie::shard::speculation
