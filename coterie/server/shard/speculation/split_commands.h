// Commands with keys in several groups that can be carried out as commands of one key each. Their values
// then stay where they are, so moving an element between two long queues costs no more than in one group.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/reply.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::shard {

using Args = std::span<const std::string_view>;
// Executes one part. The first word is the name of its command.
using RunPart = std::function<Reply(const std::vector<std::string_view>& words)>;

// None: the command cannot be split, and nothing was executed. REQUIRES: the arguments name keys
std::optional<Reply> run_in_parts(const state::CommandDefinition& command, Args args,
                                  const RunPart& run);

// The keys that SORT looks up for these elements.
std::vector<std::string> keys_of_sort_patterns(Args args, Args elements);

// For how long a blocking command waits. 0: for ever. REQUIRES: its handler has accepted the arguments
int64_t blocking_timeout_ms(const state::CommandDefinition& command, Args args);
// The arguments of XREAD with each `$` replaced by the ID that it stands for now. Empty: there is none.
std::vector<std::string> with_fixed_stream_ids(const state::CommandDefinition& command, Args args,
                                               const RunPart& run);

}  // namespace coterie::shard
