// See plan_features.h.
#include "coterie/tools/trial/plan/plan_features.h"

#include <algorithm>

#include "coterie/base/digest.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_progress.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial {

namespace {

template <auto field>
bool is_set(const Plan& plan) {
  return plan.*field != 0;
}

template <uint64_t Knobs::*knob>
bool has_knob(const Plan& plan) {
  return plan.knobs.*knob != 0;
}

template <workload::Kind kind>
bool has_client(const Plan& plan) {
  return plan.has_client(kind);
}

template <bool Plan::*field>
void switch_on(Plan& plan, Random&) {
  plan.*field = true;
}

template <bool Plan::*field>
constexpr PlanFeature switched(std::string_view name, double share) {
  return {name, is_set<field>, share, switch_on<field>};
}

void add_shapes(Plan& plan, Random& random) {
  plan.shapes = true;
  if (plan.value_bytes == 0 || !shape_of(plan).at_thresholds) return;
  plan.value_bytes = static_cast<uint32_t>(workload::bytes_at_threshold(random));
}

void add_busy_turns(Plan& plan, Random& random) {
  plan.knobs.turn_delay_us = static_cast<uint64_t>(random.between(300, 1'500));
}

void add_cold_keys(Plan& plan, Random& random) {
  plan.knobs.cold_keys = static_cast<uint64_t>(random.between(10, 30));
}

// Calm is no feature to add: it takes the faults away. Features are added in this order, and an earlier one keeps
// out those that it excludes.
constexpr PlanFeature feature_table[] = {
    {"calm", is_set<&Plan::calm>},
    {"contenders", has_client<workload::Kind::contender>},
    {"dependent-jobs", is_set<&Plan::dependent_jobs>},
    {"documents", has_client<workload::Kind::documents>},
    {"eventual", is_set<&Plan::eventual>},
    {"eviction", evicts_keys},
    {"feeds", is_set<&Plan::feeds>},
    {"five-nodes", [](const Plan& plan) { return plan.founders() == 5; }},
    {"generated", has_generated_clients},
    {"many-names", is_set<&Plan::many_names>},
    {"members", [](const Plan& plan) { return plan.changes_members(); }},
    {"progress", has_knob<&Knobs::round_trip_ms>},
    {"quotas", has_client<workload::Kind::quotas>},
    {"recipes", is_set<&Plan::recipes>},
    {"restricted", is_set<&Plan::restricted>},
    {"search", has_client<workload::Kind::search>},
    {"shards", is_set<&Plan::shards>},
    {"sites", is_set<&Plan::zones>},
    {"tiering", is_set<&Plan::tiering>},
    {"witness", is_set<&Plan::witness>},
    {"bare-groups", has_knob<&Knobs::bare_rounds>, 0.09,
     [](Plan& plan, Random&) { plan.knobs.bare_rounds = 100; }},
    {"busy-turns", has_knob<&Knobs::turn_delay_us>, 0.8, add_busy_turns},
    {"cold-keys", has_knob<&Knobs::cold_keys>, 0.04, add_cold_keys},
    {"lone-state", has_knob<&Knobs::lone_entries>, 0.3,
     [](Plan& plan, Random&) { plan.knobs.lone_entries = 400; }},
    {"distant", has_knob<&Knobs::distant_us>, 0.3, [](Plan& plan, Random&) { make_distant(plan); }},
    {"shapes", is_set<&Plan::shapes>, 0.5, add_shapes},
    switched<&Plan::absence>("absence", 0.01),
    switched<&Plan::ambushes>("ambushes", 0.1),
    switched<&Plan::backups>("backups", 0.03),
    switched<&Plan::chores>("chores", 0.04),
    switched<&Plan::clock_error>("clock-error", 0.02),
    switched<&Plan::copy_starts>("copy-starts", 0.3),
    switched<&Plan::erasures>("erasures", 0.02),
    switched<&Plan::encryption>("encryption", 0.02),
    switched<&Plan::governor>("governor", 0.03),
    switched<&Plan::imports>("imports", 0.03),
    switched<&Plan::kills>("kills", 0.1),
    switched<&Plan::leases>("leases", 0.05),
    switched<&Plan::logins>("logins", 0.02),
    switched<&Plan::readers>("readers", 0.03),
    switched<&Plan::recovery>("recovery", 0.02),
    switched<&Plan::replays>("replays", 0.03),
    switched<&Plan::self_repair>("self-repair", 0.03),
    {"side-runs", has_knob<&Knobs::side_runs>, 1,
     [](Plan& plan, Random&) { plan.knobs.side_runs = 5; }},
    switched<&Plan::upkeep>("upkeep", 0.5),
    {"visitors", has_knob<&Knobs::visits>, 0.25,
     [](Plan& plan, Random&) { plan.knobs.visits = 12; }}};

constexpr Exclusion exclusion_table[] = {
    {"eviction", "backups chores cold-keys dependent-jobs erasures eventual imports kills recipes",
     "eviction would remove the data by which the other is judged"},
    {"kills", "contenders documents feeds generated quotas search",
     "generated commands would flush the keys of the scripts"},
    {"kills", "dependent-jobs imports recipes", "a kill would strike the other's scripts"},
    {"calm",
     "ambushes dependent-jobs documents eventual feeds five-nodes governor kills logins "
     "many-names members progress quotas recipes restricted search sites tiering",
     "these cause refusals, or come only with a focus that has faults"},
    {"witness", "logins members sites", "their checks expect every node to apply entries"},
    {"absence clock-error recovery self-repair", "members witness",
     "a drill expects every node to be a voter with data"},
    {"progress", "eviction governor quotas sites",
     "they refuse or move clients, whose progress could then not be measured"},
    {"erasures", "encryption", "the check reads the files"},
    {"erasures", "members", "the check reads the files of removed nodes, which no erasure reaches"},
    {"erasures", "feeds", "a feed keeps the values that it has recorded"},
    {"backups", "imports", "an import keeps backups out"}};

bool lists(std::string_view names, std::string_view name) {
  return std::ranges::contains(words_of(names), name);
}

}  // namespace

std::span<const PlanFeature> plan_features() { return feature_table; }
std::span<const Exclusion> exclusions() { return exclusion_table; }

bool exclude_each_other(std::string_view one, std::string_view other) {
  return std::ranges::any_of(exclusion_table, [&](const Exclusion& row) {
    return (lists(row.some, one) && lists(row.others, other)) ||
           (lists(row.some, other) && lists(row.others, one));
  });
}

bool evicts_keys(const Plan& plan) {
  return has_client<workload::Kind::memory>(plan) ||
         std::ranges::any_of(plan.clients, [](const auto& one) {
           return one.second.across == ShardClientKind::evictions;
         });
}

std::vector<std::string_view> features_of(const Plan& plan) {
  std::vector<std::string_view> names;
  for (const PlanFeature& feature : feature_table) {
    if (feature.is_in(plan)) names.push_back(feature.name);
  }
  std::ranges::sort(names);
  return names;
}

void draw_features(Plan& plan) {
  for (const PlanFeature& feature : feature_table) {
    Random random(mix_seed(plan.seed, hash_of(feature.name)));
    if (!random.chance(feature.share) || feature.is_in(plan)) continue;
    const auto keeps_it_out = [&](std::string_view other) {
      return exclude_each_other(feature.name, other);
    };
    if (std::ranges::none_of(features_of(plan), keeps_it_out)) feature.add(plan, random);
  }
  // A forgotten request ends by its timeout of 10 s. But SAVE may wait as long after a full disk.
  if (plan.chores || plan.erasures) plan.knobs.healing_ms = 0;
}

workload::DataShape shape_of(const Plan& plan) {
  if (!plan.shapes) return {};
  workload::DataShape shape = workload::draw_data_shape(plan.seed);
  shape.large_elements |= plan.tiny_blocks && !plan.tiering;  // few runs have such increments
  // These limits are drawn for a state of a few KiB.
  const Knobs& knobs = plan.knobs;
  for (const uint64_t limit : {knobs.snapshot_chunk_bytes, knobs.snapshot_step_bytes,
                               knobs.queue_kib, knobs.catch_up_log_kib, knobs.ceiling_kib})
    shape.large_elements &= limit == 0;
  return shape;
}

}  // namespace coterie::trial
