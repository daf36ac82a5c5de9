// See node_config.h.
#include "cli/stand_in/node_config.h"

#include <cerrno>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "cli/serve/serve_options.h"
#include "coterie/base/text/readable.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

Result<void> write_new_file(const std::filesystem::path& path, std::string_view text) {
  const os::Descriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  const int error = file.is_open() ? os::write_all(file.fd(), text) : errno;
  if (error == 0) return {};
  return fail(Fault::io,
              fmt::format("cannot write {}: {}", readable(path.string()), std::strerror(error)));
}

Settings settings_of_node(const Translation& translation) {
  Settings settings = translation.settings;
  std::erase_if(settings, [&](const auto& one) {
    return one.first == "save" || translation.without_effect.contains(one.first);
  });
  settings["data"].text = translation.rdb_file + ".coterie";
  for (const ServeSetting& setting : serve_settings) {
    const std::string_view kind = setting.value;
    const auto found = settings.find(setting.name);
    if (found == settings.end() || found->second.text.empty()) continue;
    std::error_code error;
    if (kind == "FILE" || kind == "PATH" || found->first == "data")
      found->second.text = std::filesystem::absolute(found->second.text, error);
  }
  if (std::string& addresses = settings.at("listen").text; addresses.ends_with(','))
    addresses.pop_back();
  return settings;
}

void print_what_stays_behind(const Translation& translation) {
  const resp::RequestLimits usual;
  const std::pair<bool, const char*> remarks[] = {
      {translation.saves || translation.appends, "a node writes no dump: use `coterie backup`"},
      {translation.daemonizes || translation.is_supervised || !translation.pid_file.empty() ||
           !translation.log_file.empty(),
       "a node stays in the foreground, and logs to standard error: run it as a service"},
      {translation.plaintext_port.has_value(), "a node with TLS has no second port without it"},
      {translation.protected_mode == false,
       "a node without a password serves only its own machine"},
      {translation.request_limits.bulk_bytes_max != usual.bulk_bytes_max ||
           translation.request_limits.request_bytes_max != usual.request_bytes_max,
       "a node has the usual limits on the size of a request"}};
  for (const auto& [applies, remark] : remarks) {
    if (applies) fmt::print("note: {}\n", remark);
  }
}

}  // namespace

Result<void> write_node_config(const Translation& translation, const std::filesystem::path& path) {
  Settings settings = settings_of_node(translation);
  const std::filesystem::path users = path.string() + ".acl";
  if (!translation.users.empty()) settings["aclfile"].text = users;
  const std::string text = config_text(settings);
  const Result<Settings> read = parse_config(text, path);
  for (const auto& [name, setting] : settings) {
    if (!read || read->at(name).text != setting.text)
      return fail(Fault::invalid,
                  "a value is not UTF-8, which TOML requires: change it, or give it in a file");
  }
  COTERIE_CHECK(write_new_file(path, text));
  if (!translation.users.empty()) {
    const Result<void> written = write_new_file(users, translation.users);
    if (!written) ::unlink(path.c_str());
    COTERIE_CHECK(written);
  }
  fmt::print("wrote {}\n", readable(path.string()));
  print_what_stays_behind(translation);
  return {};
}

}  // namespace coterie::cli
