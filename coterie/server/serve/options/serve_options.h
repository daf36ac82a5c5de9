// The options that a node's process gets at its start.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/jobs/job_options.h"
#include "coterie/server/log/log.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/serve/options/client_addresses.h"
#include "coterie/server/serve/options/dump_files.h"
#include "coterie/server/serve/options/token_options.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/world/world.h"

namespace coterie::tls {
class Reloadable;
}

namespace coterie::world {
struct TlsPort;
}

namespace coterie::server {

class JoinTarget;
class LoadingPort;

enum class LogFormat : uint8_t { text, json };

// Who may use the console's key browser: nobody, browsers on the node's machine, or whoever logs in.
enum class KeyBrowserAccess : uint8_t { no, local, yes };

// Checked as a whole by the command line (cli/serve/serve_options.h): `cluster` names `node`, what
// listens beyond loopback was allowed to.
struct ServeOptions {
  NodeId node{1};
  // Where the nodes hear each other, this one's own address included; empty: the node listens for
  // peers only when it is given some, at the address of its seat or else at the default.
  std::map<NodeId, world::HostPort> cluster;
  std::map<NodeId, world::HostPort> peer_routes;  // see NetOptions::routes
  std::string default_peer_address;               // empty: there is none
  bool peers_may_be_remote = false;               // such an address need not be on loopback
  std::shared_ptr<JoinTarget> join;               // null: no --join
  bool awaits_cluster = false;  // without `join`, too: if it is empty, it founds none alone
  bool read_replica = false;    // as which it adds itself
  bool witness = false;
  bool accepts_damaged_backlog = false, accepts_lost_values = false;
  bool accepts_differences = false;                   // as in node::NodeOptions
  std::optional<world::HostPort> peer_listen;         // none: at this node's address in `cluster`
  std::shared_ptr<tls::Reloadable> peer_credentials;  // null: no TLS between the nodes
  bool peer_tls_optional = false;                     // as in world::PeerTls
  ClientAddresses listen{.tcp = {{{"127.0.0.1", 7379}}}};
  world::HostPort http{"127.0.0.1", 7479};  // health, status; an empty host: no HTTP
  // How clients and people elsewhere reach this node: what was given for that, or else the above
  // with this node's host of `cluster` in place of a wildcard. Told to the other nodes.
  world::HostPort advertised_listen{"127.0.0.1", 7379};
  world::HostPort advertised_http{"127.0.0.1", 7479};
  uint16_t advertised_cluster_port = 0;  // 0: the one at which it listens
  // For `listen` and `http`. Both null: plaintext. The port refers to the same credentials.
  std::shared_ptr<tls::Reloadable> tls_credentials;
  std::shared_ptr<const world::TlsPort> tls_port;
  std::string data = "./coterie-data/1";  // made when it is not there
  Personality personality = Personality::any;
  std::string sentinel_name = "mymaster";
  std::string zone;              // empty: it has none
  bool peer_compression = true;  // of frames to and from peers in other zones
  store::FsyncMode fsync = store::FsyncMode::always;
  // Reads the master keys, and may take seconds; empty: nothing is encrypted. `keys` is what it gave.
  std::function<Result<std::shared_ptr<const store::Keyring>>()> read_keys;
  std::shared_ptr<const store::Keyring> keys;
  bool direct_io = true;  // with FsyncMode::always; see DiskLimits
  Duration request_timeout = seconds(10);
  Duration election_timeout = milliseconds(300);  // the shortest; other timeouts follow it
  Duration tolerated_silence{};                   // see raft::Options
  uint64_t memory_limit_bytes = 0;  // that the process may use; 0: what the system allows
  bool tiering = false;
  std::optional<uint64_t> tiering_cache_bytes;  // as in node::TieringOptions
  size_t clients_max = 10'000;  // fewer where the process may not open so many files
  bool io_uring = true;         // as in ClientLimits
  std::string password;         // empty: none is asked for, and clients beyond loopback are refused
  uint32_t dropped_safeguards = 0;        // that it may do without; see bit_of() in protection.h
  AllowList allowed_peers, allowed_http;  // that of the clients is among `node_parameters`
  DebugAccess debug_access = DebugAccess::no;
  // What flags and file say of the parameters of CONFIG SET (client/parameters.h).
  Settings node_parameters;
  state::SettingValues cluster_parameters;
  TokenOptions tokens;
  bool http_auth = false;  // /status.json needs a login even if the default user is unrestricted
  KeyBrowserAccess key_browser = KeyBrowserAccess::no;
  std::string audit_log;            // its path; empty: there is none
  bool accepts_audit_loss = false;  // commands run although they cannot be recorded
  world::LogLevel log_level = world::LogLevel::info;
  LogFormat log_format = LogFormat::text;
  // Of a stand-in. While it is open, the port has the sockets of `listen`.
  std::shared_ptr<LoadingPort> loading_port;
  DumpOptions dump;
  jobs::JobOptions jobs;
  // Both may be empty. The node's thread calls the first when the node can take writes, and has the
  // users and parameters of these options. From then on it calls the second.
  std::function<void(world::World&)> on_ready;
  std::function<void()> each_second;
};

}  // namespace coterie::server
