// The settings of a node's client connections: their limits, the password, and what CONFIG GET
// shows. CONFIG SET changes some of them (parameters.h).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/text/networks.h"
#include "coterie/base/time.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::server {

// See clients/input_budget.h.
struct InputLimits {
  size_t total_bytes_max = 256u << 20;  // of all clients; beyond: one at a time
  size_t free_bytes = 16u << 10;        // a client that holds no more may always send
  Duration turn_max = seconds(15);      // to complete a request, while the others wait
};

// See clients/output_budget.h.
struct OutputLimits {
  size_t total_bytes_max = size_t{2} << 30;  // of all clients; the node's memory limit lowers it
  size_t window_bytes = 64u << 20;   // of the replies that are expected for one client; likewise
  size_t free_bytes = 64u << 10;     // a client that has no more to read is not behind
  Duration pause_max = seconds(15);  // commands wait so long for a client that reads nothing
  Duration standstill_max = seconds(1);  // likewise if it cannot write, or if others wait too
};

// What a connection may cost. docs/internals/ARCHITECTURE.md, "Flow control", says what happens at each bound
// and what frees it. A limit that ends a connection says so to the client first where it can, and
// in the log.
struct ConnectionLimits {
  resp::RequestLimits request;           // beyond: a protocol error, closed
  size_t clients_max = 10'000;           // beyond: refused with an error
  size_t commands_per_turn_max = 1'024;  // beyond: the others first, then this one goes on
  // Of all connections that go on with what was held back; beyond: the rest in the next turn.
  size_t commands_resumed_per_turn_max = 4'096;

  // What the node itself frees, however slow the clients are: beyond, input waits.
  size_t unanswered_max = 16'384;  // commands of one connection under way
  size_t unanswered_bytes_max = 64u << 20;
  size_t pending_bytes_max = 128u << 20;   // of all connections: Gateway::pending_bytes
  size_t held_input_bytes_max = 1u << 20;  // read from one connection, and not yet begun
  InputLimits input;                       // of the incomplete requests of all connections

  // What only the clients free. They may be writing still and read afterwards, as every library's
  // pipeline does, so commands wait for them only for a while: beyond, a connection is closed.
  OutputLimits output;
  size_t output_bytes_max = 1u << 30;  // replies that one client has not taken
  // The same for a subscriber, who asked for it once and may be slow for ever. More than the
  // largest message.
  size_t output_bytes_subscribed_max = 64u << 20;
  size_t blocked_input_bytes_max = 64u
                                   << 20;  // sent behind a command that waits for others (BLPOP)
  // All of that, with what is queued after MULTI, watched and subscribed to, of all connections
  // together; beyond: the one with the most is closed.
  size_t clients_bytes_max = size_t{2} << 30;
  bool clients_bytes_given = false;  // then it replaces output.total_bytes_max
  size_t clients_percent_max = 0;    // of maxmemory: holds instead, if both are set

  // Beyond these a command is refused with an error that names the limit.
  size_t subscription_bytes_max = 256u << 20;  // of one connection, subscription_overhead for each
  // Of the different channels and patterns of all connections (Subscriptions::bytes). Not more than
  // the state keeps for a node. A memory ceiling lowers it to the node's share of the working memory.
  size_t subscribed_names_bytes_max = 256u << 20;
  size_t watched_max = 131'072;         // keys of one connection
  size_t watched_bytes_max = 8u << 20;  // their names
  // Queued after MULTI, as they are written into the log; with the watched keys they fit into an
  // entry.
  size_t transaction_bytes_max = 36u << 20;
  size_t transaction_memory_max = 256u << 20;  // what they take until EXEC
  size_t name_bytes_max = 1'024;               // CLIENT SETNAME, SETINFO
};

// What a subscription takes in memory beside its name, about.
inline constexpr size_t subscription_overhead = 256;

using ConfigTable = std::vector<std::pair<std::string, std::string>>;

inline constexpr size_t parameter_bytes_max = 1'024;  // of a value in CONFIG SET

// For CONFIG REWRITE.
struct ParameterValue {
  std::string_view name, alias;
  std::string text;
  bool is_default = false;
};
using RewriteFile = std::function<Result<void>(const std::vector<ParameterValue>&)>;

// The kind of Redis that a node appears as: docs/develop/cluster-and-sentinel.md.
enum class Personality {
  any,       // a single server in INFO, HELLO and ROLE, which also answers CLUSTER and SENTINEL
  single,    // and which sends no client to another node
  cluster,   // cluster mode, and followers say that they are replicas
  sentinel,  // followers say so too
};

class HostProcess;      // host_process.h
class Audit;            // audit.h
class TokenLogins;      // token_logins.h
class ProtectionBoard;  // protection.h

enum class DebugAccess : uint8_t { no, local, yes };  // who may send DEBUG

// Whether the node was started with Redis' settings, and whether those ask it to keep its data.
enum class StandIn : uint8_t { no, durable, temporary };
inline constexpr std::string_view temporary_data_error =
    "this node's data end with it, because it was started with save \"\" and appendonly no. Use "
    "`coterie backup` to keep them";

inline constexpr int64_t slow_log_length_max = 100'000;

// The file of --aclfile. The errors name it.
struct AclFile {
  std::string path;             // empty: there is none
  std::string text_at_start;    // see access/configured_start.h
  bool replaces_users = false;  // all of them, if the cluster does not know the node's last start
  bool may_be_edited = false;   // since the node has joined: see ConfiguredStart::is_in_doubt()
  std::function<Result<std::string>()> read;
  std::function<Result<void>(std::string_view text)> write;
  bool is_own_file() const { return static_cast<bool>(read); }  // else they are in a redis.conf
};

inline constexpr int64_t acl_log_length_max = 10'000;

struct Settings {
  ConnectionLimits limits;
  std::string password;        // empty: none is asked for
  bool protected_mode = true;  // without a password, clients from other machines are refused
  AclFile acl_file;
  int64_t acl_log_length = 128;
  std::string reset_default_user;  // the label of --reset-default-user; empty: none
  bool guards_start = false;       // see Logins::guards_start
  // As the node was started with them. They hold before the cluster has taken them over, and go before its own.
  std::string renamed_commands;
  AllowList allowed_clients;
  // Of each client address (tenants.h). 0: no limit.
  int64_t clients_per_address_max = 0;
  int64_t request_rate_per_address = 0;        // a second
  int64_t failed_login_rate_per_address = 20;  // a second
  bool failed_login_rate_given = false;        // false: that rate holds only once there are users
  Personality personality = Personality::any;
  StandIn stand_in = StandIn::no;
  std::string save_points;  // Redis' `save`. Only a stand-in obeys them
  // The server that REPLICAOF has told a lone stand-in to follow. It then serves no data.
  std::optional<std::pair<std::string, uint16_t>> successor;
  bool has_cluster_port = false;
  bool witness = false;  // this node is one, and refuses the commands that need data
  std::string sentinel_name = "mymaster";
  // A node that has known no leader for this long says that the primary is down.
  Duration election_patience = seconds(2);
  std::string version = "0.6.0";
  std::string build{};                  // how the program was compiled, for INFO; empty: not known
  std::string redis_version = "7.4.0";  // that HELLO and INFO report
  std::string listen;               // the address that clients connect to, for CLIENT LIST and INFO
  int64_t idle_seconds_max = 0;     // then a client is closed; 0: never
  uint64_t memory_limit_bytes = 0;  // that the process may use; 0: not known
  DebugAccess debug_access = DebugAccess::no;
  int64_t busy_reply_ms =
      5'000;  // behind a script that has run so long, clients get BUSY; 0: never
  int64_t slow_microseconds = 10'000;  // for the slow log; negative: there is none
  int64_t slow_log_length = 128;
  int64_t spike_ms = 0;  // for LATENCY; 0: no spikes are kept
  bool latency_histograms = true;
  std::vector<double> latency_percentiles = {50, 99, 99.9};  // that INFO shows
  HostProcess* process = nullptr;  // outlives the hub; nullptr: the node has none of its own
  Audit* audit = nullptr;          // outlives the clients; nullptr: there is no audit log
  TokenLogins* tokens = nullptr;   // likewise; nullptr: tokens are not accepted
  ProtectionBoard* protections = nullptr;      // outlives the hub; nullptr: nodes are not compared
  size_t tracking_table_max_keys = 1'000'000;  // 0: only the bytes are limited
  size_t tracking_table_bytes_max = 256u << 20;
  // As in node::NodeParameters.
  uint16_t feature_level_max = 0;
  uint64_t eventual_backlog_bytes_max = 32u << 20;
  bool snapshot_compression = true;
  uint8_t read_leases = 0;
  bool local_watch = false;
  std::map<std::string_view, std::string> without_effect;  // parameters that are only remembered
  std::string config_file;                                 // its path, for INFO
  RewriteFile rewrite_file;                                // empty: there is no configuration file
  std::function<ConfigTable()> config;    // what CONFIG GET shows beside the limits; may be empty
  std::function<std::string()> tls_info;  // the lines of INFO tls; may be empty
  std::function<void()> want_turn;  // asks for a turn soon: see Hub::turn; may be empty in tests
  std::function<void(const std::string&)> warn;  // a line for the node's log; may be empty
};

}  // namespace coterie::server
