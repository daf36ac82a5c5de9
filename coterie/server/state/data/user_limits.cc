// See user_limits.h.
#include "coterie/server/state/data/user_limits.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// In a snapshot, beside the number of connections.
constexpr int64_t order_per_group_bit = int64_t{1} << 62;

std::unexpected<Error> wrong_limits_syntax(uint16_t level) {
  return fail(
      Fault::invalid,
      fmt::format(
          "ERR syntax error: the command is COTERIE SETLIMITS user [CONNECTIONS count] [RATE "
          "requests] [FROM networks]{}",
          predates(level, Old::reads_without_locks) ? "" : " [ORDER STRICT|GROUP]"));
}

bool is_limited_name(std::string_view user) {
  return !user.empty() && user.size() <= UserLimits::name_bytes_max;
}

void store_user_limit(StateData& state, std::string_view user, UserLimit limit) {
  UserLimits changed = state.user_limits != nullptr ? *state.user_limits : UserLimits();
  if (limit == UserLimit()) {
    changed.by_name.erase(std::string(user));
  } else {
    changed.by_name[std::string(user)] = std::move(limit);
  }
  state.user_limits =
      changed.by_name.empty() ? nullptr : std::make_shared<const UserLimits>(std::move(changed));
}

}  // namespace

const UserLimit* UserLimits::find(std::string_view user) const {
  const auto found = by_name.find(user);
  return found == by_name.end() ? nullptr : &found->second;
}

Result<UserLimit> changed_limit(UserLimit limit, std::span<const std::string_view> options,
                                uint16_t level) {
  if (options.empty() || options.size() % 2 != 0) return wrong_limits_syntax(level);
  for (size_t i = 0; i < options.size(); i += 2) {
    const std::string_view value = options[i + 1];
    const bool rate = same_word(options[i], "rate");
    if (rate || same_word(options[i], "connections")) {
      const auto number = syntax::integer(0, limit_number_max).parse(value);
      if (!number) {
        return fail(Fault::invalid, fmt::format("ERR {}: {}", rate ? "RATE" : "CONNECTIONS",
                                                number.error().message));
      }
      (rate ? limit.request_rate : limit.connections_max) = *number;
    } else if (same_word(options[i], "order") && !predates(level, Old::reads_without_locks)) {
      limit.order_per_group = same_word(value, "group");
      if (!limit.order_per_group && !same_word(value, "strict")) return wrong_limits_syntax(level);
    } else if (!same_word(options[i], "from")) {
      return wrong_limits_syntax(level);
    } else if (value.size() > UserLimits::list_bytes_max) {
      return fail(Fault::invalid, fmt::format("ERR FROM: the list may have at most {} bytes",
                                              UserLimits::list_bytes_max));
    } else {
      auto list = AllowList::parse(value);
      if (!list) return fail(Fault::invalid, "ERR FROM: " + list.error().message);
      limit.from = *std::move(list);
    }
  }
  return limit;
}

Result<void> set_user_limits(StateData& state, std::span<const std::string_view> words) {
  if (words.empty()) return wrong_limits_syntax(state.feature_level);
  if (!is_limited_name(words[0])) {
    return fail(Fault::invalid, fmt::format("ERR a user with limits has a name of 1 to {} bytes",
                                            UserLimits::name_bytes_max));
  }
  const UserLimits* table = state.user_limits.get();
  const UserLimit* old = table != nullptr ? table->find(words[0]) : nullptr;
  COTERIE_TRY(limit, changed_limit(old != nullptr ? *old : UserLimit(), words.subspan(1),
                                   state.feature_level));
  if (old == nullptr && table != nullptr && table->by_name.size() >= UserLimits::count_max) {
    return fail(Fault::refused,
                fmt::format("ERR at most {} users can have limits: use COTERIE DELLIMITS first",
                            UserLimits::count_max));
  }
  store_user_limit(state, words[0], std::move(limit));
  return {};
}

bool delete_user_limits(StateData& state, std::string_view user) {
  if (state.user_limits == nullptr || state.user_limits->find(user) == nullptr) return false;
  store_user_limit(state, user, {});
  return true;
}

void write_user_limits(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.user_limits == nullptr) return;
  frame.begin(snapshot::FrameKind::user_limits);
  for (const auto& [user, limit] : state.user_limits->by_name) {
    frame.put_bytes(user);
    frame.put(limit.connections_max | (limit.order_per_group ? order_per_group_bit : 0));
    frame.put(limit.request_rate);
    frame.put_bytes(limit.from.text());
  }
  frame.end();
}

bool read_user_limits(StateData& state, snapshot::FrameReader& in) {
  const auto in_range = [](int64_t number) { return number >= 0 && number <= limit_number_max; };
  UserLimits table;
  while (in.ok() && !in.at_end()) {
    const std::string_view user = in.get_bytes();
    UserLimit limit;
    limit.connections_max = in.get<int64_t>();
    limit.order_per_group = (limit.connections_max & order_per_group_bit) != 0;
    limit.connections_max &= ~order_per_group_bit;
    limit.request_rate = in.get<int64_t>();
    auto list = AllowList::parse(in.get_bytes());
    if (!list) return false;
    limit.from = *std::move(list);
    if (!is_limited_name(user) || !in_range(limit.connections_max) ||
        !in_range(limit.request_rate) || limit == UserLimit() ||
        table.by_name.size() == UserLimits::count_max ||
        !table.by_name.emplace(user, std::move(limit)).second)
      return false;
  }
  if (state.user_limits != nullptr || table.by_name.empty()) return false;
  state.user_limits = std::make_shared<const UserLimits>(std::move(table));
  return true;
}

void add_user_limits_to(Digest& digest, const StateData& state) {
  if (state.user_limits == nullptr) return;
  PayloadBuilder bytes;
  snapshot::FrameWriter frame(bytes);
  write_user_limits(state, frame);
  digest.add(bytes.view());
}

}  // namespace coterie::state
