// See scheduler.h.
#include "coterie/course/algorithms/orchestrate/scheduler.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::orchestrate {

namespace {

double fullness(const Resources& used, const Resources& capacity) {
  const auto share = [](int64_t a, int64_t b) {
    return static_cast<double>(a) / static_cast<double>(b);
  };
  return std::max({share(used.cores, capacity.cores), share(used.memory, capacity.memory),
                   share(used.disk, capacity.disk)});
}

}  // namespace

void Scheduler::add_machine(NodeId id, const Resources& capacity) {
  COTERIE_ASSERT(id && !machines_.contains(id));
  COTERIE_ASSERT(capacity.cores > 0 && capacity.memory > 0 && capacity.disk > 0);
  machines_[id].capacity = capacity;
}

void Scheduler::remove_machine(NodeId id) {
  machines_.erase(id);
  for (auto& [service, placed] : services_) std::erase(placed.on, id);
}

ServiceId Scheduler::add_service(const Service& service) {
  const ServiceId id(services_.size() + 1);
  services_[id].service = service;
  return id;
}

void Scheduler::scale(ServiceId id, size_t replicas) {
  COTERIE_ASSERT(services_.contains(id));
  services_[id].service.replicas = replicas;
}

std::vector<Action> Scheduler::reconcile() {
  std::vector<Action> actions;
  for (auto& [id, placed] : services_) {
    for (; placed.on.size() > placed.service.replicas; placed.on.pop_back()) {
      Resources& used = machines_[placed.on.back()].used;
      used = used - placed.service.each;
      actions.push_back({Action::Kind::stop, id, placed.on.back()});
    }
  }
  for (auto& [id, placed] : services_) {
    while (placed.on.size() < placed.service.replicas) {
      const NodeId machine = best_machine(placed);
      if (!machine) {
        COTERIE_COVERAGE_MARK("orchestrate: a process fits nowhere");
        break;
      }
      Resources& used = machines_[machine].used;
      used = used + placed.service.each;
      placed.on.push_back(machine);
      actions.push_back({Action::Kind::start, id, machine});
    }
  }
  return actions;
}

size_t Scheduler::pending() const {
  size_t count = 0;
  for (const auto& [id, placed] : services_)
    count += placed.service.replicas - std::min(placed.service.replicas, placed.on.size());
  return count;
}

NodeId Scheduler::best_machine(const Placed& placed) const {
  NodeId best;
  double best_score = 0;
  for (const auto& [id, machine] : machines_) {
    const Resources then = machine.used + placed.service.each;
    if (!then.within(machine.capacity)) continue;
    if (placed.service.apart && std::count(placed.on.begin(), placed.on.end(), id) != 0) continue;
    const double score = fullness(then, machine.capacity) * (policy_ == Policy::pack ? 1 : -1);
    if (!best || score > best_score) {
      best = id;
      best_score = score;
    }
  }
  return best;
}

}  // namespace coterie::orchestrate
