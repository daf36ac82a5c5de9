// See user_options.h.
#include "cli/serve/user_options.h"

#include <fmt/format.h>

#include "cli/common/files.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"

namespace coterie::cli {

Result<void> parse_user_options(const ServeSettings& settings, server::Settings& node) {
  node.reset_default_user = without_blanks(settings.reset_default_user);
  if (node.reset_default_user.size() > reset_label_bytes_max) {
    return fail(Fault::invalid,
                fmt::format("--reset-default-user takes a label of at most {} bytes, such as "
                            "today's date",
                            reset_label_bytes_max));
  }
  if (settings.aclfile.empty()) return {};
  server::AclFile& file = node.acl_file;
  file.path = settings.aclfile;
  file.read = [path = file.path] {
    return read_text_file("coterie serve", path, acl_file_bytes_max);
  };
  file.write = [path = file.path](std::string_view text) { return replace_file(path, text); };
  Result<std::string> text = file.read();
  if (!text) return fail(text.error().fault, "--aclfile: " + text.error().message);
  if (const auto users = state::users_in_file(*text, file.path, server::command_table()); !users)
    return fail(Fault::invalid, "--aclfile: " + users.error().message);
  file.text_at_start = *std::move(text);
  return {};
}

}  // namespace coterie::cli
