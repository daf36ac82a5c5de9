// PUBSUB in scripts. It answers from the replicated counts of subscribers (data/subscriber_counts.h), as
// PUBLISH does, so its reply is the same on every replica.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::state {

class SubscriberCounts;
struct CommandDefinition;

// What a script's call of `command` is checked as, if that is PUBSUB with a subcommand that scripts
// may call at this level. Otherwise nullptr. `words` begin with the command's name.
const CommandDefinition* pubsub_in_script(const CommandDefinition& command,
                                          std::span<const std::string_view> words,
                                          uint16_t feature_level);

// `args` follow the subcommand's name. Returns the script's steps. If they exceed `steps_left`, it may
// have stopped without a reply. REQUIRES: `subcommand` is from pubsub_in_script(), and its arity fits
uint64_t answer_pubsub(const SubscriberCounts& counts, const CommandDefinition& subcommand,
                       std::span<const std::string_view> args, uint64_t steps_left,
                       ReplyBuilder& reply);

}  // namespace coterie::state
