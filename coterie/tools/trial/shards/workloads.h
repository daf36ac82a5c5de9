// The workloads of sharded runs, one for each ShardClientKind. docs/internals/testing/shards.md lists their checks.
#pragma once

#include <memory>

#include "coterie/tools/trial/shards/talk.h"

namespace coterie::trial {

// conserving_workloads.cc: transactions keep a sum or a set.
std::unique_ptr<Workload> accounts_workload();
std::unique_ptr<Workload> items_workload();
std::unique_ptr<Workload> room_workload();
std::unique_ptr<Workload> evictions_workload();
// blocking_workloads.cc
std::unique_ptr<Workload> waiters_workload();
std::unique_ptr<Workload> sleepers_workload();
// rising_workloads.cc: tokens, time and the order of a pipeline never go back.
std::unique_ptr<Workload> tokens_workload();
std::unique_ptr<Workload> deadlines_workload();
std::unique_ptr<Workload> order_workload();
// cluster_workloads.cc: commands that concern all groups.
std::unique_ptr<Workload> census_workload();
std::unique_ptr<Workload> flushes_workload();
std::unique_ptr<Workload> catalog_workload();
// caches_workload.cc
std::unique_ptr<Workload> caches_workload();
// chains_workload.cc
std::unique_ptr<Workload> chains_workload();
// creations_workload.cc
std::unique_ptr<Workload> creations_workload();
// crossings_workload.cc
std::unique_ptr<Workload> crossings_workload();
// hotspot_workload.cc
std::unique_ptr<Workload> hotspot_workload();
// points_workload.cc
std::unique_ptr<Workload> points_workload();
// name_workloads.cc
std::unique_ptr<Workload> retries_workload();
std::unique_ptr<Workload> messages_workload();
// tenants_workload.cc
std::unique_ptr<Workload> tenants_workload();
// pipelines_workload.cc
std::unique_ptr<Workload> pipelines_workload();
// feed_workload.cc
std::unique_ptr<Workload> feeds_workload();

}  // namespace coterie::trial
