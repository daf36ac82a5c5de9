// Makes the options of a node from flags and a configuration file: flags override the file, and the
// whole is checked before anything starts.
#pragma once

#include <span>
#include <string>

#include "cli/serve/config_file.h"
#include "coterie/base/result.h"
#include "coterie/server/node/messages/roster.h"
#include "coterie/server/serve/serve.h"

namespace coterie::cli {

inline constexpr size_t cluster_nodes_max = node::seats_max;
inline constexpr Duration election_timeout_least = milliseconds(100);
inline constexpr Duration election_timeout_most = seconds(10);
inline constexpr uint64_t clients_most = 1'000'000;
inline constexpr uint64_t io_threads_max = 16;

// Every setting as the text that was given for it; empty: not given.
struct ServeSettings {
  std::string node = "1";
  std::string cluster;
  std::string join;
  std::string join_password_file;
  std::string join_ca_cert_file;
  std::string join_cert_file;
  std::string join_key_file;
  std::string read_replica = "false";
  std::string witness = "false";
  std::string set_aside_when_removed = "false";
  std::string listen = "127.0.0.1:7379";
  std::string unixsocket;
  std::string unixsocketperm;
  std::string unixsocketgroup;
  std::string http = "127.0.0.1:7479";
  std::string cluster_port;
  std::string tls_dir;
  std::string tls_cert_file;
  std::string tls_key_file;
  std::string tls_key_file_pass;
  std::string tls_ca_cert_file;
  std::string tls_auth_clients;
  std::string tls_auth_clients_user;
  std::string tls_mode;
  std::string tls_protocols;
  std::string tls_ciphers;
  std::string tls_ciphersuites;
  std::string tls_handshake_timeout;
  std::string peer_listen;
  std::string tls_peer_cert_file;
  std::string tls_peer_key_file;
  std::string tls_peer_ca_cert_file;
  std::string tls_peer_mode;  // empty: required, if there are files
  std::string announce;
  std::string announce_http;
  std::string announce_cluster_port;
  std::string announce_peer;
  std::string peer_routes;
  std::string zone;
  std::string prefer_zone;
  std::string peer_compression = "auto";
  std::string data;  // empty: ./coterie-data/NODE
  std::string fsync = "always";
  std::string disk_io = "direct";
  std::string encryption_key_file;
  std::string encryption_key_command;
  std::string encryption_previous_key_file;
  std::string request_timeout = "10s";
  std::string election_timeout = "300ms";
  std::string maxclients = "10000";
  std::string maxclients_per_address;
  std::string request_rate_per_address;
  std::string failed_login_rate_per_address;
  std::string allow_clients;
  std::string allow_http;
  std::string allow_peers;
  std::string io_threads = "1";
  std::string io_uring = "auto";
  std::string memory_limit;
  std::string tiering = "no";
  std::string tiering_cache;
  std::string maxmemory;
  std::string maxmemory_policy;
  std::string notify_keyspace_events;
  std::string eventual_backlog_max;
  std::string eventual_accept_loss = "false";
  std::string tiering_accept_loss = "false";
  std::string feature_level_max;
  std::string snapshot_compression;
  std::string read_leases;
  std::map<std::string, std::string> parameters;  // the others of CONFIG SET
  std::string requirepass;
  std::string requirepass_file;
  std::string aclfile;
  std::string users_from = "auto";
  std::string reset_default_user;
  std::string renamed_commands;
  std::string jwt_keys_file;
  std::string jwt_issuer;
  std::string jwt_audience;
  std::string jwt_user_claim = "sub";
  std::string jwt_users;
  std::string jwt_clock_leeway = "5s";
  std::string http_auth = "auto";
  std::string key_browser = "no";
  std::string audit_log;
  std::string audit_accept_loss = "false";
  std::string backup_to;
  std::string backup_retain;
  std::string backup_verify_every;  // empty: 1d
  std::string backup_key_file;
  std::string backup_key_command;
  std::string standby_of;
  std::string personality = "any";
  std::string sentinel_name = "mymaster";
  std::string log_level = "info";
  std::string log_format = "text";
  std::string enable_debug_command = "no";
  std::string insecure_network = "false";
  std::string drop_safeguards;
  std::string accept_differing_replicas = "false";
};

// A name, the member it sets, and what the help says of it.
struct ServeSetting {
  const char* name;
  std::string ServeSettings::*member;
  const char* value;
  const char* help;
  const char* heading = nullptr;  // of the section of the help that begins with this setting
};
extern const std::span<const ServeSetting> serve_settings;

// Puts what the file says into `settings`. REQUIRES: parse_config() gave `config`
void apply_config(const Settings& config, ServeSettings& settings);

// The options, or in one line what is wrong and what to do. Fault::not_found: the password's file.
// `remark`, if given: what is allowed and hardly meant; empty: nothing.
Result<server::ServeOptions> check_serve_settings(const ServeSettings& settings,
                                                  std::string* remark = nullptr);

// A folder or file that was named. Only a shell makes a home of '~'; what is there by that very
// name is meant.
Result<std::string> parse_path(std::string_view flag, const std::string& text);

// "true" or "false", in any case.
Result<bool> parse_switch(std::string_view flag, std::string_view text);

// HOST:PORT, or HOST alone with the port `usual`.
Result<world::HostPort> parse_host(std::string_view flag, std::string_view given, uint16_t usual);

// The value of --cluster, or of another flag of that form; empty text names no node.
Result<std::map<NodeId, world::HostPort>> parse_cluster(std::string_view given,
                                                        const std::string& flag = "--cluster");

// "10s", "500ms", "2m"; more than nothing, 1000 days at most.
Result<Duration> parse_duration(std::string_view text);

}  // namespace coterie::cli
