// See view_leases.h.
#include "coterie/server/state/data/view_leases.h"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

std::vector<ViewLease> copy_of_leases(const StateData& state) {
  return state.views != nullptr ? state.views->all : std::vector<ViewLease>();
}

void replace_leases(StateData& state, std::vector<ViewLease> all) {
  state.views = nullptr;
  if (all.empty()) return;
  const int64_t next_ms = std::ranges::min_element(all, {}, &ViewLease::deadline_ms)->deadline_ms;
  state.views = std::make_shared<const ViewLeases>(ViewLeases{std::move(all), next_ms});
}

void write_leases(const ViewLeases& leases, snapshot::FrameWriter& out) {
  for (const ViewLease& lease : leases.all) {
    out.put_bytes(lease.id);
    out.put(lease.user);
    out.put(lease.db);
    out.put(lease.revision.value);
    out.put(lease.time_ms);
    out.put(lease.ttl_ms);
    out.put(lease.deadline_ms);
    out.put_bytes(lease.position);
    out.put(static_cast<uint8_t>(lease.prefixes.size()));
    for (const std::string& prefix : lease.prefixes) out.put_bytes(prefix);
  }
}

ViewLease read_lease(snapshot::FrameReader& in) {
  ViewLease lease;
  lease.id = in.get_bytes();
  lease.user = in.get<uint32_t>();
  lease.db = in.get<uint8_t>();
  lease.revision = Revision(in.get<uint64_t>());
  lease.time_ms = in.get<int64_t>();
  lease.ttl_ms = in.get<int64_t>();
  lease.deadline_ms = in.get<int64_t>();
  lease.position = in.get_bytes();
  lease.prefixes.resize(in.get<uint8_t>());
  for (std::string& prefix : lease.prefixes) prefix = in.get_bytes();
  return lease;
}

}  // namespace

bool ViewLease::covers(std::string_view key) const {
  return prefixes.empty() || std::ranges::any_of(prefixes, [key](const std::string& prefix) {
           return key.starts_with(prefix);
         });
}

uint64_t ViewLease::prefix_bytes() const {
  uint64_t bytes = 0;
  for (const std::string& prefix : prefixes) bytes += prefix.size() + 32;
  return bytes;
}

std::string new_view_id(Index index, uint64_t chance) {
  return fmt::format("{}-{:016x}", index.value, chance);
}

bool is_view_ahead(const StateData& state, std::string_view id) {
  const int64_t index = parse_integer(id.substr(0, id.find('-'))).value_or(0);
  return static_cast<uint64_t>(index) > state.applied.value;
}

const ViewLease* find_view(const StateData& state, std::string_view id) {
  if (state.views == nullptr) return nullptr;
  const auto found = std::ranges::find(state.views->all, id, &ViewLease::id);
  return found == state.views->all.end() ? nullptr : &*found;
}

bool has_room_for_view(const StateData& state, const ViewLease& lease) {
  if (state.views == nullptr) return true;
  uint64_t bytes = lease.prefix_bytes(), own_bytes = bytes, own_views = 0;
  for (const ViewLease& other : state.views->all) {
    bytes += other.prefix_bytes();
    if (other.user != lease.user) continue;
    own_bytes += other.prefix_bytes();
    ++own_views;
  }
  return state.views->all.size() < ViewLeases::views_max && own_views < ViewLeases::views_max / 4 &&
         bytes <= ViewLeases::prefix_bytes_max && own_bytes <= ViewLeases::prefix_bytes_max / 4;
}

void store_view(StateData& state, ViewLease lease) {
  std::vector<ViewLease> all = copy_of_leases(state);
  const auto found = std::ranges::find(all, lease.id, &ViewLease::id);
  (found != all.end() ? *found : all.emplace_back()) = std::move(lease);
  replace_leases(state, std::move(all));
}

void remove_view(StateData& state, std::string_view id) {
  std::vector<ViewLease> all = copy_of_leases(state);
  std::erase_if(all, [id](const ViewLease& lease) { return lease.id == id; });
  replace_leases(state, std::move(all));
}

void remove_expired_views(StateData& state) {
  if (state.views == nullptr || state.views->next_deadline_ms > state.now_ms) return;
  std::vector<ViewLease> all = copy_of_leases(state);
  std::erase_if(all, [&](const ViewLease& lease) { return lease.deadline_ms <= state.now_ms; });
  replace_leases(state, std::move(all));
}

void add_views_to(Digest& digest, const StateData& state) {
  if (state.views == nullptr) return;
  PayloadBuilder bytes;
  snapshot::FrameWriter out(bytes);
  write_leases(*state.views, out);
  digest.add(bytes.view());
}

void write_views(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.views == nullptr) return;
  frame.begin(snapshot::FrameKind::views);
  write_leases(*state.views, frame);
  frame.end();
}

// A lease may be overdue: a transaction can bring a later time from another group, and only the next
// entry ends the lease.
bool read_views(StateData& state, snapshot::FrameReader& in) {
  if (state.views != nullptr) return false;
  std::vector<ViewLease> all;
  std::set<std::string> ids;
  do {
    const ViewLease& lease = all.emplace_back(read_lease(in));
    if (!in.ok() || all.size() > ViewLeases::views_max || !ids.insert(lease.id).second ||
        lease.db >= databases || lease.ttl_ms < ViewLease::ttl_ms_least ||
        lease.ttl_ms > ViewLease::ttl_ms_max || lease.deadline_ms <= 0)
      return false;
  } while (!in.at_end());
  replace_leases(state, std::move(all));
  return true;
}

}  // namespace coterie::state
