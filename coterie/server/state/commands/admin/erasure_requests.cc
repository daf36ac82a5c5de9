// See erasure_requests.h.
#include "coterie/server/state/commands/admin/erasure_requests.h"

#include <algorithm>

#include "coterie/server/state/data/state_data.h"

namespace coterie::state {

namespace {

constexpr CommandDefinition erasure_definitions[] = {
    {.number = ask_erasure_number,
     .name = "ask-erasure",
     .arity = 1,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Asks all nodes to erase the data that have been deleted from their files."},
    {.number = release_replies_number,
     .name = "release-replies",
     .arity = 1,
     .flags = flag_write | flag_refused_in_multi,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Lets the group forget the earlier replies to this node."},
};

}  // namespace

void ask_erasure(StateData& state, ReplyBuilder& reply) {
  int64_t& asked_ms = state.settings.erasure_ms;
  asked_ms = std::max(state.now_ms, add_ms(asked_ms, 1));
  reply.integer(asked_ms);
}

std::span<const CommandDefinition> erasure_commands() { return erasure_definitions; }

}  // namespace coterie::state
