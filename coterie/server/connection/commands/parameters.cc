// See parameters.h.
#include "coterie/server/connection/commands/parameters.h"

#include <algorithm>
#include <type_traits>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

namespace syntax = state::syntax;
using state::SettingSyntax;

// A field of Settings: an integer, a bool or an enumeration.
template <auto field>
Parameter number(std::string_view name, SettingSyntax form, std::string_view alias = {}) {
  return {name, alias,
          [form](const Settings& settings) {
            return form.print(static_cast<int64_t>(settings.*field));
          },
          [form](Settings& settings, std::string_view text) -> Result<void> {
            COTERIE_TRY(value, form.parse(text));
            settings.*field =
                static_cast<std::remove_reference_t<decltype(settings.*field)>>(value);
            return {};
          }};
}

Parameter failed_login_rate(SettingSyntax form) {
  Parameter parameter =
      number<&Settings::failed_login_rate_per_address>("failed-login-rate-per-address", form);
  parameter.set = [set_rate = parameter.set](Settings& settings,
                                             std::string_view text) -> Result<void> {
    COTERIE_CHECK(set_rate(settings, text));
    settings.failed_login_rate_given = true;
    return {};
  };
  return parameter;
}

Parameter feature_level_max(SettingSyntax form) {
  Parameter parameter = number<&Settings::feature_level_max>("feature-level-max", form);
  parameter.set = [form, set_level = parameter.set](Settings& settings,
                                                    std::string_view text) -> Result<void> {
    COTERIE_TRY(level, form.parse(text));
    if (level == 0 || level_has(static_cast<uint64_t>(level), Feature::baseline))
      return set_level(settings, text);
    return fail(Fault::invalid,
                fmt::format("argument must be 0, or at least {}: there is no way back to a version "
                            "before 0.5",
                            first_level_of(Feature::baseline)));
  };
  return parameter;
}

std::string remembered(const Settings& settings, std::string_view name, std::string_view initial) {
  const auto found = settings.without_effect.find(name);
  return found == settings.without_effect.end() ? std::string(initial) : found->second;
}

Parameter without_effect(std::string_view name, std::string_view initial, SettingSyntax form,
                         std::string_view alias = {}) {
  return {name, alias,
          [=](const Settings& settings) { return remembered(settings, name, initial); },
          [=](Settings& settings, std::string_view text) -> Result<void> {
            COTERIE_TRY(value, form.parse(text));
            settings.without_effect[name] = form.print(value);
            return {};
          }};
}

// `value`, unless the server knows better (Settings::config).
Parameter fixed(std::string_view name, const std::string& value, std::string_view alias = {}) {
  return {name, alias, [=](const Settings& settings) {
            for (const auto& [known, text] : settings.config ? settings.config() : ConfigTable{}) {
              if (known == name) return text;
            }
            return value;
          }};
}

// Test fixtures turn it off before they stop their server.
Parameter append_only() {
  return {
      .name = "appendonly",
      .get = [](const Settings& s) { return s.stand_in == StandIn::temporary ? "no" : "yes"; },
      .tolerates = [](const Settings& s,
                      std::string_view text) { return s.stand_in != StandIn::no && text == "no"; }};
}

std::vector<std::string_view> split(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    words.push_back(text.substr(0, text.find(' ')));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  return words;
}

Result<void> set_save(Settings& settings, std::string_view text) {
  const std::vector<std::string_view> words = split(text);
  const auto is_count = [](std::string_view word) { return state::parse_integer(word) >= 0; };
  if (words.size() % 2 != 0 || !std::ranges::all_of(words, is_count))
    return fail(Fault::invalid, "Invalid save parameters");
  if (!words.empty() && settings.stand_in == StandIn::temporary)
    return fail(Fault::invalid, std::string(temporary_data_error));
  settings.save_points = text;
  return {};
}

std::string output_limits(const Settings& settings) {
  return fmt::format("normal {} 0 0 slave 0 0 0 pubsub {} 0 0", settings.limits.output_bytes_max,
                     settings.limits.output_bytes_subscribed_max);
}

// Where Redis takes 0 for no limit, the default holds: everything has a limit.
size_t limit_or(int64_t bytes, size_t by_default) {
  return bytes == 0 ? by_default : static_cast<size_t>(bytes);
}

Result<void> set_output_limits(Settings& settings, std::string_view text) {
  const std::vector<std::string_view> words = split(text);
  if (words.size() % 4 != 0)
    return fail(Fault::invalid, "Wrong number of arguments in buffer limit configuration.");
  const ConnectionLimits defaults;
  for (size_t i = 0; i < words.size(); i += 4) {
    COTERIE_TRY(hard, syntax::bytes().parse(words[i + 1]));
    COTERIE_TRY(soft, syntax::bytes().parse(words[i + 2]));
    COTERIE_CHECK(syntax::integer().parse(words[i + 3]));
    if (soft != 0 && hard == 0)
      return fail(Fault::invalid, "soft limits have no effect: also give a hard limit");
    if (state::same_word(words[i], "normal")) {
      settings.limits.output_bytes_max = limit_or(hard, defaults.output_bytes_max);
    } else if (state::same_word(words[i], "pubsub")) {
      settings.limits.output_bytes_subscribed_max =
          limit_or(hard, defaults.output_bytes_subscribed_max);
    } else if (!state::same_word(words[i], "slave") && !state::same_word(words[i], "replica")) {
      return fail(Fault::invalid, "Invalid client class specified in buffer limit configuration.");
    }
  }
  return {};
}

std::string clients_memory(const Settings& settings) {
  const ConnectionLimits& limits = settings.limits;
  if (limits.clients_percent_max > 0) return fmt::format("{}%", limits.clients_percent_max);
  return std::to_string(limits.clients_bytes_max);
}

std::string clients_memory_for_file(const Settings& settings) {
  const ConnectionLimits& limits = settings.limits;
  return limits.clients_bytes_given || limits.clients_percent_max > 0 ? clients_memory(settings)
                                                                      : "0";
}

Result<void> set_clients_memory(Settings& settings, std::string_view text) {
  const bool percent = text.ends_with('%');
  const auto value = percent ? syntax::integer().parse(text.substr(0, text.size() - 1))
                             : syntax::bytes().parse(text);
  if (!value) return fail(Fault::invalid, "argument must be a memory or percent value");
  if (percent && *value > 100)
    return fail(Fault::invalid, "percentage argument must be less or equal to 100");
  settings.limits.clients_percent_max = percent ? static_cast<size_t>(*value) : 0;
  settings.limits.clients_bytes_given = !percent && *value != 0;
  settings.limits.clients_bytes_max =
      limit_or(percent ? 0 : *value, ConnectionLimits{}.clients_bytes_max);
  return {};
}

std::string percentiles(const Settings& settings) {
  return fmt::format("{}", fmt::join(settings.latency_percentiles, " "));
}

Result<void> set_percentiles(Settings& settings, std::string_view text) {
  settings.latency_percentiles.clear();
  for (const std::string_view word : split(text)) {
    const auto percent = state::parse_double(word);
    if (!percent || *percent < 0 || *percent > 100)
      return fail(Fault::invalid, "percentiles must be numbers from 0 to 100");
    settings.latency_percentiles.push_back(*percent);
  }
  return {};
}

// Clients split it into three numbers.
Result<void> set_redis_version(Settings& settings, std::string_view text) {
  std::string spaced(text);
  std::ranges::replace(spaced, '.', ' ');
  const auto is_number = [](std::string_view word) {
    const int64_t value = state::parse_integer(word).value_or(-1);
    return value >= 0 && value <= 255;
  };
  const std::vector<std::string_view> words = split(spaced);
  if (std::ranges::count(text, '.') != 2 || words.size() != 3 || text.ends_with(' ') ||
      !std::ranges::all_of(words, is_number))
    return fail(Fault::invalid,
                "a version is three numbers up to 255 with dots between them, such as 7.4.0");
  settings.redis_version = text;
  return {};
}

Result<void> set_allowed_clients(Settings& settings, std::string_view text) {
  COTERIE_TRY(list, AllowList::parse(text));
  settings.allowed_clients = std::move(list);
  return {};
}

std::string replicaof_value(const Settings& settings) {
  if (!settings.successor) return {};
  return fmt::format("{} {}", settings.successor->first, settings.successor->second);
}

std::string debug_access(const Settings& settings) {
  static constexpr const char* names[] = {"no", "local", "yes"};
  return names[static_cast<size_t>(settings.debug_access)];
}

std::vector<Parameter> node_parameters() {
  constexpr SettingSyntax per_address = syntax::integer(0, state::limit_number_max);
  static constexpr std::string_view lease_roles[] = {"off", "leader", "all"};
  return {
      number<&Settings::acl_log_length>("acllog-max-len", syntax::integer(0, acl_log_length_max)),
      {"allow-clients",
       {},
       [](const Settings& s) { return s.allowed_clients.text(); },
       set_allowed_clients},
      number<&Settings::clients_per_address_max>("maxclients-per-address", per_address),
      number<&Settings::request_rate_per_address>("request-rate-per-address", per_address),
      failed_login_rate(per_address),
      number<&Settings::eventual_backlog_bytes_max>("eventual-backlog-max",
                                                    syntax::bytes(0, 1 << 30)),
      feature_level_max(syntax::integer(0, UINT16_MAX)),
      number<&Settings::snapshot_compression>("snapshot-compression", syntax::yes_or_no),
      number<&Settings::read_leases>("read-leases", syntax::one_of(lease_roles)),
      number<&Settings::local_watch>("local-watch", syntax::yes_or_no),
      number<&Settings::busy_reply_ms>("busy-reply-threshold", syntax::integer(), "lua-time-limit"),
      {"client-output-buffer-limit", {}, output_limits, set_output_limits},
      number<&Settings::spike_ms>("latency-monitor-threshold", syntax::integer()),
      number<&Settings::latency_histograms>("latency-tracking", syntax::yes_or_no),
      {"latency-tracking-info-percentiles", {}, percentiles, set_percentiles},
      {"maxmemory-clients",
       {},
       clients_memory,
       set_clients_memory,
       nullptr,
       clients_memory_for_file},
      {"reported-redis-version",
       {},
       [](const Settings& s) { return s.redis_version; },
       set_redis_version},
      number<&Settings::slow_microseconds>("slowlog-log-slower-than", syntax::integer(-1)),
      number<&Settings::slow_log_length>("slowlog-max-len",
                                         syntax::integer(0, slow_log_length_max)),
      number<&Settings::idle_seconds_max>("timeout", syntax::integer(0, INT32_MAX)),
      number<&Settings::tracking_table_max_keys>("tracking-table-max-keys", syntax::integer()),
  };
}

std::vector<Parameter> parameters_without_effect() {
  static constexpr std::string_view sanitize[] = {"no", "yes", "clients"};
  constexpr SettingSyntax count = syntax::integer(), size = syntax::bytes();
  return {
      without_effect("hash-max-listpack-entries", "512", count, "hash-max-ziplist-entries"),
      without_effect("hash-max-listpack-value", "64", size, "hash-max-ziplist-value"),
      without_effect("list-max-listpack-size", "-2", syntax::integer(INT32_MIN, INT32_MAX),
                     "list-max-ziplist-size"),
      without_effect("list-compress-depth", "0", syntax::integer(0, INT32_MAX)),
      without_effect("set-max-intset-entries", "512", count),
      without_effect("set-max-listpack-entries", "128", count),
      without_effect("set-max-listpack-value", "64", size),
      without_effect("zset-max-listpack-entries", "128", count, "zset-max-ziplist-entries"),
      without_effect("zset-max-listpack-value", "64", size, "zset-max-ziplist-value"),
      without_effect("lazyfree-lazy-eviction", "yes", syntax::yes_or_no),
      without_effect("lazyfree-lazy-expire", "yes", syntax::yes_or_no),
      without_effect("lazyfree-lazy-server-del", "yes", syntax::yes_or_no),
      without_effect("lazyfree-lazy-user-del", "yes", syntax::yes_or_no),
      without_effect("lazyfree-lazy-user-flush", "yes", syntax::yes_or_no),
      without_effect("active-expire-effort", "1", syntax::integer(1, 10)),
      without_effect("activedefrag", "yes", syntax::yes_or_no),
      without_effect("activerehashing", "yes", syntax::yes_or_no),
      without_effect("dynamic-hz", "yes", syntax::yes_or_no),
      without_effect("hz", "10", syntax::integer(0, INT32_MAX)),
      without_effect("max-new-connections-per-cycle", "10", syntax::integer(1, INT32_MAX)),
      without_effect("maxmemory-eviction-tenacity", "10", syntax::integer(0, 100)),
      without_effect("repl-backlog-size", "1048576", syntax::bytes(1)),
      without_effect("rdbcompression", "yes", syntax::yes_or_no),
      without_effect("stop-writes-on-bgsave-error", "no", syntax::yes_or_no),
      without_effect("aof-use-rdb-preamble", "yes", syntax::yes_or_no),
      without_effect("auto-aof-rewrite-percentage", "100", syntax::integer(0, INT32_MAX)),
      without_effect("auto-aof-rewrite-min-size", "67108864", size),
      without_effect("no-appendfsync-on-rewrite", "no", syntax::yes_or_no),
      without_effect("tcp-keepalive", "300", syntax::integer(0, INT32_MAX)),
      without_effect("sanitize-dump-payload", "yes", syntax::one_of(sanitize)),
      {"save", {}, [](const Settings& s) { return s.save_points; }, set_save},
  };
}

std::vector<Parameter> fixed_parameters() {
  using std::to_string;
  return {
      {"aclfile", {}, [](const Settings& s) { return s.acl_file.path; }},
      fixed("appendfsync", "always"),
      append_only(),
      fixed("bind", ""),
      fixed("daemonize", "no"),
      fixed("databases", to_string(state::databases)),
      fixed("dir", ""),
      {"enable-debug-command", {}, debug_access},
      fixed("min-replicas-to-write", "0", "min-slaves-to-write"),
      fixed("port", "0"),
      fixed("replica-read-only", "no", "slave-read-only"),  // every node takes writes
      {"replicaof", "slaveof", replicaof_value},
      fixed("requirepass", ""),
      fixed("unixsocket", ""),
      fixed("unixsocketperm", "0"),
      {"client-query-buffer-limit",
       {},
       [](const Settings& s) { return to_string(s.limits.request.request_bytes_max); }},
      {"maxclients", {}, [](const Settings& s) { return to_string(s.limits.clients_max); }},
      {"protected-mode", {}, [](const Settings& s) { return s.protected_mode ? "yes" : "no"; }},
      {"proto-max-bulk-len",
       {},
       [](const Settings& s) { return to_string(s.limits.request.bulk_bytes_max); }},
  };
}

}  // namespace

std::string Parameter::value(const Settings& node, const state::ClusterSettings& cluster) const {
  return of_cluster != nullptr ? of_cluster->print(cluster) : get(node);
}

Result<void> Parameter::assign(std::string_view text, Settings& node,
                               state::SettingValues& cluster) const {
  if (text.size() > parameter_bytes_max)
    return fail(Fault::invalid,
                fmt::format("argument must have at most {} bytes", parameter_bytes_max));
  if (set) return set(node, text);
  if (of_cluster != nullptr) {
    COTERIE_TRY(parsed, of_cluster->canonical(text));
    cluster[std::string(name)] = parsed;
  } else if (text != get(node) && (tolerates == nullptr || !tolerates(node, text))) {
    return fail(Fault::invalid, "can't set immutable config");
  }
  return {};
}

std::span<const Parameter> parameters() {
  static const std::vector<Parameter> table = [] {
    std::vector<Parameter> all;
    for (const state::ClusterSetting& setting : state::cluster_setting_table())
      all.push_back({.name = setting.name, .alias = setting.alias, .of_cluster = &setting});
    for (const auto& part : {node_parameters(), parameters_without_effect(), fixed_parameters()})
      all.insert(all.end(), part.begin(), part.end());
    return all;
  }();
  return table;
}

const Parameter* find_parameter(std::string_view name) {
  if (name.empty()) return nullptr;
  for (const Parameter& parameter : parameters()) {
    if (state::same_word(name, parameter.name) || state::same_word(name, parameter.alias))
      return &parameter;
  }
  return nullptr;
}

}  // namespace coterie::server
