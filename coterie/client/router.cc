// See router.h.
#include "coterie/client/router.h"

#include <algorithm>

#include "coterie/base/text/host.h"

namespace coterie::client {

namespace {

constexpr guard::CircuitBreaker::Options node_breaker{.window = seconds(2),
                                                      .calls_min = 5,
                                                      .open_for = milliseconds(500),
                                                      .probes = 1,
                                                      .probe_timeout = seconds(1)};
constexpr guard::RetryPolicy call_backoff{.base = milliseconds(5), .cap = milliseconds(500)};
constexpr guard::RetryPolicy budget_backoff{
    .jitter = guard::Jitter::equal, .base = milliseconds(500), .cap = milliseconds(500)};
constexpr guard::RetryBudget::Options retry_budget{.percent = 20, .reserve = 100};
constexpr Duration read_patience_min = milliseconds(10), patience_max = seconds(1);
constexpr Duration idle_refresh_interval = seconds(5);
constexpr uint64_t first_samples = 20, later_samples = 200;

// Where a client that has reached a node at `source` finds `member`.
std::optional<RedisUrl> reachable_url(const RedisUrl& source, const NodeView& member) {
  Result<RedisUrl> url = parse_redis_url(member.resp);
  // A socket does not tell whether the node's network is ours, or whether its ports have TLS.
  if (member.resp.empty() || !url || url->is_unix() || source.is_unix()) return std::nullopt;
  if (is_wildcard_host(url->host)) {
    const Result<RedisUrl> peer = parse_redis_url(member.peer);
    url->host =
        !member.peer.empty() && peer && !is_wildcard_host(peer->host) ? peer->host : source.host;
  }
  // Another machine's loopback address would lead to a stranger on this one.
  if (is_loopback_host(url->host) && !is_loopback_host(source.host)) return std::nullopt;
  return source.at(*url);
}

}  // namespace

void Router::Latency::record(Duration took) {
  samples.record(took.ns);
  if (samples.count() < (usual ? later_samples : first_samples)) return;
  usual = nanoseconds(samples.quantile(0.95));
  samples = {};
}

Router::Router(const RouterOptions& options, Instant now)
    : options_(options),
      random_(options.seed),
      pool_({.policy = balance::Policy::least_connections}),
      budget_(retry_budget),
      learnt_at_(now),
      called_at_(now) {
  for (const RedisUrl& url : options.urls) routes_.at(add(url, now)).given = true;
}

RouteId Router::add(RedisUrl url, Instant now) {
  last_id_ = last_id_.next();
  routes_.emplace(last_id_, Route{std::move(url), {node_breaker, now}});
  pool_.add(last_id_);
  return last_id_;
}

void Router::sweep() {
  std::erase_if(routes_, [this](const auto& one) {
    return one.second.retired && !one.second.probing && pool_.remove(one.first);
  });
}

std::vector<RouteId> Router::routes() const {
  std::vector<RouteId> ids;
  for (const auto& [id, route] : routes_) {
    if (!route.retired) ids.push_back(id);
  }
  return ids;
}

bool Router::is_trusted(RouteId route) const {
  return routes_.at(route).given || routes_.at(route).has_served;
}

bool Router::is_wanted(RouteId route) const {
  const auto found = routes_.find(route);
  return found != routes_.end() && !found->second.retired && !found->second.draining;
}

// Lower is better.
int Router::rank(const Route& route, CallKind kind) {
  if (kind == CallKind::ask) return route.suspect ? 1 : 0;
  const int health = route.suspect ? 3 : route.draining ? 2 : route.reported_down ? 1 : 0;
  return health * 3 + (route.own_zone ? 0 : route.read_replica ? 2 : 1);
}

RouteId Router::pick(const std::vector<RouteId>& best, CallKind kind, uint64_t leader,
                     Instant now) {
  if (kind == CallKind::ask) return best.front();
  if (kind != CallKind::read && leader != 0) {
    for (const RouteId id : best) {
      if (routes_.at(id).member == leader) return id;
    }
  }
  for (const auto& [id, route] : routes_)
    pool_.set_healthy(id, std::ranges::count(best, id) > 0, now);
  return pool_.choose(now);
}

std::optional<Ticket> Router::choose(CallKind kind, const std::set<RouteId>& avoid, Instant now,
                                     std::optional<uint16_t> slot) {
  called_at_ = now;
  std::vector<RouteId> best;
  int best_rank = INT32_MAX;
  for (const auto& [id, route] : routes_) {
    if (route.retired || avoid.contains(id) || route.breaker.when(now) > now) continue;
    const int its_rank = rank(route, kind);
    if (its_rank < best_rank) best.clear();
    best_rank = std::min(best_rank, its_rank);
    if (its_rank == best_rank) best.push_back(id);
  }
  if (best.empty()) return std::nullopt;
  const uint64_t of_slot = slot ? slot_leaders_.leader_of(*slot) : 0;
  Ticket ticket{pick(best, kind, of_slot != 0 ? of_slot : leader_, now), kind, now, std::nullopt};
  Route& route = routes_.at(ticket.route);
  pool_.sent(ticket.route);
  // As the one trial of a half-open breaker, a call that blocks would hold up all others.
  if (kind == CallKind::block) {
    ++route.blocked_calls;
  } else {
    ticket.permit = route.breaker.admit(now);
  }
  return ticket;
}

void Router::finish(const Ticket& ticket, std::optional<guard::Outcome> outcome, Instant now) {
  Route& route = routes_.at(ticket.route);
  pool_.finished(ticket.route);
  if (ticket.kind == CallKind::block) --route.blocked_calls;
  route.unanswered |= !outcome;
  if (outcome) {
    if (ticket.permit) route.breaker.record(*ticket.permit, *outcome, now);
    const bool answered = guard::is_answer(*outcome);
    if (!answered && !route.suspect) route.probe_at = now;
    route.suspect = !answered;
    route.has_served |= answered;
    if (answered && ticket.kind == CallKind::read) reads_.record(now - ticket.began);
    if (answered && ticket.kind == CallKind::write) writes_.record(now - ticket.began);
  }
  if (route.retired) sweep();
}

Duration Router::patience(CallKind kind) const {
  const bool early = kind == CallKind::read && options_.hedge_reads;
  const std::optional<Duration>& usual = (kind == CallKind::read ? reads_ : writes_).usual;
  if (!usual) return options_.silence;
  const Duration least = early ? std::min(read_patience_min, options_.silence) : options_.silence;
  return std::clamp(*usual * 2, least, std::max(patience_max, options_.silence));
}

Duration Router::backoff(int failures) { return call_backoff.wait(failures, {}, random_); }

Duration Router::charge_retry() {
  return budget_.retry() ? Duration{} : budget_backoff.wait(1, {}, random_);
}

bool Router::learn(RouteId id, const NodeView& view, Instant now) {
  Route& source = routes_.at(id);
  if (view.cluster != cluster_ && !cluster_.empty()) {
    const bool is_alone = std::ranges::all_of(routes_, [&](const auto& one) {
      return one.first == id || one.second.suspect || one.second.retired;
    });
    if (options_.one_cluster || !source.given || !is_alone) return false;
  }
  if (view.cluster.empty()) return true;
  cluster_ = view.cluster;
  source.member = view.id;
  learnt_at_ = now;
  // A node without a leader may have been cut off or removed long ago.
  const bool is_current = view.leader.has_value();
  if (is_current) leader_ = *view.leader;
  slot_leaders_ = SlotLeaders(view.shards);
  const RedisUrl source_url = source.url;
  for (const NodeView& member : view.members) learn_member(source_url, member, is_current, now);
  for (auto& [other_id, other] : routes_) {
    const uint64_t member = other.member;
    if (!is_current || member == 0 || std::ranges::count(view.members, member, &NodeView::id) > 0)
      continue;
    other.reported_down = true;
    other.retired = !other.given;
  }
  sweep();
  return true;
}

void Router::learn_member(const RedisUrl& source, const NodeView& member, bool is_current,
                          Instant now) {
  const std::optional<RedisUrl> url = reachable_url(source, member);
  const auto is_there = [&](const Route& route) {
    return url && route.url.host == url->host && route.url.port == url->port;
  };
  bool is_listed = false, is_given = false;
  for (auto& [id, route] : routes_) {
    if (route.retired) continue;
    if (is_there(route) && (is_current || route.member == 0)) route.member = member.id;
    is_listed |= is_there(route);
    is_given |= route.given && !route.suspect && route.member == member.id;
  }
  if (url && !is_listed && !is_given && !member.witness && options_.discover &&
      routes_.size() < options_.urls.size() + learnt_max)
    routes_.at(add(*url, now)).member = member.id;
  for (auto& [id, route] : routes_) {
    if (route.member != member.id || !is_current) continue;
    // A node that has not heard from a peer knows neither its address nor its zone.
    if (!member.resp.empty()) route.own_zone = !member.zone.empty() && member.zone == options_.zone;
    route.read_replica = !member.counts && !member.standby;
    route.draining = member.draining || member.witness;
    route.reported_down = !member.connected;
    route.retired |= !route.given && (is_given || (url && !is_there(route)));
  }
}

std::vector<RouteId> Router::begin_probes(Instant now) {
  const bool is_idle = now - called_at_ > idle_refresh_interval;
  const Duration interval = is_idle ? idle_refresh_interval : probe_interval;
  std::vector<RouteId> due;
  RouteId informant;
  const auto merit = [](const Route& route) {
    return std::pair(rank(route, CallKind::read), !route.has_served);
  };
  for (const auto& [id, route] : routes_) {
    if (route.retired || route.probing || now < route.probe_at) continue;
    if (route.suspect || route.unanswered || route.blocked_calls > 0) due.push_back(id);
    if (!route.suspect && (!informant || merit(route) < merit(routes_.at(informant))))
      informant = id;
  }
  if (informant && now - learnt_at_ >= interval && std::ranges::count(due, informant) == 0) {
    due.push_back(informant);
    learnt_at_ = now;
  }
  for (const RouteId id : due) routes_.at(id).probing = true;
  return due;
}

void Router::probed(RouteId id, Health health, Instant now) {
  Route& route = routes_.at(id);
  route.probing = route.unanswered = false;
  route.suspect = health != Health::ready;
  route.failed_probes = route.suspect ? std::min(route.failed_probes + 1, 8u) : 0;
  // A node is not ready for a moment at each election.
  if (health == Health::silent || route.failed_probes > 1) route.lost_at = now;
  route.probe_at = now + probe_interval * std::max<int64_t>(1, route.failed_probes / 2);
  if (route.retired) sweep();
}

bool Router::should_leave(RouteId route, Instant since) const {
  return routes_.at(route).lost_at > since && std::ranges::any_of(routes_, [&](const auto& one) {
           return one.first != route && !one.second.suspect && !one.second.retired;
         });
}

}  // namespace coterie::client
