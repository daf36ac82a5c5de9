// See skip_entry.h.
#include "coterie/server/node/group/skip_entry.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::node {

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
  const auto copy_without_requests = [&](const state::BlockView& block) {
    if (!block.header().session) return body.append(block.bytes());
    PayloadBuilder commands;
    block.each([&](uint64_t, const state::CommandView& request) {
      ++skipped.requests[command_name(request.command())];
      state::encode_command(commands, state::number::revisions, 0, {});
    });
    state::encode_block_header(body, block.header(), commands.size());
    body.append(commands.view());
  };
  if (found->kind == EntryKind::commands)
    COTERIE_CHECK(state::each_block(found->body().view(), copy_without_requests));
  if (skipped.requests.empty()) {
    return fail(Fault::invalid,
                fmt::format("entry {} holds no request of a client: check the number", index));
  }
  skipped.entries.assign(found, log.end());
  skipped.entries.front() = make_entry(*found, body.view());
  return skipped;
}

}  // namespace coterie::node
