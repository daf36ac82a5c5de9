// See restart.h.
#include "coterie/data/pipe/restart.h"

#include <vector>

#include <fmt/format.h>

namespace coterie::pipe {

std::string route_of(const Origin& origin, const std::string& destination) {
  return fmt::format("{}{}{}{}", origin.is_snapshot ? "a snapshot of " : "", origin.description,
                     destination.empty() ? "" : " to ", destination);
}

Result<std::string> effects_of_restart(Sink& sink, const Checkpoint& stored, const Origin& origin) {
  COTERIE_TRY(owned, sink.count_owned());
  std::vector<std::string> losses;
  if (owned > 0) {
    losses.push_back(
        fmt::format("whatever the mirror holds ({} key{}) that is not copied again from {}", owned,
                    owned == 1 ? "" : "s", origin.description));
  }
  if (stored.rejected > 0)
    losses.push_back(
        fmt::format("{} rejected record{}", stored.rejected, stored.rejected == 1 ? "" : "s"));
  if (stored.origin.owns_feed && stored.origin.feed != origin.feed)
    losses.push_back("the feed of " + stored.origin.description);
  if (losses.empty()) losses.emplace_back("nothing");
  const bool repeats = stored.records > 0 && !sink.is_mirror();
  return fmt::format("--restart removes {}{}", fmt::join(losses, ", and "),
                     repeats ? "; the log keeps what it has, and gets everything again" : "");
}

Result<void> check_same_pipe(Sink& sink, const Checkpoint& stored, const Origin& origin,
                             const std::string& destination) {
  const std::string old_route = route_of(stored.origin, stored.destination);
  if (stored.commits == 0 ||
      old_route == route_of(origin, stored.destination.empty() ? "" : destination))
    return {};
  // A pipe that has read nothing can be corrected, unless a backfill would then remove something.
  if (stored.position.empty()) {
    COTERIE_TRY(owned, sink.count_owned());
    if (owned == 0) return {};
  }
  COTERIE_TRY(effects, effects_of_restart(sink, stored, origin));
  return fail(Fault::refused, fmt::format("this pipe copies {}, and cannot continue with {}. To "
                                          "add a second pipe, {}. Replacing the first with {}",
                                          old_route, route_of(origin, destination),
                                          sink.advice_for_second_pipe(), effects));
}

}  // namespace coterie::pipe
