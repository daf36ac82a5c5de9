// Rehearses commands that name their keys. They run here if the values are, and otherwise at the owner.
#pragma once

#include "coterie/server/shard/rehearsal/pass.h"

namespace coterie::shard::rehearsal {

// Also for a command that names no key.
Reply run_with_keys(Pass& pass, const Call& call);
// As RunPart in split_commands.h.
Reply run_part(Pass& pass, state::Execution& outer, const std::vector<std::string_view>& words);
// As a dry run. A write also becomes a step.
Reply run_at_owner(Pass& pass, const Call& call, GroupId group);

}  // namespace coterie::shard::rehearsal
