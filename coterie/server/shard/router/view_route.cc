// See view_route.h.
#include "coterie/server/shard/router/view_route.h"

#include <fmt/format.h>

#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

bool knows_view(const Groups& groups, const Request& request) {
  const node::Catalog* control = groups.catalog();
  return control != nullptr && state::find_view(control->data(), request.view().arg(0)) != nullptr;
}

ViewRoute route_to_view(const Groups& groups, const Request& request) {
  std::vector<std::string_view> args;
  request.view().args(args);
  ViewRoute route{.args = {args.begin(), args.end()}};
  if (!knows_view(groups, request)) return route;
  const auto* shares = state::shares_of_view(groups.catalog()->data(), args[0]);
  if (shares == nullptr) return route;
  const bool is_scan = request.command->keys.empty();
  const size_t cursor_at = is_scan ? 1 : 2;
  std::string_view cursor = args[cursor_at];
  if (is_scan) route.groups = shares->size();
  if (is_scan && cursor != "0") {
    const size_t slash = cursor.find('/');
    const int64_t position = state::parse_integer(cursor.substr(0, slash)).value_or(-1);
    const bool is_valid = slash != cursor.npos && static_cast<uint64_t>(position) < shares->size();
    route.position = is_valid ? static_cast<size_t>(position) : 0;
    cursor = is_valid ? cursor.substr(slash + 1) : "";  // which the group refuses
  }
  const auto rules = is_scan ? nullptr : state::decode_prefix_rules(shares->front().prefix_rules);
  for (size_t i = 0; !is_scan && i < shares->size(); ++i) {
    if (state::has_slot((*shares)[i].slots, state::slot_under(rules.get(), args[1])))
      route.position = i;
  }
  route.group = (*shares)[route.position].group;
  route.args[cursor_at] = fmt::format("{}{}", state::cursor_of_share, cursor);
  if (groups.map()->find(route.group) == nullptr) {
    route.error = reply_error(
        fmt::format("VIEWLOST group {} had a part of the view, and has been removed", route.group));
  }
  return route;
}

Reply ViewRoute::reply_for(Response reply) const {
  if (groups == 0 || is_error(reply)) return static_cast<const Reply&>(reply);
  // An array of two, the length of the cursor, and the cursor: a line each.
  const std::string_view text = reply.view();
  const size_t first = text.find('\n', text.find('\n') + 1) + 1, end = text.find('\r', first);
  const std::string_view cursor = text.substr(first, end - first);
  const size_t next = position + (cursor == "0" ? 1 : 0);
  ReplyBuilder joined;
  joined.array(2);
  joined.bulk(next == groups ? "0" : fmt::format("{}/{}", next, cursor));
  joined.raw(text.substr(end + 2));
  return joined.take();
}

}  // namespace coterie::shard
