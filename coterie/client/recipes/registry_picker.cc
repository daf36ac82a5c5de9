// See registry_picker.h.
#include "coterie/client/recipes/registry_picker.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "coterie/client/balance/pool.h"

namespace coterie::recipes {

namespace {

// FNV-1a, which takes three lines in any language. Part of the protocol: see docs/formats/recipes.md.
uint64_t picker_hash(std::string_view bytes) {
  uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : bytes) hash = (hash ^ static_cast<uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

balance::Policy pool_policy(PickPolicy policy) {
  switch (policy) {
    case PickPolicy::round_robin:  // with equal weights, since plain turns know no slow start
    case PickPolicy::weighted:
      return balance::Policy::weighted_round_robin;
    case PickPolicy::random:
      return balance::Policy::weighted_random;
    case PickPolicy::fewest_calls:
      return balance::Policy::least_connections;
    case PickPolicy::two_choices:
      return balance::Policy::random_two;
    case PickPolicy::consistent_hash:
      return balance::Policy::rendezvous_hash;
  }
  return balance::Policy::weighted_round_robin;
}

}  // namespace

struct Picker::State {
  explicit State(const PickOptions& options)
      : policy(options.policy),
        zone(policy == PickPolicy::consistent_hash ? "" : options.zone.value_or("")),
        pool({.policy = pool_policy(policy),
              .seed = client::random_bits(),
              .slow_start = std::clamp(options.slow_start, Duration{}, seconds(86'400))}) {}

  const PickPolicy policy;
  const std::string zone;
  std::mutex mutex;
  balance::Pool pool;
  // Those in the pool, by the hash of their address. Null: it has gone, but has outstanding calls.
  std::map<NodeId, std::shared_ptr<const Instance>> members;
};

Picker::Picker(const PickOptions& options) : state_(std::make_shared<State>(options)) {}

void Picker::update(std::span<const Instance> instances) {
  State& state = *state_;
  const auto is_local = [&](const Instance& instance) { return instance.zone == state.zone; };
  const bool only_local =
      !state.zone.empty() && std::any_of(instances.begin(), instances.end(), is_local);
  std::map<NodeId, const Instance*> wanted;
  for (const Instance& instance : instances)
    if (!only_local || is_local(instance))
      wanted.emplace(NodeId(std::max<uint64_t>(picker_hash(instance.address), 1)), &instance);

  const std::lock_guard lock(state.mutex);
  const Instant now = client::now();
  for (auto member = state.members.begin(); member != state.members.end();) {
    const bool has_gone = !wanted.contains(member->first);
    if (has_gone) {
      member->second = nullptr;
      state.pool.set_healthy(member->first, false, now);
    }
    const bool removed = has_gone && state.pool.remove(member->first);
    member = removed ? state.members.erase(member) : std::next(member);
  }
  for (const auto& [id, instance] : wanted) {
    const auto [member, is_new] = state.members.try_emplace(id);
    if (member->second && *member->second == *instance) continue;
    member->second = std::make_shared<const Instance>(*instance);
    if (is_new) state.pool.add(id);
    if (state.policy != PickPolicy::round_robin)
      state.pool.set_weight(id, std::clamp(instance->weight, 1u, balance::Pool::weight_max));
    // Its slow start began when it came up, however late this picker hears of it.
    state.pool.set_healthy(id, false, now);
    state.pool.set_healthy(id, true, std::min(instance->up_since, now));
  }
}

Result<Picked> Picker::pick(std::string_view key) const {
  const uint64_t key_hash = picker_hash(key);
  const std::lock_guard lock(state_->mutex);
  const NodeId id = state_->pool.choose(client::now(), key_hash);
  if (!id) return fail(Fault::not_found, "the service has no instance that is up");
  state_->pool.sent(id);
  Picked picked;
  picked.state_ = state_;
  picked.instance_ = state_->members[id];
  picked.id_ = id.value;
  return picked;
}

Picked& Picked::operator=(Picked&& other) noexcept {
  Picked replaced(std::move(other));
  std::swap(state_, replaced.state_);
  std::swap(instance_, replaced.instance_);
  std::swap(id_, replaced.id_);
  return *this;
}

Picked::~Picked() {
  if (!state_) return;
  const NodeId id(id_);
  const std::lock_guard lock(state_->mutex);
  state_->pool.finished(id);
  if (!state_->members[id] && state_->pool.remove(id)) state_->members.erase(id);
}

struct Balancer::State {
  explicit State(const PickOptions& options) : picker(options) {}

  void follow(ServiceWatcher watcher, const std::stop_token& stop) {
    bool has_list = false;
    while (!stop.stop_requested()) {
      const Result<bool> changed = watcher.next({.stop = stop});
      const std::lock_guard lock(mutex);
      if (changed) {
        picker.update(watcher.instances());
        has_list = true;
        unread.reset();
        updated.notify_all();
      } else if (!has_list) {
        unread = changed.error();
      }
    }
  }

  Picker picker;
  std::mutex mutex;
  std::condition_variable_any updated;
  // Why there is no list yet.
  std::optional<Error> unread = Error{Fault::timed_out, "the cluster has not answered yet"};
  std::jthread thread;
};

Balancer::Balancer(const Service& service, PickOptions options) {
  if (!options.zone) options.zone = service.client().zone();
  state_ = std::make_unique<State>(options);
  state_->thread = std::jthread([state = state_.get(), watcher = service.watch()](
                                    const std::stop_token& stop) { state->follow(watcher, stop); });
}

Balancer::Balancer(Balancer&& other) noexcept = default;
Balancer& Balancer::operator=(Balancer&& other) noexcept = default;
Balancer::~Balancer() = default;

Result<Picked> Balancer::pick(std::string_view key, const client::Limit& limit) const {
  Result<Picked> picked = state_->picker.pick(key);
  if (picked) return picked;
  const Duration patience = limit.deadline ? *limit.deadline - client::now() : seconds(5);
  std::unique_lock lock(state_->mutex);
  const auto try_again = [&] { return (picked = state_->picker.pick(key)).has_value(); };
  if (limit.deadline == Instant::never())
    state_->updated.wait(lock, limit.stop, try_again);
  else
    state_->updated.wait_for(lock, limit.stop, std::chrono::nanoseconds(patience.ns), try_again);
  if (!picked && state_->unread) return std::unexpected(*state_->unread);
  return picked;
}

}  // namespace coterie::recipes
