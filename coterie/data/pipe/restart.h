// Whether a command may continue a stored pipe, and what is lost if it starts that pipe over.
#pragma once

#include <string>

#include "coterie/base/result.h"
#include "coterie/data/pipe/checkpoint.h"
#include "coterie/data/pipe/sink.h"

namespace coterie::pipe {

// Such as "the keys user:* to the stream log".
std::string route_of(const Origin& origin, const std::string& destination);

// A sentence that says what --restart removes. `stored` is what the sink has just loaded, or
// Checkpoint() if it has no pipe. Errors are those of the sink.
Result<std::string> effects_of_restart(Sink& sink, const Checkpoint& stored, const Origin& origin);

// Fault::refused, with advice: `stored` is another pipe, which has a position or data to lose.
Result<void> check_same_pipe(Sink& sink, const Checkpoint& stored, const Origin& origin,
                             const std::string& destination);

}  // namespace coterie::pipe
