// See time_warnings.h.
#include "coterie/server/node/replica/time_warnings.h"

#include <fmt/format.h>

#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::node {

namespace {

bool is_warning_due(bool holds, Instant& due_at, Instant now) {
  if (!holds) due_at = Instant{INT64_MIN};
  if (!holds || now < due_at) return false;
  due_at = now + seconds(3'600);
  return true;
}

}  // namespace

std::vector<std::string> TimeWarnings::take(const state::State& state, int64_t ahead_ms,
                                            Instant now) {
  std::vector<std::string> lines;
  if (is_warning_due(ahead_ms > log_time_ahead_ms_tolerated, ahead_at_, now)) {
    const std::string_view advice =
        state.has(Feature::automatic_time_resets)
            ? ". Check the clocks. If those of a majority stay behind, it is set back to them"
            : ", so keys with EXAT expire early, and those with EX late. Check the clocks. If they "
              "are right, send COTERIE RESETTIME";
    lines.push_back(
        fmt::format("log time is {} s ahead of the clocks{}", ahead_ms / 1'000, advice));
  }
  const auto& import = state.data().current_import;
  const int64_t silent_ms =
      import == nullptr || import->is_standby ? 0 : state.now_ms() - import->heard_ms;
  if (is_warning_due(silent_ms > import_silence_ms_tolerated, import_at_, now)) {
    lines.push_back(fmt::format(
        "an unfinished import has been silent for {} s. {}. Run `coterie import` again, or give it "
        "up with COTERIE IMPORT END",
        silent_ms / 1'000,
        import->is_alone
            ? "Clients get LOADING and READONLY"
            : "For its first hour of silence, expired keys are not removed or announced"));
  }
  return lines;
}

}  // namespace coterie::node
