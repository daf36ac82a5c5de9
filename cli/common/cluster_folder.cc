// See cluster_folder.h.
#include "cli/common/cluster_folder.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <memory>

#include <boost/json.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/data_directory.h"
#include "coterie/os/files.h"

namespace coterie::cli {

namespace {

namespace fs = std::filesystem;
namespace json = boost::json;

json::object process_json(const os::ProcessId& process) {
  return {{"pid", process.pid}, {"started", process.started}};
}

os::ProcessId process_from(const json::value& value) {
  return {.pid = value.at("pid").to_number<int64_t>(),
          .started = value.at("started").to_number<uint64_t>()};
}

std::string text_from(const json::value& value, const char* name) {
  return std::string(value.at(name).as_string());
}

bool is_node_number(const std::string& name) {
  return !name.empty() && name.find_first_not_of("0123456789") == std::string::npos;
}

std::unexpected<Error> node_still_runs(const fs::path& folder) {
  return fail(Fault::refused,
              fmt::format("a node is running in {}: stop it first. `coterie down` stops those that "
                          "`coterie up` has started",
                          folder.string()));
}

}  // namespace

client::RedisUrl ClusterAccess::tls_settings() const {
  client::RedisUrl url;
  url.use_tls = tls;
  url.ca_file = ca_file;
  url.cert_file = cert_file;
  url.key_file = key_file;
  return url;
}

Result<void> ClusterFolder::open() {
  std::error_code error;
  fs::create_directories(root_ / "logs", error);
  if (error) return fail(Fault::io, fmt::format("cannot make {}: {}", root(), error.message()));
  lock_ = os::Descriptor(::open((root_ / "up.lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640));
  if (!lock_.is_open())
    return fail(Fault::io, fmt::format("cannot write in {}: {}", root(), std::strerror(errno)));
  if (flock(lock_.fd(), LOCK_EX | LOCK_NB) != 0) {
    return fail(Fault::refused, fmt::format("a cluster is running already in {}: stop it with "
                                            "`coterie down`, or name another folder with --data",
                                            root()));
  }
  return {};
}

Result<void> ClusterFolder::remove_data() {
  std::error_code error;
  std::vector<fs::path> ours{root_ / "up.json", kept_flags(), link_rules()};
  for (const auto& entry : fs::directory_iterator(root_, error)) {
    if (!is_node_number(entry.path().filename()) || !is_data_directory(entry.path())) continue;
    if (is_in_use(entry.path())) return node_still_runs(entry.path());
    ours.push_back(entry.path());
  }
  for (const auto& entry : fs::directory_iterator(root_ / "logs", error)) {
    const std::string stem = entry.path().stem();
    if (entry.path().extension() == ".log" && (stem == "up" || is_node_number(stem)))
      ours.push_back(entry.path());
  }
  for (const fs::path& path : ours) {
    fs::remove_all(path, error);
    if (error)
      return fail(Fault::io, fmt::format("cannot remove {}: {}", path.string(), error.message()));
  }
  return {};
}

Result<void> ClusterFolder::check_node_folders(uint64_t nodes) const {
  for (uint64_t node = 1; node <= nodes; ++node) {
    const fs::path folder = data_of(node);
    if (is_in_use(folder)) return node_still_runs(folder);
    std::error_code error;
    if (fs::is_empty(folder, error) || error || is_data_directory(folder)) continue;
    return fail(Fault::io, fmt::format("{} holds something other than a node's data: name another "
                                       "folder with --data",
                                       folder.string()));
  }
  return {};
}

Result<ClusterRecord> ClusterFolder::read() const { return read_as(::geteuid()); }

Result<ClusterRecord> ClusterFolder::read_as(uint32_t user) const {
  const auto close_file = [](std::FILE* file) { static_cast<void>(std::fclose(file)); };
  const std::unique_ptr<std::FILE, decltype(close_file)> in(
      std::fopen((root_ / "up.json").c_str(), "rbe"), close_file);
  if (!in) {
    return fail(
        Fault::not_found,
        fmt::format("no cluster was started in {}: `coterie up` starts one, --data names another "
                    "folder",
                    root()));
  }
  struct stat facts {};  // of the open file, because its name may be given to another meanwhile
  const bool own = ::fstat(::fileno(in.get()), &facts) == 0 && facts.st_uid == user;
  std::string text;
  for (int byte = std::getc(in.get()); byte != EOF; byte = std::getc(in.get()))
    text += static_cast<char>(byte);
  try {
    json::parse_options any_bytes;  // paths need not be UTF-8
    any_bytes.allow_invalid_utf8 = true;
    const json::value value = json::parse(text, {}, any_bytes);
    ClusterRecord record;
    record.supervisor = process_from(value.at("supervisor"));
    record.detached = value.at("detached").as_bool();
    for (const json::value& node : value.at("nodes").as_array()) {
      record.nodes.push_back({.id = node.at("id").to_number<uint64_t>(),
                              .process = process_from(node),
                              .restarts = node.at("restarts").to_number<uint64_t>(),
                              .resp = text_from(node, "resp"),
                              .http = text_from(node, "http"),
                              .peer = text_from(node, "peer")});
    }
    if (const json::value* rules = value.as_object().if_contains("link_rules"))
      record.link_rules = rules->to_number<uint64_t>();
    if (const json::value* access = value.as_object().if_contains("access")) {
      record.access = {.tls = access->at("tls").as_bool(),
                       .ca_file = text_from(*access, "ca_file"),
                       .cert_file = text_from(*access, "cert_file"),
                       .key_file = text_from(*access, "key_file"),
                       .password_file = text_from(*access, "password_file")};
      if (!own) {
        const bool uses_tls = record.access.tls;
        record.access = ClusterAccess{};
        record.access.tls = uses_tls;
      }
    }
    return record;
  } catch (const std::exception& error) {
    return fail(Fault::corrupt,
                fmt::format("{}/up.json is damaged ({}): remove it", root(), error.what()));
  }
}

Result<void> ClusterFolder::write(const ClusterRecord& record) const {
  json::array nodes;
  for (const NodeRecord& node : record.nodes) {
    json::object one = process_json(node.process);
    one["id"] = node.id;
    one["restarts"] = node.restarts;
    one["resp"] = node.resp;
    one["http"] = node.http;
    one["peer"] = node.peer;
    nodes.push_back(std::move(one));
  }
  json::object whole{{"supervisor", process_json(record.supervisor)},
                     {"detached", record.detached},
                     {"nodes", std::move(nodes)}};
  if (record.link_rules) whole["link_rules"] = *record.link_rules;
  if (const ClusterAccess& access = record.access; access != ClusterAccess{}) {
    whole["access"] = json::object{{"tls", access.tls},
                                   {"ca_file", access.ca_file},
                                   {"cert_file", access.cert_file},
                                   {"key_file", access.key_file},
                                   {"password_file", access.password_file}};
  }
  const std::string path = root_ / "up.json";
  if (os::replace_without_sync(path, path + ".next", json::serialize(whole) + '\n') != 0)
    return fail(Fault::io, fmt::format("cannot write {}/up.json", root()));
  return {};
}

std::string last_line(const std::string& path, size_t bytes) {
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  if (!in) return "";
  const auto size = static_cast<size_t>(in.tellg());
  in.seekg(static_cast<std::streamoff>(size - std::min(size, bytes)));
  std::string line, last;
  while (std::getline(in, line)) {
    if (!line.empty()) last = line;
  }
  return last;
}

}  // namespace coterie::cli
