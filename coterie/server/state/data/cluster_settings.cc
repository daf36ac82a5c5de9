// See cluster_settings.h.
#include "coterie/server/state/data/cluster_settings.h"

#include <algorithm>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/features.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr std::string_view policy_names[] = {"volatile-lru",   "volatile-lfu", "volatile-random",
                                             "volatile-ttl",   "allkeys-lru",  "allkeys-lfu",
                                             "allkeys-random", "noeviction"};

constexpr std::string_view pubsub_defaults[] = {"resetchannels", "allchannels"};

constexpr uint8_t bit_out_of_memory = 1, bit_has_ceiling = 2;  // of the first encoded byte
constexpr uint8_t bit_nominal_ceiling = 4, bit_tiering = 8;
constexpr uint8_t bit_has_erasure = 16, bit_has_drains = 32;
constexpr uint8_t bit_has_backups = 64;
constexpr uint8_t bit_has_time_resets = 128;

constexpr SettingSyntax fingerprint_bytes = syntax::bytes(4 << 20, int64_t{4} << 30);

constexpr SettingSyntax script_steps_of_level_4 = syntax::integer(10'000, 1'000'000'000);
// About what Redis does in ten seconds.
constexpr int64_t default_script_steps_of_level_5 = 5'000'000'000;

constexpr ClusterSetting of_pauses(std::string_view name, int64_t ClusterSettings::*field) {
  return {name, field, syntax::integer(), {}, first_level_of(Feature::cluster_pauses)};
}

Result<void> check_renamings(std::string_view list) {
  COTERIE_CHECK(parse_renamings(list));
  return {};
}

constexpr ClusterSetting of_record(std::string_view name, Feature feature,
                                   std::string ClusterSettings::*field) {
  const auto any_text = [](std::string_view) { return Result<void>(); };
  return {name, nullptr, {}, {}, first_level_of(feature), field, any_text};
}

// The first ones: they are stored as the others, but no client names or sees them.
constexpr size_t hidden_settings = 8;

constexpr ClusterSetting setting_table[] = {
    of_pauses("pause-mode", &ClusterSettings::pause_mode),
    of_pauses("pause-until", &ClusterSettings::pause_until_ms),
    of_pauses("pause-changes", &ClusterSettings::pause_changes),
    of_record("backup-job", Feature::jobs, &ClusterSettings::backup_job),
    of_record("standby-job", Feature::jobs, &ClusterSettings::standby_job),
    of_record("promotion", Feature::promotions, &ClusterSettings::promotion),
    {"standby-until",
     &ClusterSettings::standby_until_ms,
     syntax::integer(),
     {},
     first_level_of(Feature::promotions)},
    {renamed_commands_setting,
     nullptr,
     {},
     {},
     19,
     &ClusterSettings::renamed_commands,
     check_renamings},
    {"notify-keyspace-events", &ClusterSettings::notify_keyspace_events, syntax::event_classes},
    {"maxmemory", &ClusterSettings::maxmemory, syntax::bytes()},
    {"maxmemory-policy", &ClusterSettings::maxmemory_policy, syntax::one_of(policy_names)},
    {"maxmemory-samples", &ClusterSettings::maxmemory_samples, syntax::integer(1, 64)},
    {"lfu-log-factor", &ClusterSettings::lfu_log_factor, syntax::integer(0, INT32_MAX)},
    {"lfu-decay-time", &ClusterSettings::lfu_decay_time, syntax::integer(0, INT32_MAX)},
    {"script-steps-max", &ClusterSettings::script_steps_max,
     syntax::integer(10'000, 20'000'000'000)},
    {"script-steps-at-once",
     &ClusterSettings::script_steps_at_once,
     syntax::integer(10'000, 20'000'000'000),
     {},
     first_level_of(Old::script_kills)},
    {"functions-forget-state",
     &ClusterSettings::functions_forget_state,
     syntax::yes_or_no,
     {},
     first_level_of(Feature::stateless_libraries)},
    {"stream-node-max-entries", &ClusterSettings::stream_node_max_entries, syntax::integer()},
    {"stream-node-max-bytes", &ClusterSettings::stream_node_max_bytes, syntax::bytes()},
    {"stream-idmp-duration", &ClusterSettings::stream_idmp_duration, syntax::integer(1, 86'400)},
    {"stream-idmp-maxsize", &ClusterSettings::stream_idmp_maxsize, syntax::integer(1, 10'000)},
    {"hll-sparse-max-bytes", &ClusterSettings::hll_sparse_max_bytes, syntax::bytes()},
    {"once-memory", &ClusterSettings::once_memory, fingerprint_bytes, {}, 5},
    {"once-retention", &ClusterSettings::once_retention, syntax::integer(60, INT32_MAX), {}, 5},
    {"fence-memory", &ClusterSettings::fence_memory, fingerprint_bytes, {}, 5},
    {"view-memory", &ClusterSettings::view_memory, syntax::bytes(), {}, 8},
    {"json-delete-empty", &ClusterSettings::json_delete_empty, syntax::yes_or_no, {}, 11},
    {"memory-credit", &ClusterSettings::memory_credit, syntax::yes_or_no, {}, 12},
    {"acl-pubsub-default",
     &ClusterSettings::acl_pubsub_default,
     syntax::one_of(pubsub_defaults),
     {},
     6},
    {"erase-deleted-within",
     &ClusterSettings::erase_deleted_within,
     syntax::integer(0, INT32_MAX),
     {},
     first_level_of(Old::erasure)},
    {"search-default-dialect",
     &ClusterSettings::search_default_dialect,
     syntax::integer(1, 4),
     {},
     first_level_of(Old::compact_indexes)},
    {"search-timeout",
     &ClusterSettings::search_timeout,
     syntax::integer(0, INT32_MAX),
     {},
     first_level_of(Old::compact_indexes)},
    {"search-omit-unindexable",
     &ClusterSettings::search_omit_unindexable,
     syntax::yes_or_no,
     {},
     first_level_of(Feature::exact_search)},
    {"prefer-zone",
     nullptr,
     {},
     {},
     first_level_of(Old::zones),
     &ClusterSettings::prefer_zone,
     check_zone_name},
};

const ClusterSetting* find_setting_in(std::span<const ClusterSetting> table,
                                      std::string_view name) {
  if (name.empty()) return nullptr;
  for (const ClusterSetting& setting : table) {
    if (same_word(name, setting.name) || same_word(name, setting.alias)) return &setting;
  }
  return nullptr;
}

Result<void> add_value(SettingValues& values, std::string_view name, std::string_view text,
                       uint16_t feature_level = UINT16_MAX) {
  const ClusterSetting* setting = find_setting_in(setting_table, name);
  if (setting == nullptr || setting->feature_level > feature_level)
    return fail(Fault::invalid, setting_error(name, "no such setting"));
  ClusterSetting at_level = *setting;
  if (predates(feature_level, Old::large_script_budgets) &&
      setting->field == &ClusterSettings::script_steps_max)
    at_level.syntax = script_steps_of_level_4;
  const Result<std::string> value = at_level.canonical(text);
  if (!value) return fail(Fault::invalid, setting_error(name, value.error().message));
  if (!values.emplace(setting->name, *value).second)
    return fail(Fault::invalid, setting_error(name, "duplicate parameter"));
  return {};
}

Result<SettingValues> parse_values(std::span<const std::string_view> words,
                                   uint16_t feature_level) {
  if (words.size() % 2 != 0) return fail(Fault::invalid, "ERR syntax error");
  SettingValues values;
  for (size_t i = 0; i < words.size(); i += 2)
    COTERIE_CHECK(add_value(values, words[i], words[i + 1], feature_level));
  return values;
}

// REQUIRES: add_value() has taken them
void assign(ClusterSettings& settings, const SettingValues& values) {
  for (const auto& [name, text] : values) {
    const ClusterSetting& setting = *find_setting_in(setting_table, name);
    if (setting.text_field != nullptr) {
      settings.*setting.text_field = text;
    } else {
      settings.*setting.field = *setting.syntax.parse(text);
    }
  }
  if (settings.maxmemory == 0) settings.out_of_memory = false;
}

void encode_drains(const Drains& drains, snapshot::FrameWriter& out) {
  out.put_bytes(drains.cluster);
  out.put(static_cast<uint8_t>(drains.grace_seconds.size()));
  for (const auto& [target, seconds] : drains.grace_seconds) {
    out.put_bytes(target);
    out.put(static_cast<uint32_t>(seconds));
  }
}

bool decode_drains(snapshot::FrameReader& in, Drains& drains) {
  const std::string_view cluster = in.get_bytes();
  for (auto count = in.get<uint8_t>(); count > 0; --count) {
    const std::string_view target = in.get_bytes();
    const std::string grace = std::to_string(in.get<uint32_t>());
    const std::string_view words[] = {"drain", cluster, target, grace};
    if (!drains.change(words)) return false;
  }
  return true;
}

}  // namespace

Result<std::string> ClusterSetting::canonical(std::string_view text) const {
  if (text_field != nullptr) {
    if (!text.empty()) COTERIE_CHECK(check_text(text));
    return std::string(text);
  }
  COTERIE_TRY(value, syntax.parse(text));
  return syntax.print(value);
}

std::string ClusterSetting::print(const ClusterSettings& settings) const {
  return text_field != nullptr ? settings.*text_field : syntax.print(settings.*field);
}

std::string_view policy_name(EvictionPolicy policy) {
  return policy_names[static_cast<size_t>(policy)];
}

const ClusterSettings& default_cluster_settings(uint16_t feature_level) {
  static const ClusterSettings of_level_4, of_level_5 = [] {
    ClusterSettings settings;
    settings.defaults_level = 5;
    settings.script_steps_max = default_script_steps_of_level_5;
    return settings;
  }();
  static const ClusterSettings of_level_19 = [] {
    ClusterSettings settings = of_level_5;
    settings.defaults_level = first_level_of(Feature::redis_8_results);
    settings.json_delete_empty = 1;
    return settings;
  }();
  if (level_has(feature_level, Feature::redis_8_results)) return of_level_19;
  return predates(feature_level, Old::large_script_budgets) ? of_level_4 : of_level_5;
}

const ClusterSettings& ClusterSettings::defaults() const {
  return default_cluster_settings(defaults_level);
}

void ClusterSettings::raise_to(uint16_t level) {
  const ClusterSettings& next = default_cluster_settings(level);
  if (next.defaults_level <= defaults_level) return;
  for (const ClusterSetting& setting : setting_table) {
    const bool named = std::ranges::any_of(started_with, [&](const auto& of_node) {
      return of_node.second.contains(std::string(setting.name));
    });
    if (!named && setting.field != nullptr && this->*setting.field == defaults().*setting.field)
      this->*setting.field = next.*setting.field;
  }
  defaults_level = next.defaults_level;
}

std::span<const ClusterSetting> stored_setting_table() { return setting_table; }

std::span<const ClusterSetting> cluster_setting_table() {
  return stored_setting_table().subspan(hidden_settings);
}

const ClusterSetting* find_cluster_setting(std::string_view name) {
  return find_setting_in(cluster_setting_table(), name);
}

const ClusterSetting* find_stored_setting(std::string_view name) {
  return find_setting_in(stored_setting_table(), name);
}

Result<void> ClusterSettings::set(std::span<const std::string_view> words, uint16_t feature_level) {
  COTERIE_TRY(values, parse_values(words, feature_level));
  assign(*this, values);
  return {};
}

Result<void> ClusterSettings::set_at_start(std::span<const std::string_view> words,
                                           uint16_t feature_level) {
  const int64_t number = words.empty() ? 0 : parse_integer(words[0]).value_or(0);
  if (number <= 0) return fail(Fault::invalid, "ERR malformed node");
  const NodeId node(static_cast<uint64_t>(number));
  COTERIE_TRY(values, parse_values(words.subspan(1), feature_level));
  SettingValues changed = values;
  for (const auto& [name, before] : started_with[node]) {
    const ClusterSetting& setting = *find_setting_in(setting_table, name);
    if (values.contains(name)) {
      if (values.at(name) == before) changed.erase(name);
    } else if (setting.print(*this) == before) {
      changed[name] = setting.print(defaults());
    }
  }
  assign(*this, changed);
  started_with[node] = values;
  if (values.empty()) started_with.erase(node);
  return {};
}

std::string ClusterSettings::encode() const {
  if (*this == defaults()) return {};
  std::map<NodeId, SettingValues> all = started_with;  // and as node 0 those in force
  for (const ClusterSetting& setting : setting_table) {
    const bool changed = setting.text_field != nullptr
                             ? !(this->*setting.text_field).empty()
                             : this->*setting.field != defaults().*setting.field;
    if (changed) all[NodeId(0)].emplace(setting.name, setting.print(*this));
  }
  PayloadBuilder bytes;
  snapshot::FrameWriter out(bytes);
  const bool has_time_resets = time_resets != TimeResets();
  out.put(static_cast<uint8_t>(
      (out_of_memory ? bit_out_of_memory : 0) | (memory_ceiling > 0 ? bit_has_ceiling : 0) |
      (drains.empty() ? 0 : bit_has_drains) | (backups.taken_ms > 0 ? bit_has_backups : 0) |
      (has_time_resets ? bit_has_time_resets : 0) | (tiering ? bit_tiering : 0) |
      (ceiling_is_nominal ? bit_nominal_ceiling : 0) | (erasure_ms > 0 ? bit_has_erasure : 0)));
  if (memory_ceiling > 0) out.put(memory_ceiling);
  if (!drains.empty()) encode_drains(drains, out);
  if (backups.taken_ms > 0) {
    out.put(backups.taken_ms);
    out.put(backups.verified_ms);
  }
  if (has_time_resets) out.put_bytes(to_wire(time_resets).view());
  if (erasure_ms > 0) out.put(erasure_ms);
  for (const auto& [node, values] : all) {
    for (const auto& [name, text] : values) {
      out.put(uint64_t{node.value});
      out.put_bytes(name);
      out.put_bytes(text);
    }
  }
  return std::string(bytes.view());
}

Result<ClusterSettings> ClusterSettings::decode(std::string_view bytes, uint16_t level) {
  ClusterSettings settings = default_cluster_settings(level);
  snapshot::FrameReader in(bytes);
  const auto bits = in.get<uint8_t>();
  settings.out_of_memory = (bits & bit_out_of_memory) != 0;
  if ((bits & bit_has_ceiling) != 0) settings.memory_ceiling = in.get<uint64_t>();
  settings.ceiling_is_nominal = (bits & bit_nominal_ceiling) != 0;
  settings.tiering = (bits & bit_tiering) != 0;
  bool valid = (bits & bit_has_drains) == 0 || decode_drains(in, settings.drains);
  if ((bits & bit_has_backups) != 0) settings.backups = {in.get<int64_t>(), in.get<int64_t>()};
  if ((bits & bit_has_time_resets) != 0) {
    const auto resets = from_wire<TimeResets>(Payload::copy_of(in.get_bytes()));
    if (resets && resets->total_ms >= 0 && resets->revision_lead_ms >= 0 && resets->ahead_ms >= 0)
      settings.time_resets = *resets;
  }
  if ((bits & bit_has_erasure) != 0) settings.erasure_ms = in.get<int64_t>();
  while (valid && !in.at_end()) {
    const NodeId node(in.get<uint64_t>());
    const std::string_view name = in.get_bytes();
    valid = add_value(settings.started_with[node], name, in.get_bytes()).has_value();
  }
  assign(settings, settings.started_with[NodeId(0)]);
  settings.started_with.erase(NodeId(0));
  if (!valid || !in.ok() || settings.encode() != bytes)
    return fail(Fault::corrupt, "snapshot with malformed settings");
  return settings;
}

}  // namespace coterie::state
