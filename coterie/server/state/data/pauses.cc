// See pauses.h.
#include "coterie/server/state/data/pauses.h"

#include <algorithm>

#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

void change_pause(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply) {
  const int64_t mode = parse_integer(args[0]).value_or(-1),
                ms = parse_integer(args[1]).value_or(-1);
  if (mode < 0 || mode > pause_mode_max || ms < 0) return reply.error("ERR malformed pause");
  ClusterSettings& settings = state.settings;
  if (mode == 0 || !is_paused(state)) settings.pause_mode = settings.pause_until_ms = 0;
  if (mode != 0) {
    settings.pause_mode = std::max(settings.pause_mode, mode);
    settings.pause_until_ms = std::max(settings.pause_until_ms, add_ms(state.now_ms, ms));
  }
  ++settings.pause_changes;
  reply.simple("OK");
}

}  // namespace coterie::state
