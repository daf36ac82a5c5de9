// See logged_commands.h.
#include "coterie/operate/backup/logged_commands.h"

#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::backup {

namespace {

constexpr uint32_t first_eventual_write_at = 2;  // after the node and the stream

using CommandVisitor = std::function<void(const state::CommandView&)>;

void visit_commands_of(const state::CommandView& request, const CommandVisitor& visit, int depth);

void visit_sequence(std::string_view rest, const CommandVisitor& visit, int depth) {
  constexpr int depth_max = 2;  // a transaction within a routed request
  while (depth < depth_max && !rest.empty()) {
    const auto inner = state::CommandView::check(rest);
    if (!inner) return;
    visit_commands_of(*inner, visit, depth + 1);
    rest.remove_prefix(inner->size_bytes());
  }
}

void visit_steps(const state::Operation& operation, const CommandVisitor& visit, int depth) {
  const auto* commit = std::get_if<state::Commit>(&operation);
  const auto* finish = std::get_if<state::Finish>(&operation);
  if (commit == nullptr && finish == nullptr) return;
  for (const state::Step& step : (commit != nullptr ? commit->own : finish->part).steps) {
    if (const auto* command = std::get_if<state::CommandStep>(&step))
      visit_sequence(command->command.view(), visit, depth);
  }
}

void visit_commands_of(const state::CommandView& request, const CommandVisitor& visit, int depth) {
  if (const auto operation = state::operation_of(request))
    return visit_steps(*operation, visit, depth);
  if (request.command() == state::apply_eventual_number) {
    for (uint32_t i = first_eventual_write_at; i < request.argc(); ++i) {
      if (const auto write = state::EventualWrite::check(request.arg(i))) visit(write->command);
    }
    return;
  }
  const uint16_t number = request.command();
  const bool holds_others = number == state::number::exec || number == state::number::routed ||
                            number == state::number::parallel_commit;
  holds_others&& request.argc() >= 2 ? visit_sequence(request.arg(1), visit, depth)
                                     : visit(request);
}

}  // namespace

void each_logged_command(const Entry& entry,
                         const std::function<void(const state::CommandView&)>& visit) {
  if (entry.kind != EntryKind::commands) return;
  // What follows a malformed block is not applied either.
  (void)state::each_section(entry.body().view(), [&](const state::SectionView& block) {
    block.each(
        [&](uint64_t, const state::CommandView& request) { visit_commands_of(request, visit, 0); });
  });
}

}  // namespace coterie::backup
