// See resolver.h.
#include "coterie/course/algorithms/naming/resolver.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::naming {

namespace {

bool has(const std::vector<Instance>& instances, InstanceId id) {
  return std::any_of(instances.begin(), instances.end(),
                     [&](const Instance& one) { return one.id == id; });
}

}  // namespace

std::vector<Instance> Resolver::Cached::usable(Instant now) const {
  std::vector<Instance> others = instances;
  std::erase_if(others, [&](const Instance& one) {
    const auto found = avoided_until.find(one.id);
    return found != avoided_until.end() && now < found->second;
  });
  if (others.empty()) return instances;  // when all seem dead, the fault may be the client's
  return others;
}

Resolver::Resolver(const ResolverOptions& options)
    : options_(options), next_query_(options.first_query) {
  COTERIE_ASSERT(options.timeout.ns > 0 && options.attempts > 0);
}

void Resolver::step(Input&& input, Now now, Effects& out) {
  std::visit([&](const auto& what) { on(what, now.monotonic, out); }, input);
}

Instant Resolver::next_deadline() const {
  Instant first = Instant::never();
  for (const auto& [name, query] : queries_) first = std::min(first, query.timeout_at);
  return first;
}

void Resolver::on(Tick, Instant now, Effects& out) {
  for (auto& [name, query] : queries_) {
    if (now < query.timeout_at) continue;
    if (query.attempts < options_.attempts) {
      ask(name, query, now, out);
    } else {
      for (const uint64_t request : query.waiting)
        out.resolved.push_back(without_answer(name, request, now));
    }
  }
  std::erase_if(queries_, [&](const auto& entry) { return entry.second.timeout_at <= now; });
}

void Resolver::on(const Received<Message>& input, Instant now, Effects& out) {
  const Message& answer = input.message;
  if (input.from != options_.registry || answer.kind != Message::Kind::answer) return;
  const auto query = queries_.find(answer.name);
  if (query == queries_.end() || query->second.number != answer.query) {
    COTERIE_COVERAGE_MARK("naming: an answer to an earlier query");
    return;
  }
  Cached& cached = cache_[answer.name];
  cached.instances = answer.instances;
  cached.expires = query->second.began + answer.time_to_live;
  std::erase_if(cached.avoided_until,
                [&](const auto& entry) { return !has(answer.instances, entry.first); });
  for (const uint64_t request : query->second.waiting)
    out.resolved.push_back({request, Resolved::Status::fresh, cached.usable(now)});
  queries_.erase(query);
  if (cache_.size() <= options_.names_max) return;
  cache_.erase(std::min_element(cache_.begin(), cache_.end(), [](const auto& a, const auto& b) {
    return a.second.expires < b.second.expires;
  }));
}

void Resolver::on(const Resolve& input, Instant now, Effects& out) {
  const auto cached = cache_.find(input.name);
  if (cached != cache_.end() && now < cached->second.expires) {
    out.resolved.push_back({input.request, Resolved::Status::fresh, cached->second.usable(now)});
    return;
  }
  const auto open = queries_.find(input.name);
  if (open == queries_.end() && queries_.size() < options_.names_max) {
    Query& query = queries_[input.name] = {next_query_++, now, now, 0, {input.request}};
    ask(input.name, query, now, out);
  } else if (open != queries_.end() && open->second.waiting.size() < options_.waiting_max) {
    open->second.waiting.push_back(input.request);
  } else {
    out.resolved.push_back(without_answer(input.name, input.request, now));
  }
}

void Resolver::on(const Unreachable& input, Instant now, Effects&) {
  const auto cached = cache_.find(input.name);
  if (cached == cache_.end() || !has(cached->second.instances, input.instance)) return;
  cached->second.avoided_until[input.instance] = now + options_.avoid_for;
  cached->second.expires = std::min(cached->second.expires, now);
}

void Resolver::ask(const std::string& name, Query& query, Instant now, Effects& out) const {
  query.attempts += 1;
  query.timeout_at = now + options_.timeout;
  out.messages.push_back({options_.registry, {Message::Kind::query, name, {}, query.number}});
}

Resolved Resolver::without_answer(const std::string& name, uint64_t request, Instant now) const {
  const auto cached = cache_.find(name);
  if (cached == cache_.end() || now >= cached->second.expires + options_.stale_max)
    return {request, Resolved::Status::unknown};
  return {request, Resolved::Status::stale, cached->second.usable(now)};
}

}  // namespace coterie::naming
