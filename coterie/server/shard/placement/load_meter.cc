// See load_meter.h.
#include "coterie/server/shard/placement/load_meter.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr Duration load_report_interval = seconds(2), load_report_lifetime = seconds(7);
constexpr double load_memory_seconds = 10;  // the time constant of the moving average
constexpr double idle_rate = 0.5;           // a node with less sends nothing
constexpr double reported_parts = 1'000;

uint32_t reported_rate(double rate) {
  return static_cast<uint32_t>(std::min<double>(rate * reported_parts, UINT32_MAX));
}

}  // namespace

LoadReport summarize_loads(const node::SlotLoads& loads) {
  constexpr double times_the_mean = 16;
  const double least =
      std::accumulate(loads.begin(), loads.end(), 0.0) / state::slots * times_the_mean;
  LoadReport report;
  for (uint16_t slot = 0; slot < state::slots; ++slot) {
    if (loads[slot] > least) report.busy.push_back({slot, reported_rate(loads[slot])});
  }
  std::ranges::stable_sort(report.busy, std::greater(), &LoadReport::BusySlot::rate);
  report.busy.resize(std::min(report.busy.size(), LoadReport::busy_slots_max));
  node::SlotLoads rest = loads;
  for (const LoadReport::BusySlot& busy : report.busy) rest[busy.slot] = 0;
  for (auto block = rest.begin(); block != rest.end(); block += LoadReport::slots_in_block)
    report.blocks.push_back(
        reported_rate(std::accumulate(block, block + LoadReport::slots_in_block, 0.0)));
  return report;
}

void add_loads(const LoadReport& report, node::SlotLoads& loads) {
  for (const LoadReport::BusySlot& busy : report.busy) {
    if (busy.slot < state::slots) loads[busy.slot] += busy.rate / reported_parts;
  }
  const size_t end =
      std::min<size_t>(report.blocks.size() * LoadReport::slots_in_block, state::slots);
  for (size_t slot = 0; slot < end; ++slot)
    loads[slot] += report.blocks[slot / LoadReport::slots_in_block] /
                   (reported_parts * LoadReport::slots_in_block);
}

LoadMeter::LoadMeter(Groups& groups, std::vector<uint32_t>& uses,
                     std::function<std::vector<NodeId>()> nodes)
    : groups_(groups),
      uses_(uses),
      nodes_(std::move(nodes)),
      own_(state::slots),
      counted_since_(groups.now().monotonic) {
  groups_.listen(Topic::loads, [this](NodeId from, const Payload& message) {
    if (Result<LoadReport> report = from_wire<LoadReport>(message))
      heard_[from] = {*std::move(report), groups_.now().monotonic};
  });
}

Instant LoadMeter::next_deadline() const { return counted_since_ + load_report_interval; }

void LoadMeter::turn(Instant now) {
  if (now < next_deadline()) return;
  const double elapsed = static_cast<double>((now - std::exchange(counted_since_, now)).ns) / 1e9;
  std::erase_if(heard_,
                [&](const auto& one) { return now - one.second.heard_at >= load_report_lifetime; });
  constexpr double forgotten_rate =
      1e-6;  // left alone, it would become a denormal number, which is slow
  double total = 0;
  for (size_t slot = 0; slot < state::slots; ++slot) {
    double& rate = own_[slot];
    rate = (rate * load_memory_seconds + uses_[slot]) / (load_memory_seconds + elapsed);
    if (rate < forgotten_rate) rate = 0;
    total += rate;
  }
  uses_.assign(state::slots, 0);
  if (total < idle_rate) return;
  const Payload message = to_wire(summarize_loads(own_));
  for (const NodeId node : nodes_()) groups_.send(node, Topic::loads, message);
}

node::SlotLoads LoadMeter::loads() const {
  node::SlotLoads all(state::slots);
  for (const auto& [node, heard] : heard_) add_loads(heard.report, all);
  return all;
}

}  // namespace coterie::shard
