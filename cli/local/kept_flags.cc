// See kept_flags.h. The file has NAME or NAME=VALUE for each flag, followed by a zero byte.
#include "cli/local/kept_flags.h"

#include <algorithm>
#include <cstring>
#include <set>
#include <sstream>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/serve/config_file.h"
#include "cli/serve/serve_options.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/os/files.h"
#include "coterie/os/shell_word.h"
#include "coterie/server/connection/commands/parameters.h"

namespace coterie::cli {

namespace {

constexpr size_t kept_flags_bytes_max = 1u << 20;

// They weaken the cluster, or belong to a repair or a transition.
constexpr std::string_view flags_of_one_start[] = {"accept-differing-replicas",
                                                   "audit-accept-loss",
                                                   "check-config",
                                                   "drop-safeguards",
                                                   "enable-debug-command",
                                                   "encryption-previous-key-file",
                                                   "eventual-accept-loss",
                                                   "fsync",
                                                   "help",
                                                   "insecure-network",
                                                   "read-leases",
                                                   "reset-default-user",
                                                   "tiering-accept-loss",
                                                   "tls-mode",
                                                   "tls-peer-mode",
                                                   "users-from"};

// Ways to say the same: the first of a pair replaces an earlier second one.
constexpr std::pair<std::string_view, std::string_view> alternative_flags[] = {
    {"requirepass", "requirepass-file"},
    {"requirepass-file", "requirepass"},
    {"encryption-key-file", "encryption-key-command"},
    {"encryption-key-command", "encryption-key-file"},
    {"encryption-previous-key-file", "encryption-key-file"},  // alone, it ends the encryption
    {"encryption-previous-key-file", "encryption-key-command"},
    {"audit", "audit-log"},
    {"audit-log", "audit"},
    {"tls", "tls-dir"},
    {"tls", "tls-cert-file"},
    {"tls", "tls-key-file"},
    {"tls-dir", "tls"},
    {"tls-dir", "tls-cert-file"},
    {"tls-dir", "tls-key-file"}};

// What stands for its value in the help. Empty: it takes none.
std::string_view value_kind_of(std::string_view name) {
  if (name == "tls" || name == "audit" || name == "check-config" || name == "help") return "";
  if (name == "config") return "FILE";
  for (const ServeSetting& setting : serve_settings) {
    if (name == setting.name) return setting.value;
  }
  return "VALUE";
}

// Mistakes are left for `coterie serve` to report.
KeptFlags listed_flags(const NodeFlags& flags) {
  KeptFlags all;
  if (flags.tls) all.push_back({"tls"});
  if (flags.audit) all.push_back({"audit"});
  if (flags.shards != 0) all.push_back({"shards", std::to_string(flags.shards)});
  const std::vector<std::string>& words = flags.serve_arguments;
  for (size_t i = 0; i < words.size(); ++i) {
    // Flags also takes the long dashes of word processors.
    const size_t begin = words[i].find_first_not_of("-\xe2\x80\x93\x94");
    if (begin < 2 || begin == std::string::npos) continue;
    const size_t equals = words[i].find('=');
    KeptFlag flag{words[i].substr(begin, equals - begin)};
    if (equals != std::string::npos) {
      flag.value = words[i].substr(equals + 1);
    } else if (!value_kind_of(flag.name).empty() && i + 1 < words.size()) {
      flag.value = words[++i];
    }
    all.push_back(std::move(flag));
  }
  return all;
}

std::set<std::string> replaced_flags(const NodeFlags& flags) {
  std::set<std::string> given;
  for (const KeptFlag& flag : listed_flags(flags)) {
    given.insert(flag.name);
    if (flag.name != "config" || !flag.value) continue;
    for (const auto& setting : read_config_file(*flag.value).value_or(Settings()))
      given.insert(setting.first);
  }
  std::set<std::string> replaced = given;
  for (const auto& [one, other] : alternative_flags) {
    if (given.contains(std::string(one))) replaced.emplace(other);
  }
  return replaced;
}

// Versions up to 0.4 have recorded only how clients get in.
KeptFlags flags_of_older_cluster(const ClusterFolder& folder) {
  const Result<ClusterRecord> record = folder.read();
  if (!record) return {};
  const ClusterAccess& access = record->access;
  KeptFlags flags;
  if (access.tls) flags.push_back({access.cert_file.empty() ? "tls-cert-file" : "tls"});
  if (std::error_code error; std::filesystem::exists(folder.audit_log_of(1), error))
    flags.push_back({"audit"});
  if (!access.password_file.empty()) flags.push_back({"requirepass-file", access.password_file});
  return flags;
}

}  // namespace

KeptFlags flags_to_keep(const NodeFlags& flags) {
  KeptFlags kept = listed_flags(flags);
  // The cluster stores its own settings, and CONFIG SET may change them later.
  std::erase_if(kept, [](const KeptFlag& flag) {
    return std::ranges::count(flags_of_one_start, flag.name) > 0 || flag.value == "" ||
           state::find_cluster_setting(flag.name) != nullptr;
  });
  for (KeptFlag& flag : kept) {
    const std::string_view kind = value_kind_of(flag.name);
    if (kind == "PASSWORD" || kind == "COMMAND" || flag.name == "join") flag.value.reset();
    if (std::error_code error; flag.value && (kind == "FILE" || kind == "FOLDER"))
      flag.value =
          std::filesystem::absolute(parse_path("", *flag.value).value_or(*flag.value), error)
              .string();
  }
  return kept;
}

Result<KeptFlags> add_earlier_flags(NodeFlags& flags, const KeptFlags& earlier) {
  const std::set<std::string> replaced = replaced_flags(flags);
  KeptFlags added;
  std::vector<std::string> words;
  for (const KeptFlag& flag : earlier) {
    if (replaced.contains(flag.name)) continue;
    // Any number of shards keeps the cluster ports open.
    if (!flag.value && !value_kind_of(flag.name).empty() && flag.name != "shards") {
      return fail(Fault::invalid,
                  fmt::format("this cluster was started with --{0}, whose value is not kept: give "
                              "it again after --, or drop it with --forget {0}",
                              readable(flag.name)));
    }
    if (flag.name == "tls") {
      flags.tls = true;
    } else if (flag.name == "audit") {
      flags.audit = true;
    } else if (flag.name == "shards") {
      flags.shards = read_whole_number(flag.value.value_or("")).value_or(1);
    } else {
      words.push_back("--" + flag.name + (flag.value ? "=" + *flag.value : ""));
    }
    added.push_back(flag);
  }
  flags.serve_arguments.insert(flags.serve_arguments.begin(), words.begin(), words.end());
  return added;
}

std::string flags_text(const KeptFlags& flags) {
  std::string text;
  for (const KeptFlag& flag : flags) {
    text += (text.empty() ? "--" : " --") + readable(flag.name);
    if (flag.value) text += " " + os::shell_word(*flag.value);
  }
  return text;
}

Result<KeptFlags> read_kept_flags(const ClusterFolder& folder) {
  const std::string path = folder.kept_flags();
  std::string bytes(kept_flags_bytes_max, '\0');
  const os::Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
  if (!file.is_open() && errno == ENOENT) return flags_of_older_cluster(folder);
  const ssize_t count = file.is_open() ? ::read(file.fd(), bytes.data(), bytes.size()) : -1;
  struct stat facts {};
  if (count < 0 || ::fstat(file.fd(), &facts) != 0) {
    return fail(Fault::io,
                fmt::format("cannot read {}: {}. Give all flags again, with --forget all", path,
                            std::strerror(errno)));
  }
  const bool is_private = facts.st_uid == ::geteuid() && (facts.st_mode & 077) == 0;
  KeptFlags flags;
  std::istringstream items(bytes.substr(0, static_cast<size_t>(count)));
  for (std::string item; std::getline(items, item, '\0');) {
    const size_t equals = item.find('=');
    flags.push_back({item.substr(0, equals)});
    if (is_private && equals != std::string::npos) flags.back().value = item.substr(equals + 1);
  }
  return flags;
}

Result<void> write_kept_flags(const ClusterFolder& folder, const KeptFlags& flags) {
  std::string bytes;
  for (const KeptFlag& flag : flags)
    bytes += flag.name + (flag.value ? "=" + *flag.value : "") + '\0';
  const os::FileAccess access{
      .user = ::geteuid(), .group = ::getegid(), .mode = 0600, .owner_is_optional = true};
  const int error = os::replace_durably(folder.kept_flags(), bytes, access).error;
  if (error == 0) return {};
  return fail(Fault::io,
              fmt::format("cannot write {}: {}", folder.kept_flags(), std::strerror(error)));
}

}  // namespace coterie::cli
