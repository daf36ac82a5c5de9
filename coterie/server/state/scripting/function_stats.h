// The reply to FUNCTION STATS. The state knows the libraries, and only a node knows what is running.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/data/scripts.h"

namespace coterie::state {

// The words of its command, of which the second is the function's name. Empty: it is no function.
std::vector<std::string> function_call_of(const script::Invocation& invocation);

// `call`: at least the first two of those words, or none if no function is running.
void reply_function_stats(ReplyBuilder& reply, const Libraries& libraries,
                          std::span<const std::string> call = {}, Duration running_for = {});

}  // namespace coterie::state
