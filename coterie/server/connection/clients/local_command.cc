// See local_command.h.
#include "coterie/server/connection/clients/local_command.h"

#include <algorithm>
#include <vector>

#include "coterie/server/connection/clients/errors.h"

namespace coterie::server {

using state::CommandDefinition;

namespace {

// `text` as lines below what it explains.
void add_lines(std::vector<std::string>& lines, std::string_view text) {
  for (size_t end = 0; end != text.npos; text.remove_prefix(std::min(end + 1, text.size()))) {
    end = text.find('\n');
    lines.push_back("    " + std::string(text.substr(0, end)));
  }
}

}  // namespace

void reply_help(const CommandDefinition& command, ReplyBuilder& reply) {
  std::vector<std::string> lines{upper_case(command.name) +
                                 " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  if (!command.alone.empty()) {
    lines.emplace_back("(no subcommand)");
    add_lines(lines, command.alone);
  }
  for (const CommandDefinition& subcommand : command.subcommands) {
    if (subcommand.summary.empty()) continue;
    lines.push_back(upper_case(subcommand.name.substr(command.name.size() + 1)));
    if (!subcommand.arguments.empty()) lines.back().append(" ").append(subcommand.arguments);
    add_lines(lines, subcommand.summary);
  }
  lines.emplace_back("HELP");
  add_lines(lines, "Print this help.");
  reply.array(lines.size());
  for (const std::string& line : lines) reply.simple(line);
}

Outcome LocalCall::ok() {
  reply.simple("OK");
  return Outcome::done;
}

Outcome LocalCall::refuse(std::string_view error) {
  reply.error(error);
  return Outcome::done;
}

Outcome LocalCall::text(std::string_view lines) {
  reply.raw(resp::reply_text(lines).view());
  return Outcome::done;
}

Outcome LocalCall::bulk(std::string_view bytes) {
  reply.bulk(bytes);
  return Outcome::done;
}

Outcome LocalCall::integer(int64_t value) {
  reply.integer(value);
  return Outcome::done;
}

Outcome LocalCall::null() {
  reply.null();
  return Outcome::done;
}

Outcome LocalCall::raw(std::string_view canonical) {
  reply.raw(canonical);
  return Outcome::done;
}

const LocalCommand& local_part(const CommandDefinition& command) {
  if (command.local == nullptr) return runs<nullptr>;
  return static_cast<const LocalCommand&>(*command.local);
}

}  // namespace coterie::server
