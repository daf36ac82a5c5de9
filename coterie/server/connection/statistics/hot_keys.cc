// See hot_keys.h.
#include "coterie/server/connection/statistics/hot_keys.h"

#include <utility>

#include "coterie/server/state/keyspace/prefix_rules.h"

namespace coterie::server {

namespace {

// A key that is hot in the whole cluster may be only warm at each node.
constexpr size_t keys_in_figures = 256;

void add_metric(HotKeyFigures::Metric& sum, const HotKeyFigures::Metric& other) {
  HeavyKeys keys;
  for (const WeighedKey& one : sum.keys) keys.add(one.key, one.weight);
  for (const WeighedKey& one : other.keys) keys.add(one.key, one.weight);
  sum = {sum.all + other.all, sum.selected + other.selected, sum.sampled + other.sampled,
         keys.top(HeavyKeys::keys_max / 2)};
}

}  // namespace

void HeavyKeys::add(std::string_view key, uint64_t weight) {
  key = key.substr(0, key_bytes_max);
  auto found = tallies_.find(key);
  if (found == tallies_.end()) found = tallies_.emplace(key, Tally{0, missed_}).first;
  found->second.weight += weight;
  if (tallies_.size() <= keys_max) return;
  const auto at_most = [](const auto& one) { return one.second.weight + one.second.missed; };
  std::vector<uint64_t> bounds(tallies_.size());
  std::ranges::transform(tallies_, bounds.begin(), at_most);
  std::ranges::nth_element(bounds, bounds.begin() + keys_max / 2);
  missed_ = bounds[keys_max / 2];
  std::erase_if(tallies_, [&](const auto& one) { return at_most(one) <= missed_; });
}

std::vector<WeighedKey> HeavyKeys::top(size_t count) const {
  std::vector<WeighedKey> keys;
  keys.reserve(tallies_.size());
  for (const auto& [key, tally] : tallies_) keys.push_back({key, tally.weight});
  std::ranges::stable_sort(keys, std::greater(), &WeighedKey::weight);
  keys.resize(std::min(keys.size(), count));
  return keys;
}

void HotKeyFigures::add(const HotKeyFigures& other) {
  add_metric(cpu_ns, other.cpu_ns);
  add_metric(net_bytes, other.net_bytes);
  processor = {processor.system + other.processor.system, processor.user + other.processor.user};
}

HotKeySession::HotKeySession(HotKeyOptions chosen, const HostProcess& process, Now now)
    : options(std::move(chosen)),
      began(now),
      process_(process),
      processor_at_start_(process.facts().all_threads),
      slots_(state::slot_set_of(options.slots)),
      ends_at_(options.duration.ns == 0 ? Instant::never() : now.monotonic + options.duration),
      random_(static_cast<uint64_t>(now.monotonic.ns)) {}

bool HotKeySession::is_active(Instant now) {
  if (!stopped_ && now >= ends_at_) stop(ends_at_);
  return !stopped_;
}

void HotKeySession::stop(Instant now) {
  stopped_ = true;
  ends_at_ = now;
  totals_.processor = processor_so_far();
}

void HotKeySession::add(std::span<const std::string_view> keys, const state::PrefixRules* rules,
                        Duration spent, uint64_t traffic_bytes) {
  const auto spent_ns = static_cast<uint64_t>(std::max<int64_t>(spent.ns, 0));
  const bool is_sampled = options.sample == 1 || random_.below(options.sample) == 0;
  uint64_t selected = 0;
  for (const std::string_view key : keys) {
    if (!options.slots.empty() && !slots_[state::slot_under(rules, key)]) continue;
    ++selected;
    if (is_sampled && options.cpu) by_cpu_.add(key, spent_ns / keys.size());
    if (is_sampled && options.net) by_net_.add(key, traffic_bytes / keys.size());
  }
  const auto count = [&](HotKeyFigures::Metric& metric, uint64_t amount) {
    metric.all += amount;
    metric.selected += amount * selected / keys.size();
    if (is_sampled) metric.sampled += amount * selected / keys.size();
  };
  count(totals_.cpu_ns, spent_ns);
  count(totals_.net_bytes, traffic_bytes);
}

ProcessorTime HotKeySession::processor_so_far() const {
  const ProcessorTime now = process_.facts().all_threads;
  return {now.system - processor_at_start_.system, now.user - processor_at_start_.user};
}

HotKeyFigures HotKeySession::figures() const {
  HotKeyFigures figures = totals_;
  if (!stopped_) figures.processor = processor_so_far();
  figures.cpu_ns.keys = by_cpu_.top(keys_in_figures);
  figures.net_bytes.keys = by_net_.top(keys_in_figures);
  return figures;
}

}  // namespace coterie::server
