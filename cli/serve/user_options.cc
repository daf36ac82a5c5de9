// See user_options.h.
#include "cli/serve/user_options.h"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "cli/common/files.h"
#include "cli/common/in_context.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/execution/permission.h"

namespace coterie::cli {

namespace {

// A node writes its identity when it joins or founds its cluster.
bool is_newer_than_node(const std::string& path, const std::string& data) {
  std::error_code error;
  const auto joined =
      std::filesystem::last_write_time(std::filesystem::path(data) / store::identity_file, error);
  return !error && std::filesystem::last_write_time(path, error) > joined;
}

Result<void> parse_renamed_commands(std::string_view given, server::ServeOptions& options) {
  if (given.empty()) return {};
  const auto renamings = checked_renamings(given == "none" ? "" : given);
  if (!renamings) return fail(Fault::invalid, "--renamed-commands: " + renamings.error().message);
  options.node_parameters.renamed_commands = *renamings;
  options.cluster_parameters[std::string(state::renamed_commands_setting)] = *renamings;
  return {};
}

}  // namespace

Result<std::string> checked_renamings(std::string_view list) {
  COTERIE_TRY(all, state::parse_renamings(list));
  // A command that only Redis has may be named too.
  const auto exists = [](const std::string& name) {
    return !name.contains('|') &&
           state::command_shape(server::command_table(), name) != state::acl::CommandShape::unknown;
  };
  for (const state::Renaming& one : all) {
    if (!exists(one.command)) return fail(Fault::invalid, "there is no such command");
    if (one.command == "coterie") {
      return fail(Fault::invalid,
                  "nodes and tools need COTERIE. Take it from the users instead, with -coterie");
    }
    if (server::command_table().find(one.name) != nullptr &&
        !std::ranges::contains(all, one.name, &state::Renaming::command))
      return fail(Fault::invalid, "a new name is already that of a command");
  }
  return state::list_of_renamings(all);
}

Result<void> parse_user_options(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_CHECK(parse_renamed_commands(without_blanks(settings.renamed_commands), options));
  server::Settings& node = options.node_parameters;
  node.reset_default_user = without_blanks(settings.reset_default_user);
  if (node.reset_default_user.size() > reset_label_bytes_max) {
    return fail(Fault::invalid,
                fmt::format("--reset-default-user takes a label of at most {} bytes, such as "
                            "today's date",
                            reset_label_bytes_max));
  }
  const std::string from = in_lower_case(without_blanks(settings.users_from));
  if (from != "auto" && from != "file" && from != "cluster") {
    return fail(Fault::invalid,
                fmt::format("--users-from: '{}' is not one of auto|file|cluster", readable(from)));
  }
  if (settings.aclfile.empty()) return {};
  server::AclFile& file = node.acl_file;
  file.path = settings.aclfile;
  file.replaces_users = from == "file";
  file.may_be_edited = from == "auto" && is_newer_than_node(file.path, options.data);
  file.read = [path = file.path] { return read_lines_of_bytes(path, acl_file_bytes_max); };
  file.write = [path = file.path](std::string_view text) { return replace_file(path, text); };
  COTERIE_TRY(text, in_context("--aclfile", file.read()));
  if (const auto users = state::users_in_file(text, file.path, server::command_table()); !users)
    return fail(Fault::invalid, "--aclfile: " + users.error().message);
  file.text_at_start = std::move(text);
  return {};
}

}  // namespace coterie::cli
