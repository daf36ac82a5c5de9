// A long script that only reads, such as one of FCALL_RO, starts again on a frozen copy and runs there
// a slice at a time (long_read.h). It holds up nobody, and ends when it is killed or its client leaves.
#pragma once

#include <memory>

#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/execution/large_reply.h"

namespace coterie::state {

// REQUIRES: the context has a LargeReplyUse with `long_scripts`
std::unique_ptr<LargeReply> slice_script(Execution& execution,
                                         const script::Invocation& invocation);

}  // namespace coterie::state
