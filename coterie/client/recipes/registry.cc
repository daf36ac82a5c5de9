// Reading and watching a service's list. See registry.h.
#include "coterie/client/recipes/registry.h"

#include <algorithm>
#include <array>

#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

namespace {

constexpr std::array<std::string_view, 4> instance_states = {"starting", "up", "failing",
                                                             "stopping"};
constexpr Duration watcher_retry_pause = milliseconds(250);

struct ServiceListing {
  std::string version;
  std::vector<InstanceReport> reports;
};

std::unexpected<Error> malformed_listing() {
  return fail(Fault::corrupt, "the reply of the registry's function is malformed");
}

Result<ServiceListing> read_listing(const Object& object, const client::Limit& limit) {
  COTERIE_TRY(reply, with_elements(2, object.look("inspect", {}, limit)));
  const Instant now = client::now();
  ServiceListing listing{reply.elements[0].text, {}};
  for (const resp::Value& row : reply.elements[1].elements) {
    const std::vector<resp::Value>& fields = row.elements;
    if (fields.size() < 8 || fields[2].integer < 1 || fields[2].integer > 256)
      return malformed_listing();
    const auto* state = std::find(instance_states.begin(), instance_states.end(), fields[1].text);
    if (state == instance_states.end()) return malformed_listing();
    InstanceReport& report = listing.reports.emplace_back();
    report.instance = {fields[0].text, static_cast<uint32_t>(fields[2].integer), fields[3].text};
    const std::vector<resp::Value>& pairs = fields[4].elements;
    for (size_t i = 0; i + 1 < pairs.size(); i += 2)
      report.instance.metadata[pairs[i].text] = pairs[i + 1].text;
    report.state = static_cast<InstanceState>(state - instance_states.begin());
    report.in_state = milliseconds(fields[5].integer);
    report.lease_left = milliseconds(fields[6].integer);
    report.owner = fields[7].text;
    if (report.state == InstanceState::up) report.instance.up_since = now - report.in_state;
  }
  std::sort(listing.reports.begin(), listing.reports.end(),
            [](const auto& a, const auto& b) { return a.instance.address < b.instance.address; });
  return listing;
}

}  // namespace

std::string_view state_name(InstanceState state) {
  return instance_states[static_cast<size_t>(state)];
}

Service::Service(client::Client client, std::string_view name)
    : object_(std::move(client), functions::library("registry"),
              functions::object_key("service", name)) {}

Result<std::vector<InstanceReport>> Service::inspect(const client::Limit& limit) const {
  // A read sees the time of the newest write, which may be long ago.
  COTERIE_CHECK(object_.call("watch", {}, limit));
  COTERIE_TRY(listing, read_listing(object_, limit));
  return std::move(listing.reports);
}

Result<std::vector<Instance>> Service::instances(const client::Limit& limit) const {
  ServiceWatcher watcher = watch();
  COTERIE_CHECK(watcher.follow(limit));
  return std::move(watcher.instances_);
}

Result<bool> ServiceWatcher::next(const client::Limit& limit) {
  if (const Instant now = client::now(); now < retry_at_) waiting::pause(limit, retry_at_ - now);
  Result<bool> changed = follow(limit);
  if (changed) return changed;
  if (!version_.empty() && waiting::is_reached(limit)) return false;
  retry_at_ = client::now() + watcher_retry_pause;
  return changed;
}

Result<bool> ServiceWatcher::follow(const client::Limit& limit) {
  while (true) {
    Result<resp::Value> reply = with_elements(2, object_.call("watch", {}, limit));
    // It does not matter to the caller whether that call was executed.
    if (!reply && reply.error().fault == Fault::outcome_unknown)
      return fail(Fault::timed_out, "the cluster does not answer");
    COTERIE_CHECK(reply);
    const Instant due = client::now() + milliseconds(reply->elements[1].integer);
    if (reply->elements[0].text != version_) {
      COTERIE_TRY(changed, read_list(limit));
      if (changed) return true;
      // The list may be newer than the time to wait.
      if (reply->elements[0].text != version_) continue;
    }
    COTERIE_CHECK(waiting::next_entry(object_.client(), object_.key() + ":changes", version_,
                                      due - client::now(), limit));
    if (waiting::is_reached(limit)) return false;
  }
}

Result<bool> ServiceWatcher::read_list(const client::Limit& limit) {
  COTERIE_TRY(listing, read_listing(object_, limit));
  std::vector<Instance> offered;
  bool left_out = false;
  for (InstanceReport& report : listing.reports) {
    if (report.state != InstanceState::up) continue;
    if (report.lease_left.ns > 0 ||
        std::find(instances_.begin(), instances_.end(), report.instance) != instances_.end())
      offered.push_back(std::move(report.instance));
    else
      left_out = true;
  }
  const bool changed = version_.empty() || offered != instances_ || left_out != in_doubt_;
  version_ = std::move(listing.version);
  instances_ = std::move(offered);
  in_doubt_ = left_out;
  return changed;
}

}  // namespace coterie::recipes
