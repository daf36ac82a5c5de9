// The folder of a cluster that `coterie up` runs on this machine:
//
//   N/             the data of node N
//   logs/N.log     what it has logged
//   logs/N.audit   its audit log, with --audit
//   logs/up.log    what the supervisor has said, when it is detached
//   certs/         authorities and certificates, with --tls
//   up.flags       the flags that the next start keeps
//   up.links       the rules that `coterie link` has given since the start, with --relay
//   up.json        which processes there are, for the other subcommands
//   up.lock        held by the supervisor while it runs
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/redis_url.h"
#include "coterie/os/descriptor.h"
#include "coterie/os/process.h"

namespace coterie::cli {

struct NodeRecord {
  uint64_t id = 0;
  os::ProcessId process;  // {0, 0}: not running
  uint64_t restarts = 0;
  std::string resp, http, peer;  // addresses

  bool operator==(const NodeRecord&) const = default;
};

// What a client needs to get in. The files have absolute paths; empty: there is none.
struct ClusterAccess {
  bool tls = false;
  std::string ca_file, cert_file, key_file, password_file;

  client::RedisUrl tls_settings() const;  // without an address of its own, and without the password
  bool operator==(const ClusterAccess&) const = default;
};

struct ClusterRecord {
  os::ProcessId supervisor;  // {0, 0}: not running
  bool detached = false;
  std::vector<NodeRecord> nodes;
  ClusterAccess access{};
  std::optional<uint64_t> link_rules{};  // how many are in force; none: there is no relay

  bool operator==(const ClusterRecord&) const = default;
};

class ClusterFolder {
 public:
  explicit ClusterFolder(const std::string& path)
      : root_(std::filesystem::absolute(path).lexically_normal()) {}

  std::string root() const { return root_.string(); }
  std::string data_of(uint64_t node) const { return (root_ / std::to_string(node)).string(); }
  std::string log_of(uint64_t node) const {
    return (root_ / "logs" / (std::to_string(node) + ".log")).string();
  }
  std::string audit_log_of(uint64_t node) const {
    return (root_ / "logs" / (std::to_string(node) + ".audit")).string();
  }
  std::filesystem::path certificates() const { return root_ / "certs"; }
  std::string kept_flags() const { return (root_ / "up.flags").string(); }
  std::string link_rules() const { return (root_ / "up.links").string(); }
  std::string supervisor_log() const { return (root_ / "logs" / "up.log").string(); }

  // Makes the folders and takes the lock, which is held as long as this object (and what was forked
  // from it) runs. Fault::refused: another supervisor holds it.
  Result<void> open();
  // Removes the nodes' data and logs, and nothing else. Fault::refused: a node runs in one of the
  // directories, and nothing was removed. REQUIRES: open
  Result<void> remove_data();
  // Whether so many nodes can start. Fault::refused: a node runs in one of their directories.
  // Fault::io: one holds other files, which remove_data() would later take with it.
  Result<void> check_node_folders(uint64_t nodes) const;

  // Fault::not_found: no cluster was ever started here.
  Result<ClusterRecord> read() const;
  // The same for this user id instead of the effective one. The files in `access` are left out unless
  // the user owns up.json: its author could name any of the user's secrets, and a port to send it to.
  Result<ClusterRecord> read_as(uint32_t user) const;
  Result<void> write(const ClusterRecord& record) const;

 private:
  std::filesystem::path root_;
  os::Descriptor lock_;
};

// The last line of a file that is not empty, without what is before its last `bytes`.
std::string last_line(const std::string& path, size_t bytes = 4'096);

}  // namespace coterie::cli
