// The one place that decides how requests with keys in several groups are carried out.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "coterie/server/shard/router/request.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

// `requests`: those of the plan, valid during the call. The callbacks are as in run.h.
std::unique_ptr<Run> choose_run(Routing& routing, std::span<const Request* const> requests,
                                Run::Plan plan, std::function<void(Run::Outcome)> done,
                                std::function<void()> changed);

}  // namespace coterie::shard
