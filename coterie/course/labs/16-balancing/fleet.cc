// See fleet.h.
#include "coterie/course/labs/16-balancing/fleet.h"

#include <algorithm>
#include <cmath>

namespace coterie::labs::fleet {

using balance::Policy;

balance::Pool make_pool(const Options& options, uint64_t seed) {
  balance::PoolOptions seeded = options.pool;
  seeded.seed = seed;
  balance::Pool pool(seeded);
  const bool weighted = options.knows_speeds && (seeded.policy == Policy::weighted_round_robin ||
                                                 seeded.policy == Policy::weighted_random);
  for (NodeId id(1); id.value <= options.servers; id = id.next()) {
    const double speed = id == slow_server ? 1 : options.slowdown;
    pool.add(id, weighted ? static_cast<uint32_t>(std::llround(1000 * speed)) : 1);
  }
  return pool;
}

double mean_gap_ms(const Options& options) {
  return work_ms / (options.load * (options.servers - 1 + 1 / options.slowdown));
}

Duration draw_gap(const Options& options, Random& random) {
  return {static_cast<int64_t>(random.exponential(1e6 * mean_gap_ms(options)))};
}

Duration draw_work(const Options& options, NodeId server, Random& random) {
  const double mean_ms = work_ms * (server == slow_server ? options.slowdown : 1);
  return {static_cast<int64_t>(1e6 * (options.equal_work ? mean_ms : random.exponential(mean_ms)))};
}

Fleet::Fleet(const Options& options, uint64_t seed)
    : options_(options),
      random_(mix_seed(seed, 1)),
      pool_(make_pool(options, mix_seed(seed, 2))),
      servers_(options.servers),
      connections_(options.connections) {
  // While connections are opened they count as the load; afterwards the pool decides nothing.
  for (NodeId& server : connections_) {
    server = pool_.choose({}, random_.next());
    pool_.sent(server);
  }
}

void Fleet::report(NodeId id) {
  uint32_t known = pool_.outstanding(id);
  for (; known < at(id).requests; ++known) pool_.sent(id);
  for (; known > at(id).requests; --known) pool_.finished(id);
}

void Fleet::advance(Instant now) {
  const bool at_once = options_.report_interval.ns == 0;
  for (; !answers_.empty() && answers_.top().first <= now; answers_.pop()) {
    const NodeId id = answers_.top().second;
    if (--at(id).requests == 0) busy_ -= 1;
    if (at_once) pool_.finished(id);
  }
  if (at_once || now < report_at_) return;
  report_at_ = now + options_.report_interval;
  for (uint64_t i = 1; i <= servers_.size(); ++i) report(NodeId(i));
}

NodeId Fleet::choose(Instant now) {
  if (!connections_.empty()) return connections_[random_.below(connections_.size())];
  if (options_.pool.policy != Policy::bounded_hash) return pool_.choose(now);
  // 512 keys, about as in Zipf's law: the most popular gets a fifth of the requests.
  const uint64_t keys = uint64_t{1} << random_.below(10);
  return pool_.choose(now, mix_seed(0, random_.below(keys)));
}

Served Fleet::request(Instant now) {
  advance(now);
  const NodeId id = choose(now);
  Server& server = at(id);
  Served served{.server = id,
                .refused = server.down || server.requests >= options_.room,
                .answered = now,
                .ahead = server.requests,
                .in_fleet = static_cast<uint32_t>(answers_.size()),
                .some_idle = busy_ < options_.servers};
  if (served.refused) return served;
  server.free_at = std::max(server.free_at, now) + draw_work(options_, id, random_);
  served.answered = server.free_at;
  answers_.emplace(served.answered, id);
  if (server.requests++ == 0) busy_ += 1;
  if (options_.report_interval.ns == 0) pool_.sent(id);
  return served;
}

Observed observe(const Options& options, uint64_t requests, uint64_t seed) {
  Fleet fleet(options, seed);
  Random arrivals(seed);
  Instant now;
  const auto next = [&] {
    now = now + draw_gap(options, arrivals);
    return fleet.request(now);
  };
  for (uint64_t i = 0; i < requests / 4; ++i) next();

  Observed seen;
  std::vector<double> responses, refusals;
  responses.reserve(requests);
  refusals.reserve(requests);
  for (uint64_t i = 0; i < requests; ++i) {
    const Served served = next();
    seen.to_slow_server.add(served.server == slow_server);
    if (served.ahead > 0 && served.some_idle) seen.waited_beside_idle += 1;
    if (served.ahead + 1 > std::ceil(1.25 * (served.in_fleet + 1) / options.servers))
      seen.above_bound += 1;
    refusals.push_back(served.refused ? 100 : 0);
    if (served.refused) continue;
    responses.push_back(1e3 * (served.answered - now).seconds());
    seen.response_ns.record((served.answered - now).ns);
  }
  constexpr size_t batches = 16;
  seen.refused_percent = lab::batch_means(refusals, batches);
  if (responses.size() >= 2)
    seen.response_ms = lab::batch_means(responses, std::min(batches, responses.size()));
  return seen;
}

}  // namespace coterie::labs::fleet
