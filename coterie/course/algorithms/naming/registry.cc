// See registry.h.
#include "coterie/course/algorithms/naming/registry.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::naming {

using Kind = NamingMessage::Kind;

Registry::Registry(const RegistryOptions& options, Now now)
    : options_(options),
      silent_until_(now.monotonic + (options.restarted ? options.lease : Duration{})) {
  COTERIE_ASSERT(options.lease.ns > 0);
}

void Registry::step(Input&& input, Now now, Effects& out) {
  if (first_expiry_ <= now.monotonic) expire(now.monotonic);
  const auto* received = std::get_if<Received<Message>>(&input);
  if (received == nullptr) return;
  const Message& message = received->message;
  if (message.kind == Kind::announce || message.kind == Kind::withdraw) {
    record(received->from, message, now.monotonic, out);
  } else if (message.kind == Kind::query && now.monotonic >= silent_until_) {
    out.messages.push_back({received->from,
                            {.kind = Kind::answer,
                             .name = message.name,
                             .query = message.query,
                             .instances = listed(message.name),
                             .time_to_live = options_.time_to_live}});
  }
}

std::vector<Instance> Registry::listed(const std::string& name) const {
  std::vector<Instance> instances;
  for (auto it = leases_.lower_bound({name, InstanceId()});
       it != leases_.end() && it->first.first == name; ++it) {
    if (!it->second.withdrawn) instances.push_back({it->first.second, it->second.address});
  }
  return instances;
}

void Registry::expire(Instant now) {
  std::erase_if(leases_, [&](const auto& entry) { return entry.second.until <= now; });
  first_expiry_ = Instant::never();
  for (const auto& [key, lease] : leases_) first_expiry_ = std::min(first_expiry_, lease.until);
}

void Registry::record(NodeId from, const Message& message, Instant now, Effects& out) {
  const std::pair key(message.name, message.instance);
  if (leases_.size() >= options_.instances_max && !leases_.contains(key)) {
    out.messages.push_back({from, {Kind::full, message.name, message.instance}});
    return;
  }
  Lease& lease = leases_[key];
  if (lease.withdrawn && message.kind == Kind::announce) {
    COTERIE_COVERAGE_MARK("naming: a withdrawal has overtaken an announcement");
    return;
  }
  lease = {from, now + options_.lease, message.kind == Kind::withdraw};
  first_expiry_ = std::min(first_expiry_, lease.until);
}

Registrant::Registrant(RegistrantOptions options, Now now)
    : options_(std::move(options)), send_at_(now.monotonic) {
  COTERIE_ASSERT(options_.interval.ns > 0);
}

void Registrant::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input))
    out.registry_full |= received->message.kind == Kind::full;
  if (std::holds_alternative<Withdraw>(input)) {
    says_ = Kind::withdraw;
    send_at_ = now.monotonic;
  }
  if (now.monotonic < send_at_) return;
  out.messages.push_back({options_.registry, {says_, options_.name, options_.instance}});
  send_at_ = now.monotonic + options_.interval;
}

}  // namespace coterie::naming
