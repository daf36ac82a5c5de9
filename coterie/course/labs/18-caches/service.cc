// See service.h.
#include "coterie/course/labs/18-caches/service.h"

#include <utility>

#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::caching {

namespace {

using Kind = cache::Message::Kind;

picture::MessageName name_of(const cache::Message& message) {
  if (message.kind == Kind::read) return {"query"};
  if (message.kind == Kind::write) return {"write", "write " + message.value};
  if (message.kind == Kind::invalidate) return {"invalidate"};
  return {"reply", message.value};
}

}  // namespace

Service::Service(Policy policy, Duration round_trip, uint64_t seed)
    : MessageSimulator({.seed = seed}) {
  policy.cache.origin = database;
  policy.cache.seed = mix_seed(seed, 0);
  lab::add_nodes(*this, 3, [policy](NodeId self, Now at) {
    return self == database ? cache::Node{cache::Origin(policy.origin, at, {})}
                            : cache::Node{cache::Cache(policy.cache)};
  });
  set_path(readers_cache, database, {sim::Delay::constant(round_trip / 2)});
  set_path(database, readers_cache, {sim::Delay::constant(round_trip / 2)});
  on_effects([this](NodeId, const cache::Effects& effects) {
    for (const auto& [to, message] : effects.messages)
      queries_ += message.kind == Kind::read ? 1 : 0;
    for (const cache::Answer& answer : effects.answers) {
      if (const auto asked = waiting_.extract(answer.request); asked.mapped())
        asked.mapped()(answer);
    }
    if (recorder_) draw_values();
  });
}

void Service::get(const std::string& key, Heard heard, NodeId cache) {
  waiting_[++requests_] = std::move(heard);
  input(cache, cache::Get{requests_, key});
}

void Service::put(const std::string& key, const std::string& value, Heard heard) {
  waiting_[++requests_] = std::move(heard);
  input(writers_cache, cache::Put{requests_, key, value});
}

void Service::wait() {
  while (!waiting_.empty() && step()) continue;
}

std::string Service::read(const std::string& key) {
  std::string value;
  get(key, [&value](const cache::Answer& answer) { value = answer.value; });
  wait();
  return value;
}

const cache::Origin::Stored& Service::stored() const {
  return std::get<cache::Origin>(machine(database).role).stored();
}

void Service::watch(const std::string& key) {
  watched_key_ = key;
  watched_since_ = now();
  recorder_.emplace(size());
  recorder_->name(readers_cache, "cache");
  recorder_->name(database, "database");
  recorder_->name(writers_cache, "writer");
  picture::record(*this, *recorder_, name_of);
  draw_values();
}

void Service::draw_values() {
  constexpr auto role = picture::Standing::Role::other;
  if (const auto record = stored().records.find(watched_key_); record != stored().records.end())
    recorder_->stands(now(), database, role, record->second.value, record->second.version);
  const cache::Cache::Copy* copy =
      std::get<cache::Cache>(machine(readers_cache).role).copy(watched_key_);
  const Instant cache_time = clock(readers_cache).monotonic;
  if (copy == nullptr || copy->expires <= cache_time) return recorder_->rests(now(), readers_cache);
  recorder_->stands(now(), readers_cache, role, copy->value, copy->version);
  // A copy expires without a step of its cache.
  if (drawn_expiry_ > now()) return;
  drawn_expiry_ = now() + (copy->expires - cache_time);
  at(drawn_expiry_, [this] { draw_values(); });
}

picture::Run Service::finish(std::string title) {
  picture::Run run = lab::finish_since(*recorder_, watched_since_, now());
  run.title = std::move(title);
  return run;
}

}  // namespace coterie::labs::caching
