// See skip_entry.h.
#include "coterie/server/node/group/skip_entry.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/limit_changes.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::node {

namespace {

// A request for a data group holds the commands of a client, and the operator needs their names.
void count_skipped(const state::CommandView& request, std::map<std::string, uint64_t>& counts) {
  const uint16_t number = request.command();
  const bool wraps = number == state::number::routed || number == state::number::parallel_commit;
  std::string_view rest = wraps && request.argc() == 2 ? request.arg(1) : std::string_view();
  if (!state::CommandView::check(rest)) ++counts[command_name(number)];
  while (const auto inner = state::CommandView::check(rest)) {
    ++counts[command_name(inner->command())];
    rest.remove_prefix(inner->size_bytes());
  }
}

bool is_about_users(const state::CommandView& request) {
  return request.command() == state::number::change_users ||
         request.command() == state::change_limits_number;
}

// The substitutes of an earlier attempt do not count.
bool holds_more_than_user_changes(const Entry& entry) {
  bool found = false;
  (void)state::each_section(entry.body().view(), [&](const state::SectionView& block) {
    block.each([&](uint64_t, const state::CommandView& request) {
      found |= block.header().session && !is_about_users(request) &&
               request.command() != state::number::revisions;
    });
  });
  return found;
}

// A decided transaction must end here without its steps, or a resolver would send them again.
void encode_substitute(const state::CommandView& request, PayloadBuilder& commands) {
  Payload ending;
  std::optional<state::Operation> operation = state::operation_of(request);
  if (auto* finish = operation ? std::get_if<state::Finish>(&*operation) : nullptr) {
    finish->part.steps.clear();
    ending = state::encode(*operation);
  }
  std::optional<state::ParallelCommitOperation> staging =
      state::parallel_commit_operation_of(request);
  if (auto* settle = staging ? std::get_if<state::FinishPrepared>(&*staging) : nullptr) {
    for (state::CommitDecision& decision : settle->decisions) decision.commits = false;
    ending = state::encode(*staging);
  }
  if (ending.empty() || COTERIE_MUTANT("shard-skipped-steps-return")) {
    state::encode_command(commands, state::number::revisions, 0, {});
    return;
  }
  const std::string_view argument = ending.view();
  state::encode_command(commands, request.command(), 0, {&argument, 1});
}

}  // namespace

std::string command_name(uint16_t number) {
  if (number == state::number::exec) return "EXEC";
  const state::CommandDefinition* command = state::command_by_number(number);
  if (command == nullptr) return fmt::format("number {}", number);
  std::string name(command->name);
  for (char& c : name)
    c = c == '|' ? ' ' : c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return name;
}

Result<SkippedEntry> skip_entry(std::span<const Entry> log, Index index) {
  const auto found = std::ranges::find(log, index, &Entry::index);
  if (found == log.end()) {
    return fail(Fault::invalid,
                fmt::format("entry {} is not in this node's log after its snapshot: use a node "
                            "whose own log message names the entry",
                            index));
  }
  SkippedEntry skipped;
  PayloadBuilder body;
  const bool keeps_users =
      found->kind == EntryKind::commands && holds_more_than_user_changes(*found);
  const auto copy_without_requests = [&](const state::SectionView& block) {
    if (!block.header().session) return body.append(block.bytes());
    PayloadBuilder commands;
    block.each([&](uint64_t, const state::CommandView& request) {
      if (keeps_users && is_about_users(request)) return commands.append(request.bytes());
      count_skipped(request, skipped.requests);
      encode_substitute(request, commands);
    });
    state::encode_section_header(body, block.header(), commands.size());
    body.append(commands.view());
  };
  if (found->kind == EntryKind::commands)
    COTERIE_CHECK(state::each_section(found->body().view(), copy_without_requests));
  if (skipped.requests.empty()) {
    return fail(Fault::invalid,
                fmt::format("entry {} holds no request of a client: check the number", index));
  }
  skipped.entries.assign(found, log.end());
  skipped.entries.front() = make_entry(*found, body.view());
  return skipped;
}

}  // namespace coterie::node
