// See serve_options.h.
#include "cli/serve/serve_options.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <optional>
#include <tuple>

#include <fmt/format.h>

#include "cli/common/files.h"
#include "cli/common/in_context.h"
#include "cli/operate/own_node.h"
#include "cli/serve/encryption_options.h"
#include "cli/serve/job_options.h"
#include "cli/serve/join_options.h"
#include "cli/serve/limit_options.h"
#include "cli/serve/listen_options.h"
#include "cli/serve/login_options.h"
#include "cli/serve/memory_options.h"
#include "cli/serve/peer_tls_options.h"
#include "cli/serve/tls_folder.h"
#include "cli/serve/tls_options.h"
#include "cli/serve/user_options.h"
#include "cli/serve/zone_options.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/access/protection.h"
#include "coterie/server/connection/commands/parameters.h"

namespace coterie::cli {

namespace {

Result<uint64_t> parse_number(std::string_view text, std::string_view what,
                              uint64_t most = 65'535) {
  auto number = read_whole_number(text);
  if (!number) return fail(Fault::invalid, fmt::format("{} {}", what, number.error().message));
  if (*number >= 1 && *number <= most) return number;
  return fail(Fault::invalid,
              fmt::format("{} '{}' is not a number from 1 to {}", what, text, most));
}

template <class T>
Result<T> one_of(std::string_view flag, const std::string& text,
                 std::initializer_list<std::pair<const char*, T>> all) {
  std::string names;
  for (const auto& [name, value] : all) {
    if (text == name) return value;
    names += fmt::format("{}{}", names.empty() ? "" : "|", name);
  }
  return fail(Fault::invalid, fmt::format("{}: '{}' is not one of {}", flag, text, names));
}

Result<Password> read_password(const ServeSettings& settings) {
  if (settings.requirepass_file.empty()) return Password{settings.requirepass, {}};
  if (!settings.requirepass.empty()) {
    return fail(Fault::invalid, "--requirepass and --requirepass-file exclude each other");
  }
  COTERIE_TRY(path, parse_path("--requirepass-file", settings.requirepass_file));
  return in_context("--requirepass-file", read_password_file(path));
}

Result<void> parse_client_io(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_CHECK(parse_number(settings.io_threads, "--io-threads", io_threads_max));
  COTERIE_TRY(io_uring,
              one_of<bool>("--io-uring", settings.io_uring, {{"auto", true}, {"off", false}}));
  options.io_uring = io_uring;
  return {};
}

Result<void> parse_timeouts(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(request, in_context("--request-timeout", parse_duration(settings.request_timeout)));
  options.request_timeout = request;
  COTERIE_TRY(election,
              in_context("--election-timeout", parse_duration(settings.election_timeout)));
  if (election < election_timeout_least || election > election_timeout_most) {
    return fail(Fault::invalid,
                fmt::format("--election-timeout: '{}' is out of range: give {}ms to {}s",
                            settings.election_timeout, election_timeout_least.ms(),
                            election_timeout_most.ms() / 1'000));
  }
  options.election_timeout = election;
  // Only for tests. As a variable it also reaches the nodes that other programs start.
  const char* tolerated = std::getenv("COTERIE_TOLERATED_SILENCE");
  if (tolerated == nullptr || *tolerated == '\0') return {};
  const Result<Duration> silence = parse_duration(tolerated);
  if (!silence || *silence > election_timeout_most) {
    return fail(Fault::invalid,
                fmt::format("$COTERIE_TOLERATED_SILENCE: give a time of at most {}s",
                            election_timeout_most.ms() / 1'000));
  }
  options.tolerated_silence = *silence;
  return {};
}

// As typed or written, but for what means nothing: blanks around a value, capital letters in a
// word.
ServeSettings without_slips(ServeSettings settings) {
  for (std::string ServeSettings::*value :
       {&ServeSettings::node, &ServeSettings::listen, &ServeSettings::request_timeout,
        &ServeSettings::election_timeout, &ServeSettings::maxclients, &ServeSettings::io_threads})
    settings.*value = without_blanks(settings.*value);
  for (std::string ServeSettings::*word :
       {&ServeSettings::http, &ServeSettings::fsync, &ServeSettings::disk_io,
        &ServeSettings::io_uring, &ServeSettings::log_level, &ServeSettings::log_format,
        &ServeSettings::enable_debug_command, &ServeSettings::insecure_network,
        &ServeSettings::set_aside_when_removed})
    settings.*word = in_lower_case(without_blanks(settings.*word));
  return settings;
}

Result<void> parse_accepted_risks(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_CHECK(parse_switch("--insecure-network", settings.insecure_network));
  COTERIE_TRY(dropped, server::parse_safeguards(settings.drop_safeguards));
  options.dropped_safeguards = dropped;
  for (const auto& [flag, text, accepts] :
       {std::tuple{"--eventual-accept-loss", &settings.eventual_accept_loss,
                   &options.accepts_damaged_backlog},
        std::tuple{"--tiering-accept-loss", &settings.tiering_accept_loss,
                   &options.accepts_lost_values},
        std::tuple{"--audit-accept-loss", &settings.audit_accept_loss, &options.accepts_audit_loss},
        std::tuple{"--accept-differing-replicas", &settings.accept_differing_replicas,
                   &options.accepts_differences}}) {
    COTERIE_TRY(is_given, parse_switch(flag, *text));
    *accepts = is_given;
  }
  return {};
}

// What can be reached from other machines without a password must have been allowed to.
Result<void> check_exposure(const ServeSettings& settings, const server::ServeOptions& options) {
  if (settings.insecure_network == "true") return {};
  const auto refuse = [](std::string_view what, const world::HostPort& address,
                         std::string_view harm) {
    return fail(
        Fault::invalid,
        fmt::format("{} {} can be reached from other machines, without encryption and password: "
                    "{}. If only you can reach that network, add --insecure-network",
                    what, address.text(), harm));
  };
  const std::string everything = fmt::format(
      "whoever reaches it can read and change everything, unless you {}",
      options.peer_credentials ? "remove --tls-peer-mode optional" : "give --tls-peer-cert-file");
  const bool peers_protected = options.peer_credentials && !options.peer_tls_optional;
  if (const auto own = options.cluster.find(options.node);
      !peers_protected && own != options.cluster.end() && !world::is_loopback(own->second.host)) {
    return refuse(settings.cluster.empty() ? "the peer address" : "--cluster: this node's address",
                  own->second, everything);
  }
  if (!peers_protected && options.peer_listen && !world::is_loopback(options.peer_listen->host))
    return refuse("--peer-listen", *options.peer_listen, everything);
  if (!options.http.host.empty() && !world::is_loopback(options.http.host) &&
      !http_is_protected(options)) {
    return refuse("--http", options.http, "whoever reaches it can see the cluster's state");
  }
  return {};
}

Result<void> parse_personality(const ServeSettings& settings, server::ServeOptions& options) {
  using enum server::Personality;
  COTERIE_TRY(
      personality,
      one_of<server::Personality>(
          "--personality", settings.personality,
          {{"any", any}, {"single", single}, {"cluster", cluster}, {"sentinel", sentinel}}));
  options.personality = personality;
  const std::string& name = settings.sentinel_name;
  if (name.empty() ||
      std::any_of(name.begin(), name.end(), [](char c) { return c < '!' || c > '~'; }))
    return fail(
        Fault::invalid,
        fmt::format("--sentinel-name must be one word of printable ASCII characters, not '{}'",
                    readable(name)));
  options.sentinel_name = name;
  return {};
}

Result<void> check_parameters(const ServeSettings& settings, server::ServeOptions& options) {
  std::map<std::string, std::string> given = settings.parameters;
  for (const ServeSetting& setting : serve_settings) {
    if (state::find_cluster_setting(setting.name) != nullptr && !(settings.*setting.member).empty())
      given[setting.name] = settings.*setting.member;
  }
  for (const auto& [name, text] : {std::pair{"eventual-backlog-max", settings.eventual_backlog_max},
                                   std::pair{"feature-level-max", settings.feature_level_max},
                                   std::pair{"snapshot-compression", settings.snapshot_compression},
                                   std::pair{"read-leases", settings.read_leases}}) {
    if (!text.empty()) given[name] = text;
  }
  for (const auto& [name, text] : given) {
    const server::Parameter& parameter = *server::find_parameter(name);
    if (name != parameter.name && given.contains(std::string(parameter.name))) {
      return fail(Fault::invalid,
                  fmt::format("--{} is another name for {}: give only one", name, parameter.name));
    }
    const bool is_name =
        parameter.of_cluster != nullptr && parameter.of_cluster->text_field != nullptr;
    const std::string_view value = text == "true" && !is_name    ? "yes"
                                   : text == "false" && !is_name ? "no"
                                                                 : without_blanks(text);
    const auto valid = parameter.assign(value, options.node_parameters, options.cluster_parameters);
    if (valid) continue;
    std::string why = valid.error().message;  // in the words of Redis, which give no example
    if (why.starts_with("argument must be a memory"))
      why += ", such as 2gb or 1500mb (a whole number; kb, mb and gb are KiB, MiB and GiB)";
    return fail(Fault::invalid, fmt::format("--{}: '{}': {}", name, text, why));
  }
  return {};
}

// What others are told of a listener at `bound`. A wildcard is no address for them: the host by
// which the other nodes know this one is.
Result<world::HostPort> advertised(std::string_view flag, const std::string& given,
                                   world::HostPort bound, const server::ServeOptions& options) {
  if (given.empty()) {
    const auto own = options.cluster.find(options.node);
    if (is_wildcard_host(bound.host) && own != options.cluster.end()) bound.host = own->second.host;
    return bound;
  }
  COTERIE_TRY(address, parse_host(flag, given, bound.port));
  if (!is_wildcard_host(address.host)) return address;
  return fail(Fault::invalid,
              fmt::format("{}: nobody can connect to {}: give the name or the address at which "
                          "others reach this node",
                          flag, address.host));
}

// REQUIRES: `options` has its other addresses
Result<void> parse_cluster_port(const ServeSettings& settings, server::ServeOptions& options) {
  const std::string_view given = without_blanks(settings.cluster_port);
  const std::string_view announced = without_blanks(settings.announce_cluster_port);
  if (given.empty() && announced.empty()) return {};
  if (given.empty()) return fail(Fault::invalid, "--announce-cluster-port needs --cluster-port");
  COTERIE_TRY(port, given == "0" ? Result<uint64_t>(0) : parse_number(given, "--cluster-port"));
  const auto port_of = [](const world::ListenAddress& one) -> uint64_t { return one.place.port; };
  if (port != 0 && std::ranges::count(options.listen.tcp, port, port_of) > 0) {
    return fail(
        Fault::invalid,
        fmt::format("--cluster-port: {} is the port of --listen: choose another one", port));
  }
  options.listen.cluster_port = static_cast<uint16_t>(port);
  if (announced.empty()) return {};
  COTERIE_TRY(outer, parse_number(announced, "--announce-cluster-port"));
  options.advertised_cluster_port = static_cast<uint16_t>(outer);
  return {};
}

// REQUIRES: `options` has its node and its cluster
Result<void> parse_addresses(const ServeSettings& settings, server::ServeOptions& options) {
  COTERIE_TRY(listen, parse_client_addresses(settings));
  options.listen = std::move(listen);
  COTERIE_CHECK(parse_peer_address(settings, options));
  COTERIE_TRY(for_clients,
              advertised("--announce", settings.announce, options.listen.first(), options));
  options.advertised_listen = for_clients;
  options.http = options.advertised_http = {};
  if (settings.http != "off") {
    COTERIE_TRY(http, in_context("--http", world::parse_host_port(settings.http)));
    options.http = http;
    COTERIE_TRY(for_people, advertised("--announce-http", settings.announce_http, http, options));
    options.advertised_http = for_people;
  }
  COTERIE_CHECK(parse_cluster_port(settings, options));
  if (without_blanks(settings.peer_listen).empty()) return {};
  COTERIE_TRY(peers, parse_host("--peer-listen", settings.peer_listen,
                                options.cluster.at(options.node).port));
  if (peers.port == 0)
    return fail(Fault::invalid,
                "--peer-listen: the other nodes cannot connect to port 0: choose a port");
  options.peer_listen = peers;
  return {};
}

}  // namespace

Result<bool> parse_switch(std::string_view flag, std::string_view text) {
  const std::string word = readable(in_lower_case(without_blanks(text)));
  return one_of<bool>(flag, word, {{"true", true}, {"false", false}});
}

Result<world::HostPort> parse_host(std::string_view flag, std::string_view given, uint16_t usual) {
  const std::string text(without_blanks(given));
  if (!text.empty() && text.find_first_not_of("0123456789") == std::string::npos) {
    return fail(
        Fault::invalid,
        fmt::format("{}: found only the number {}, expected HOST or HOST:PORT", flag, text));
  }
  const bool has_port = text.find(':') != std::string::npos && !text.ends_with(']');
  return in_context(flag,
                    world::parse_host_port(has_port ? text : fmt::format("{}:{}", text, usual)));
}

Result<std::string> parse_path(std::string_view flag, const std::string& text) {
  std::error_code error;
  if (text.empty() || std::filesystem::exists(text, error)) return text;
  const std::string path(without_blanks(text));
  if (!path.starts_with("~")) return path;
  const char* home = std::getenv("HOME");
  return fail(Fault::invalid, fmt::format("{}: '{}' is not an absolute path: write {}{}", flag,
                                          path, home == nullptr ? "/..." : home, path.substr(1)));
}

// Commas part the nodes, or semicolons or blanks: no address has any of these.
Result<std::map<NodeId, world::HostPort>> parse_cluster(std::string_view given,
                                                        const std::string& flag) {
  constexpr std::string_view blanks = " \t\n", between = ",; \t\n";
  std::string plain;  // without blanks around the equals signs
  for (const char c : given) {
    const bool blank = blanks.find(c) != std::string_view::npos;
    while (c == '=' && !plain.empty() && blanks.find(plain.back()) != std::string_view::npos)
      plain.pop_back();
    if (!blank || !plain.ends_with('=')) plain += c;
  }
  std::string_view text = plain;
  std::map<NodeId, world::HostPort> nodes;
  while (!text.empty()) {
    const std::string item(text.substr(0, text.find_first_of(between)));
    text.remove_prefix(std::min(text.size(), item.size() + 1));
    if (item.empty()) continue;
    const size_t equals = item.find('=');
    if (equals == std::string::npos) {
      return fail(Fault::invalid,
                  fmt::format("{}: '{}' is not NODE=HOST:PORT, as in 1=10.0.0.1:7579", flag, item));
    }
    COTERIE_TRY(number, parse_number(item.substr(0, equals), flag + ": node"));
    COTERIE_TRY(address, in_context(flag, world::parse_host_port(item.substr(equals + 1))));
    if (address.port == 0) {
      return fail(Fault::invalid,
                  fmt::format("{}: '{}' needs a port, so that the other nodes can connect to it",
                              flag, item));
    }
    for (const auto& [other, taken] : nodes) {
      if (taken == address) {
        return fail(Fault::invalid,
                    fmt::format("{}: nodes {} and {} have the same address", flag, other, number));
      }
    }
    if (!nodes.emplace(NodeId(number), address).second) {
      return fail(Fault::invalid, fmt::format("{} names node {} twice", flag, number));
    }
  }
  if (nodes.size() > cluster_nodes_max) {
    return fail(Fault::invalid, fmt::format("{} names {} nodes; {} at most", flag, nodes.size(),
                                            cluster_nodes_max));
  }
  return nodes;
}

Result<Duration> parse_duration(std::string_view text) {
  constexpr Duration most = seconds(86'400'000);
  auto duration = read_duration(text);
  if (!duration || (duration->ns > 0 && *duration <= most)) return duration;
  return fail(Fault::invalid,
              fmt::format("'{}' is out of range: more than 0, and at most 1000 days", text));
}

void apply_config(const Settings& config, ServeSettings& settings) {
  for (const auto& [name, value] : config) {
    const auto setting = std::ranges::find(serve_settings, name, &ServeSetting::name);
    const bool has_flag = setting != serve_settings.end();
    (has_flag ? settings.*setting->member : settings.parameters[name]) = value.text;
  }
}

Result<server::ServeOptions> check_serve_settings(const ServeSettings& given, std::string* remark) {
  COTERIE_TRY(numbered, with_own_node(without_slips(given), own_host_name()));
  COTERIE_TRY(settings, with_tls_folder(std::move(numbered)));
  server::ServeOptions options;
  COTERIE_TRY(node, parse_number(settings.node, "--node"));
  options.node = NodeId(node);
  COTERIE_TRY(cluster, parse_cluster(settings.cluster));
  if (!cluster.empty() && !cluster.contains(options.node)) {
    return fail(Fault::invalid, fmt::format("--cluster does not name node {}: add {}=HOST:PORT, or "
                                            "give this node's number with --node",
                                            node, node));
  }
  options.cluster = std::move(cluster);
  COTERIE_TRY(routes, parse_cluster(settings.peer_routes, "--peer-routes"));
  options.peer_routes = std::move(routes);
  COTERIE_CHECK(parse_addresses(settings, options));
  COTERIE_TRY(data, parse_path("--data", settings.data));
  options.data = data.empty() ? fmt::format("./coterie-data/{}", node) : data;
  using store::FsyncMode;
  COTERIE_TRY(fsync, one_of<FsyncMode>("--fsync", settings.fsync,
                                       {{"always", FsyncMode::always},
                                        {"interval", FsyncMode::interval},
                                        {"never", FsyncMode::never}}));
  options.fsync = fsync;
  COTERIE_CHECK(parse_personality(settings, options));
  COTERIE_CHECK(parse_timeouts(settings, options));
  COTERIE_TRY(clients_max, parse_number(settings.maxclients, "--maxclients", clients_most));
  options.clients_max = clients_max;
  COTERIE_CHECK(parse_client_io(settings, options));
  COTERIE_CHECK(parse_memory(settings, options));
  COTERIE_TRY(direct_io,
              one_of<bool>("--disk-io", settings.disk_io, {{"direct", true}, {"buffered", false}}));
  options.direct_io = direct_io;
  COTERIE_TRY(password, read_password(settings));
  options.password = password.text;
  if (remark != nullptr) *remark = password.remark;
  using world::LogLevel;
  COTERIE_TRY(level, one_of<LogLevel>("--log-level", settings.log_level,
                                      {{"debug", LogLevel::debug},
                                       {"info", LogLevel::info},
                                       {"warning", LogLevel::warning},
                                       {"error", LogLevel::error}}));
  options.log_level = level;
  using server::LogFormat;
  COTERIE_TRY(format, one_of<LogFormat>("--log-format", settings.log_format,
                                        {{"text", LogFormat::text}, {"json", LogFormat::json}}));
  options.log_format = format;
  using enum server::DebugAccess;
  COTERIE_TRY(debug,
              one_of<server::DebugAccess>("--enable-debug-command", settings.enable_debug_command,
                                          {{"no", no}, {"local", local}, {"yes", yes}}));
  options.debug_access = debug;
  COTERIE_CHECK(parse_accepted_risks(settings, options));
  COTERIE_CHECK(parse_tls(settings, options));
  COTERIE_CHECK(parse_peer_tls(settings, options));
  COTERIE_CHECK(parse_join(settings, options));
  COTERIE_CHECK(check_limit_settings(settings, options));
  COTERIE_CHECK(parse_zone_options(settings, options));
  COTERIE_CHECK(parse_login_options(settings, options));
  COTERIE_CHECK(check_parameters(settings, options));
  COTERIE_CHECK(parse_user_options(settings, options));
  COTERIE_CHECK(check_exposure(settings, options));
  COTERIE_CHECK(parse_encryption(settings, options));
  COTERIE_CHECK(parse_job_options(settings, options));
  return options;
}

}  // namespace coterie::cli
