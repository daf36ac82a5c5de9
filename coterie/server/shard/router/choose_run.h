// The one place that decides how requests with keys in several groups are carried out.
#pragma once

#include <functional>
#include <memory>
#include <span>

#include "coterie/server/shard/router/request.h"
#include "coterie/server/shard/router/run.h"

namespace coterie::shard {

class WriteCombiner;

// `requests`: those of the plan, which outlive the run.
std::unique_ptr<Run> choose_run(Routing& routing, WriteCombiner& combiner,
                                std::span<const Request* const> requests, Run::Plan plan,
                                Run::Listener listener);

// For the combiner: a run that carries as many requests from the front as one transaction can.
std::unique_ptr<Run> choose_write(Routing& routing, std::span<const Request* const> requests,
                                  Run::Plan plan, Run::Listener listener);

}  // namespace coterie::shard
