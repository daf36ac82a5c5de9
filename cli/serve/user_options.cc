// See user_options.h.
#include "cli/serve/user_options.h"

#include <filesystem>

#include <fmt/format.h>

#include "cli/common/files.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/state/commands/admin/user_changes.h"

namespace coterie::cli {

namespace {

// A node writes its identity when it joins or founds its cluster.
bool is_newer_than_node(const std::string& path, const std::string& data) {
  std::error_code error;
  const auto joined =
      std::filesystem::last_write_time(std::filesystem::path(data) / store::identity_file, error);
  return !error && std::filesystem::last_write_time(path, error) > joined;
}

}  // namespace

Result<void> parse_user_options(const ServeSettings& settings, server::ServeOptions& options) {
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
  file.read = [path = file.path] { return read_text_file(path, acl_file_bytes_max); };
  file.write = [path = file.path](std::string_view text) -> Result<void> {
    // Names and patterns may hold any bytes, and the node would not start with such a file.
    if (const auto read = decode_text(text, {.advice = "change that user of ACL LIST"}); !read)
      return std::unexpected(read.error());
    return replace_file(path, text);
  };
  Result<std::string> text = file.read();
  if (!text) return fail(text.error().fault, "--aclfile: " + text.error().message);
  if (const auto users = state::users_in_file(*text, file.path, server::command_table()); !users)
    return fail(Fault::invalid, "--aclfile: " + users.error().message);
  file.text_at_start = *std::move(text);
  return {};
}

}  // namespace coterie::cli
