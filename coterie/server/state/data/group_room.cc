// See group_room.h.
#include "coterie/server/state/data/group_room.h"

#include <algorithm>

#include "coterie/base/mutant.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"

namespace coterie::state {

namespace {

template <class ByName>
auto place_of_quota(ByName& all, std::string_view name) {
  return std::partition_point(all.begin(), all.end(),
                              [&](const auto& one) { return name.compare(one.name) > 0; });
}

uint64_t reserved_of_quota(const StateData& state, const Quota& quota) {
  return state.room == nullptr ? 0
                               : static_cast<uint64_t>(state.room->reserved.of_quota(quota.name));
}

}  // namespace

int64_t RoomUse::of_quota(std::string_view name) const {
  const auto found = place_of_quota(quotas, name);
  return found != quotas.end() && found->name == name ? found->bytes : 0;
}

void RoomUse::add_to_quota(std::string_view name, int64_t more) {
  if (more == 0) return;
  auto found = place_of_quota(quotas, name);
  if (found == quotas.end() || found->name != name)
    found = quotas.insert(found, QuotaBytes{std::string(name)});
  found->bytes += more;
  if (found->bytes == 0) quotas.erase(found);
}

void RoomUse::add(const RoomUse& other, int64_t times) {
  bytes += other.bytes * times;
  // From the end, where erasing is cheap: most quotas cancel out in a difference.
  for (auto one = other.quotas.rbegin(); one != other.quotas.rend(); ++one)
    add_to_quota(one->name, one->bytes * times);
}

RoomUse RoomUse::gains() const {
  constexpr int64_t bytes_max = int64_t{1} << 44;  // so that no sum overflows
  RoomUse gained{std::clamp<int64_t>(bytes, 0, bytes_max)};
  for (const QuotaBytes& one : quotas)
    gained.add_to_quota(one.name, std::clamp<int64_t>(one.bytes, 0, bytes_max));
  return gained;
}

RoomUse room_use(const StateData& state) {
  RoomUse use{static_cast<int64_t>(counted_bytes(state))};
  if (state.quotas == nullptr) return use;
  for (const Quota& quota : state.quotas->all)
    use.add_to_quota(quota.name, static_cast<int64_t>(used_bytes(state, quota)));
  return use;
}

RoomUse growth_since(const RoomUse& before, const StateData& state) {
  RoomUse growth = room_use(state);
  growth.add(before, -1);
  return growth;
}

uint64_t own_bytes(const StateData& state) {
  return counted_bytes(state) +
         (state.room == nullptr ? 0 : static_cast<uint64_t>(state.room->reserved.bytes));
}

uint64_t own_bytes(const StateData& state, const Quota& quota) {
  return used_bytes(state, quota) + reserved_of_quota(state, quota);
}

RoomShare share_of_quota(const RoomShares& shares, std::string_view name) {
  const auto found = place_of_quota(shares.quotas, name);
  return found != shares.quotas.end() && found->name == name ? found->share : RoomShare();
}

uint64_t bytes_beside(const StateData& state, const Quota& quota) {
  if (state.room == nullptr || COTERIE_MUTANT("shard-quota-for-each-group")) return 0;
  return reserved_of_quota(state, quota) + share_of_quota(state.room->shares, quota.name).elsewhere;
}

GroupRoom& room_for_write(StateData& state) {
  if (state.room.use_count() > 1) state.room = std::make_shared<GroupRoom>(*state.room);
  return *state.room;
}

}  // namespace coterie::state
