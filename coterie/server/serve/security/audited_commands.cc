// See audited_commands.h.
#include "coterie/server/serve/security/audited_commands.h"

#include <algorithm>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::server {

bool is_audited(const state::CommandDefinition& command, Words args) {
  if (command.audit == state::Audit::never ||
      (command.audit == state::Audit::if_admin && !command.has(state::flag_admin)))
    return false;
  const auto applies = local_part(command).audit.applies;
  return applies == nullptr || applies(args);
}

std::string audited_name(std::string_view command) {
  std::string name = upper_case(command);
  std::replace(name.begin(), name.end(), '|', ' ');
  return name;
}

std::vector<std::string> audited_arguments(const state::CommandDefinition& command, Words args) {
  if (command.audit != state::Audit::with_arguments) return {};
  std::vector<std::string> shown(args.begin(), args.end());
  const LocalCommand& local = local_part(command);
  for (size_t i = 0; i < args.size(); ++i) {
    if (local.audit.shown != nullptr) {
      shown[i] = local.audit.shown(args[i]);
    } else if (local.is_secret != nullptr && local.is_secret(args, i)) {
      shown[i] = "(redacted)";
    }
  }
  return shown;
}

bool could_accept(const state::CommandDefinition& command, const std::vector<std::string>& args) {
  const auto accepts = local_part(command).audit.could_accept;
  return accepts == nullptr || accepts(std::vector<std::string_view>(args.begin(), args.end()));
}

audit::Outcome outcome_of_reply(std::string_view reply) {
  return state::has_failed(reply) ? audit::Outcome::failed : audit::Outcome::ok;
}

std::string_view error_code_of(std::string_view reply) {
  if (!state::has_failed(reply)) return {};
  reply.remove_prefix(1);
  return reply.substr(0, reply.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ"));
}

}  // namespace coterie::server
