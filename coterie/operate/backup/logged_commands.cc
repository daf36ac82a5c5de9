// See logged_commands.h.
#include "coterie/operate/backup/logged_commands.h"

#include "coterie/server/state/eventual/eventual_write.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::backup {

namespace {

constexpr uint32_t first_eventual_write_at = 2;  // after the node and the stream

void visit_commands_of(const state::CommandView& request,
                       const std::function<void(const state::CommandView&)>& visit) {
  if (request.command() == state::apply_eventual_number) {
    for (uint32_t i = first_eventual_write_at; i < request.argc(); ++i) {
      if (const auto write = state::EventualWrite::check(request.arg(i))) visit(write->command);
    }
    return;
  }
  if (request.command() != state::number::exec || request.argc() < 2) return visit(request);
  for (std::string_view rest = request.arg(1); !rest.empty();) {
    const auto queued = state::CommandView::check(rest);
    if (!queued) return;
    visit(*queued);
    rest.remove_prefix(queued->size_bytes());
  }
}

}  // namespace

void each_logged_command(const Entry& entry,
                         const std::function<void(const state::CommandView&)>& visit) {
  if (entry.kind != EntryKind::commands) return;
  // What follows a malformed block is not applied either.
  (void)state::each_block(entry.body().view(), [&](const state::BlockView& block) {
    block.each(
        [&](uint64_t, const state::CommandView& request) { visit_commands_of(request, visit); });
  });
}

}  // namespace coterie::backup
