// See plan.h.
#include "coterie/tools/trial/plan/plan.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "coterie/tools/trial/plan/plan_everything.h"
#include "coterie/tools/trial/plan/plan_focus.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_progress.h"
#include "coterie/tools/trial/plan/plan_tiering.h"
#include "coterie/tools/trial/plan/plan_witness.h"

namespace coterie::trial {

namespace {

// How a kind of fault is drawn: how often, how long, how strong.
struct Shape {
  FaultKind kind;
  int64_t every_ms;  // mean time between two of them, before the run's own weight
  int64_t length_least_ms, length_most_ms;
  int64_t amount_least, amount_most;
  enum class Where : uint8_t { node, everywhere, link, sides, bridge } where;
};

using Where = Shape::Where;
constexpr Shape shapes[] = {
    {FaultKind::crash, 6'000, 1, 3'000, 0, 0, Where::node},
    {FaultKind::kill, 6'000, 1, 3'000, 0, 0, Where::node},
    {FaultKind::crash_all, 20'000, 1, 1'000, 0, 0, Where::everywhere},
    {FaultKind::kill_all, 20'000, 1, 1'000, 0, 0, Where::everywhere},
    {FaultKind::stop, 8'000, 1, 2'000, 0, 0, Where::node},
    {FaultKind::storm, 8'000, 300, 2'500, 5, 150, Where::everywhere},
    {FaultKind::depose, 5'000, 350, 2'000, -150, 300, Where::everywhere},
    {FaultKind::lag, 4'000, 200, 4'000, 0, 1, Where::node},
    {FaultKind::pause, 6'000, 50, 5'000, 0, 0, Where::node},
    {FaultKind::slow, 8'000, 500, 5'000, 2, 40, Where::node},
    {FaultKind::wipe, 8'000, 100, 1'000, 0, 0, Where::node},
    {FaultKind::rot, 8'000, 1, 500, 0, 0, Where::node},
    {FaultKind::rot_state, 10'000, 1, 500, 0, 0, Where::node},
    {FaultKind::rot_snapshot, 10'000, 1, 500, 0, 0, Where::node},
    {FaultKind::unreadable, 8'000, 1, 500, 0, 0, Where::node},
    {FaultKind::misdirect, 10'000, 200, 2'000, 0, 0, Where::node},
    {FaultKind::fail_sync, 10'000, 1, 2'000, 0, 0, Where::node},
    {FaultKind::fail_read, 10'000, 1, 2'000, 0, 0, Where::node},
    {FaultKind::full, 10'000, 200, 4'000, 0, 32, Where::node},
    {FaultKind::stall, 5'000, 20, 3'000, 0, 1, Where::node},
    {FaultKind::partition, 6'000, 50, 4'000, 0, 0, Where::sides},
    {FaultKind::one_way, 5'000, 50, 4'000, 0, 0, Where::link},
    {FaultKind::deaf, 8'000, 50, 4'000, 0, 0, Where::node},
    {FaultKind::flap, 10'000, 500, 5'000, 20, 800, Where::sides},
    {FaultKind::bridge, 10'000, 200, 5'000, 0, 0, Where::bridge},
    {FaultKind::clog, 4'000, 20, 2'000, 0, 0, Where::link},
    {FaultKind::lossy, 4'000, 200, 5'000, 5, 300, Where::link},
    {FaultKind::twice, 5'000, 200, 5'000, 5, 300, Where::link},
    {FaultKind::overtake, 5'000, 200, 5'000, 5, 300, Where::link},
    {FaultKind::late, 5'000, 200, 5'000, 1, 30, Where::link},
    {FaultKind::narrow, 8'000, 200, 5'000, 8, 1'000, Where::link},
    {FaultKind::fragile, 5'000, 500, 5'000, 50, 1'500, Where::link},
    {FaultKind::step, 5'000, 0, 0, -30'000, 30'000, Where::node},
    {FaultKind::drift, 8'000, 0, 0, -200, 200, Where::node},
    {FaultKind::suspend, 12'000, 50, 8'000, 0, 0, Where::everywhere},
};
static_assert(std::size(shapes) == fault_kinds);

constexpr uint32_t nodes_with_spares = 6;  // five, and one to replace any of them
constexpr double share_of_kinds = 0.5;
// Every fourth step is of up to a day, always at the same node: one wrong clock moves nothing.
constexpr int64_t large_step = 24 * 60 * 2;  // times a usual one
constexpr double share_of_pipelines = 0.4;   // of runs
constexpr double share_of_idle = 0.1;        // of runs: seconds pass without a write

uint64_t some(Random& random, double probability, int64_t least, int64_t most) {
  const uint64_t value = static_cast<uint64_t>(random.between(least, most));
  return random.chance(probability) ? value : 0;
}

uint32_t some_nodes(Random& random, uint32_t nodes) {
  // Neither none nor all.
  const uint32_t all = (uint32_t{1} << nodes) - 1;
  return nodes < 2 ? 1 : static_cast<uint32_t>(random.between(1, static_cast<int64_t>(all) - 1));
}

void place(Random& random, const Shape& shape, uint32_t nodes, PlannedFault& fault) {
  fault.node = NodeId(1 + random.below(nodes));
  fault.peer = NodeId(1 + random.below(nodes));
  fault.side = some_nodes(random, nodes);
  const bool all_links = random.chance(0.4);
  const Where where = shape.where;
  const bool is_on_all_links =
      where == Where::link && all_links && fault.kind != FaultKind::one_way;
  if (where != Where::sides && where != Where::bridge) fault.side = 0;
  if (where == Where::everywhere || where == Where::sides || is_on_all_links) fault.node = {};
  if (where != Where::link || is_on_all_links) fault.peer = {};
  if (fault.peer && fault.peer == fault.node) fault.peer = NodeId(1 + fault.node.value % nodes);
}

void draw_faults(const Shape& shape, const PlanOptions& options,
                 std::vector<PlannedFault>& faults) {
  Random random(mix_seed(mix_seed(options.seed, 5), static_cast<uint64_t>(shape.kind)));
  const double weight = 0.4 + 2 * random.unit();
  const double every_ns = static_cast<double>(shape.every_ms) * 1e6 * weight /
                          static_cast<double>(options.fault_density);
  Duration at;
  while (true) {
    at = at + nanoseconds(static_cast<int64_t>(random.exponential(every_ns)));
    if (at >= options.duration) return;
    PlannedFault fault{.at = milliseconds(at.ms()), .kind = shape.kind};
    fault.length = milliseconds(random.between(shape.length_least_ms, shape.length_most_ms));
    fault.amount = random.between(shape.amount_least, shape.amount_most);
    if (shape.kind == FaultKind::depose) fault.amount = std::max<int64_t>(fault.amount, -1);
    fault.seed = random.below(1'000'000);
    place(random, shape, options.nodes, fault);
    if (fault.kind == FaultKind::step && fault.seed % 4 == 0 && options.nodes > 1) {
      fault.amount *= large_step;
      fault.node = NodeId(1 + options.seed % options.nodes);
    }
    // A link that has no other end, or a partition of one node.
    if (options.nodes < 2 && shape.where != Where::node && shape.where != Where::everywhere)
      continue;
    faults.push_back(fault);
  }
}

Knobs draw_knobs(uint64_t seed) {
  Random random(seed);
  Knobs knobs;
  if (random.chance(0.6)) {
    knobs.segment_kib = random.chance(0.5) ? 8 : 16;
    // With 1 KiB, which is kept, the next snapshot is always due.
    knobs.snapshot_log_kib = random.chance(0.3) ? 1 : static_cast<uint64_t>(random.between(4, 64));
    knobs.keep_log_kib = 1 + knobs.snapshot_log_kib / 4;
    knobs.snapshot_chunk_bytes = some(random, 0.5, 256, 4'096);
  }
  knobs.entry_bytes = some(random, 0.2, 64, 4'096);
  knobs.append_bytes = some(random, 0.2, 64, 8'192);
  knobs.in_flight_messages = some(random, 0.2, 1, 4);
  knobs.apply_bytes_a_turn = some(random, 0.2, 1, 2'048);
  knobs.request_timeout_ms = some(random, 0.2, 300, 3'000);
  knobs.commands_per_turn = some(random, 0.2, 1, 4);
  knobs.unanswered = some(random, 0.1, 1, 2);
  knobs.queue_kib = some(random, 0.1, 256, 1'024);
  if (knobs.queue_kib != 0) {
    // What is larger than the queue would never leave.
    knobs.append_bytes = static_cast<uint64_t>(random.between(64, 16 << 10));
    knobs.entry_bytes = static_cast<uint64_t>(random.between(64, 4 << 10));
  }
  knobs.wall_offset_ms = some(random, 0.5, 1, 2'000);
  knobs.window_kib = some(random, 0.1, 4, 64);
  knobs.turn_items = some(random, 0.2, 1, 8);
  knobs.silence_ms = some(random, 0.2, 50, 400);
  if (knobs.snapshot_log_kib != 0) knobs.snapshot_step_bytes = some(random, 0.3, 256, 4'096);
  // A link whose queue is small drops frames while its receiver is busy.
  if (knobs.queue_kib == 0) knobs.long_work_ms = some(random, 0.12, 1'000, 12'000);
  if (knobs.snapshot_log_kib != 0) knobs.catch_up_log_kib = some(random, 0.2, 64, 128);
  if (knobs.snapshot_log_kib != 0 && knobs.queue_kib == 0)
    knobs.slow_apply_ms = some(random, 0.25, 3, 20);
  return knobs;
}

void draw_clients(Random& random, const PlanOptions& options, Plan& plan) {
  // Every kind is there when there is room for it, strings most often; two for pub/sub.
  using workload::Kind;
  constexpr Kind order[] = {
      Kind::strings,  Kind::strings, Kind::queue,    Kind::once,   Kind::queue,  Kind::lock,
      Kind::transfer, Kind::strings, Kind::hashes,   Kind::sets,   Kind::pubsub, Kind::pubsub,
      Kind::expiry,   Kind::lock,    Kind::transfer, Kind::pubsub, Kind::watch,  Kind::watch};
  constexpr uint64_t kinds_in_order = std::size(order);
  // With fewer clients another part of the kinds meets in every run, neighbours stay together.
  const uint64_t first =
      options.clients < kinds_in_order ? random.below(kinds_in_order / 2) * 2 : 0;
  const double hurried = random.chance(0.3) ? random.unit() * 0.2 : 0;
  for (uint32_t number = 0; number < options.clients; ++number) {
    PlannedClient& client = plan.clients[number];
    client.kind = order[(first + number) % kinds_in_order];
    // Before all members have met, WATCH does not notice what came and went.
    if (plan.early && client.kind == workload::Kind::watch) client.kind = workload::Kind::transfer;
    client.hurry_permille = static_cast<uint64_t>(hurried * 1'000);
  }
}

// In a quarter of the runs, up to twelve clients behind the first four do what job queues do.
void draw_job_clients(Plan& plan) {
  using workload::Kind;
  constexpr Kind order[] = {Kind::streams,    Kind::streams,    Kind::lua, Kind::priorities,
                            Kind::priorities, Kind::mixed,      Kind::lua, Kind::streams,
                            Kind::streams,    Kind::priorities, Kind::lua, Kind::mixed};
  if (mix_seed(plan.seed, 9'771) % 4 != 0) return;
  uint32_t number = 4;
  for (const Kind kind : order) {
    if (number < plan.clients.size()) plan.clients.at(number++).kind = kind;
  }
}

// Some of those who speak in single commands share a connection. The others would take each other's
// transaction, or subscription, for their own.
void draw_pipelines(Random random, Plan& plan) {
  using enum workload::Kind;
  constexpr workload::Kind single[] = {strings, sets,    hashes,     queue,
                                       expiry,  streams, priorities, lua};
  if (!random.chance(share_of_pipelines)) return;
  std::optional<uint32_t> first;
  for (auto& [number, client] : plan.clients) {
    if (!std::ranges::contains(single, client.kind)) continue;
    // Who gives up hangs up for all.
    client.hurry_permille /= 8;
    if (first && random.chance(0.7)) {
      client.shares = first;
    } else {
      first = number;
    }
  }
}

Plan draw_with_shards(const PlanOptions& options) {
  PlanOptions one_group = options;
  one_group.shards = 0;
  // A transaction takes several entries in several groups.
  if (options.pause_mean.ns == 0)
    one_group.pause_mean = milliseconds(Random(mix_seed(options.seed, 86)).between(10, 60));
  Plan plan = draw_plan(one_group);
  draw_shards(plan, options);
  return plan;
}

}  // namespace

std::vector<NodeId> Plan::founder_ids() const {
  std::vector<NodeId> ids(founders());
  for (size_t i = 0; i < ids.size(); ++i) ids[i] = NodeId(i + 1);
  return ids;
}

bool Plan::has_client(workload::Kind kind) const {
  return std::ranges::any_of(clients, [&](const auto& one) { return one.second.kind == kind; });
}

PlanOptions sharded_plan_options(uint32_t shards) {
  return {.nodes = 5, .clients = 12, .duration = seconds(3), .shards = shards};
}

Plan draw_plan(const PlanOptions& options) {
  if (options.distant) return draw_with_distance(options);
  if (auto focused = draw_focused(options)) return *std::move(focused);
  if (options.draws_cluster) return draw_with_any_cluster(options);
  if (options.progress) return draw_with_progress(options);
  if (options.witness) return draw_with_witness(options);
  if (options.tiering) return draw_with_tiering(options);
  if (options.shards > 0) return draw_with_shards(options);
  if (options.everything) return draw_everything(options);
  if (options.members) {
    PlanOptions with_spares = options;
    with_spares.members = false;
    with_spares.nodes = std::max(options.nodes, nodes_with_spares);
    Plan plan = draw_plan(with_spares);
    draw_member_changes(plan, options.nodes);
    return plan;
  }
  Random random(mix_seed(options.seed, 77));
  Plan plan;
  plan.seed = options.seed;
  plan.nodes = options.nodes;
  plan.restricted = options.restricted;
  plan.eventual = options.eventual;
  plan.recipes = options.recipes;
  plan.dependent_jobs = options.dependent_jobs;
  plan.feeds = options.feeds;
  plan.duration = options.duration;
  plan.encryption = options.encryption;
  plan.zones = options.zones;
  plan.leases = options.leases;
  plan.governor = options.governor;
  plan.pause_us = options.pause_mean.ns > 0 ? static_cast<uint64_t>(options.pause_mean.ns / 1'000)
                                            : static_cast<uint64_t>(random.between(3'000, 30'000));
  plan.keys = static_cast<uint32_t>(random.between(2, 8));
  plan.value_bytes = static_cast<uint32_t>(random.chance(0.3) ? random.between(100, 2'000) : 0);
  plan.early = random.chance(0.15);
  plan.freeze = random.chance(0.8);
  plan.frozen_ms = some(random, 0.1, 34'000, 40'000);
  draw_clients(random, options, plan);
  draw_job_clients(plan);
  draw_pipelines(Random(mix_seed(options.seed, 80)), plan);
  // Generated commands would flush or evict the data of eventual_clients.h and recipe_clients.h.
  if ((!plan.zones && plan.eventual == 0 && plan.recipes == 0) || options.quotas ||
      options.documents || options.search || plan.feeds > 0)
    draw_generated_clients(plan, options);
  if (options.pause_mean.ns == 0 && Random(mix_seed(options.seed, 81)).chance(share_of_idle))
    plan.pause_us *= 20;
  if (options.hostile) plan.knobs = draw_knobs(mix_seed(options.seed, 78));
  // The check of catching up needs a bound far above one chunk of a snapshot, as in production. The
  // recipes' libraries alone are larger than the bounds that are drawn.
  if (plan.recipes > 0) plan.knobs.catch_up_log_kib = 0;
  if (options.hostile && plan.frozen_ms != 0 && plan.knobs.snapshot_log_kib == 0) {
    // Whoever returns then shall not find in the log what became of its session.
    plan.knobs.segment_kib = plan.knobs.snapshot_log_kib = 16;
    plan.knobs.keep_log_kib = 4;
  }
  if (options.defers_indexing) draw_low_ceiling(plan);
  if (!options.faults) return plan;
  for (const Shape& shape : shapes) {
    const bool drawn = random.chance(share_of_kinds);
    const bool on = options.only.empty() ? drawn : options.only.contains(shape.kind);
    if (on) draw_faults(shape, options, plan.faults);
  }
  std::ranges::stable_sort(plan.faults, {}, &PlannedFault::at);
  return plan;
}

std::string fault_kinds_of(const Plan& plan) {
  std::set<std::string_view> kinds;
  for (const PlannedFault& fault : plan.faults) kinds.insert(fault_kind_name(fault.kind));
  return kinds.empty() ? "none" : fmt::to_string(fmt::join(kinds, " "));
}

}  // namespace coterie::trial
