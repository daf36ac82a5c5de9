// The workloads of the exercises (workload.h), by the file that has them.
#pragma once

#include <memory>

#include "coterie/course/exercise_runner/exercise.h"

namespace coterie::exercise {

// workloads_stateless.cc: a reply depends on no earlier request.
std::unique_ptr<Workload> echo_workload(Protocol protocol);
std::unique_ptr<Workload> unique_ids_workload(Protocol protocol);

// workloads_eventual.cc: reads may be stale, and must be complete in the end.
std::unique_ptr<Workload> broadcast_workload(Protocol protocol);
std::unique_ptr<Workload> chat_workload(Protocol protocol);
std::unique_ptr<Workload> counter_workload(Protocol protocol);

// workloads_log.cc
std::unique_ptr<Workload> log_workload(Protocol protocol);

// workloads_linearizable.cc: judged by the checkers of the server.
std::unique_ptr<Workload> durable_store_workload(Protocol protocol);
std::unique_ptr<Workload> deposit_workload(Protocol protocol);
std::unique_ptr<Workload> lock_workload(Protocol protocol);
std::unique_ptr<Workload> versioned_put_workload(Protocol protocol);
std::unique_ptr<Workload> register_workload(Protocol protocol);
std::unique_ptr<Workload> cas_workload(Protocol protocol);

}  // namespace coterie::exercise
