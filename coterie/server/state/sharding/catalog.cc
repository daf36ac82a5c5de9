// See catalog.h.
#include "coterie/server/state/sharding/catalog.h"

#include <algorithm>
#include <string>
#include <vector>

#include "coterie/base/codec.h"
#include "coterie/base/features.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::state {

// Not in the anonymous namespace, where the codec would not find it.
static bool operator==(const Quota& a, const Quota& b) {
  return a.name == b.name && a.prefix == b.prefix && a.db == b.db && a.bytes_max == b.bytes_max;
}

namespace {

struct Catalog {
  std::string users;                  // empty: none was ever changed
  std::vector<std::string> settings;  // name, value, name, value ...
  std::vector<std::string> libraries;
  std::vector<Quota> quotas;
  uint64_t script_flushes = 0;
  uint64_t time_resets_asked = 0;  // these two as in TimeResets
  uint64_t time_resets_catalog = 0;
  std::string import_owner, import_source;  // empty: no import is under way
  Payload voided_numbers = {};
  Payload indexes = {};
  bool is_standby = false, import_is_alone = false;

  static constexpr size_t wire_fields_min = 5;
};

struct StandbyCatalog {
  struct Limit {
    std::string user;
    int64_t connections_max = 0, request_rate = 0;
    std::string from;
    bool order_per_group = false;
  };

  std::string users;
  std::vector<Limit> limits;
  std::vector<std::string> settings;  // as in a Catalog
  std::vector<Quota> quotas;
  Payload indexes;
};

bool install_limits(StateData& state, const std::vector<StandbyCatalog::Limit>& limits) {
  UserLimits table;
  for (const StandbyCatalog::Limit& one : limits) {
    const std::string connections = std::to_string(one.connections_max),
                      rate = std::to_string(one.request_rate);
    const std::string_view options[] = {
        "CONNECTIONS", connections, "RATE",  rate,
        "FROM",        one.from,    "ORDER", one.order_per_group ? "GROUP" : "STRICT"};
    const Result<UserLimit> limit = changed_limit({}, options, state.feature_level);
    if (!limit || *limit == UserLimit() || one.user.empty() ||
        one.user.size() > UserLimits::name_bytes_max || limits.size() > UserLimits::count_max)
      return false;
    table.by_name.emplace(one.user, *limit);
  }
  state.user_limits =
      limits.empty() ? nullptr : std::make_shared<const UserLimits>(std::move(table));
  return true;
}

bool mirror_users(StateData& state, const std::string& encoded) {
  if (encoded.empty() && state.users == nullptr) return true;
  const Result<Users> primary = encoded.empty() ? Users::initial() : Users::decode(encoded);
  const Users& own = state.users != nullptr ? *state.users : Users::initial();
  std::optional<Users> next = primary ? own.replaced_by(*primary) : std::nullopt;
  if (!next) return false;
  state.users = std::make_shared<const Users>(*std::move(next));
  return true;
}

bool install_users(StateData& state, const std::string& encoded) {
  if (encoded.empty()) return true;
  const auto users = Users::decode_shared(encoded);
  if (users) state.users = *users;
  return users.has_value();
}

// Only a library that has changed is compiled.
bool install_libraries(StateData& state, const std::vector<std::string>& sources) {
  Libraries libraries;
  for (const std::string& source : sources) {
    const auto name = script::library_name(source);
    const Library* known = name ? state.libraries.find(*name) : nullptr;
    uint64_t steps_left = script::Limits::load_steps_max;
    const Result<Library> library = known != nullptr && known->source.view() == source
                                        ? *known
                                        : Library::load(source, steps_left);
    if (!library || !libraries.add(*library)) return false;
  }
  state.libraries = std::move(libraries);
  return true;
}

bool adopt_quotas(StateData& state, const std::vector<Quota>& wanted) {
  const std::vector<Quota> before =
      state.quotas != nullptr ? state.quotas->all : std::vector<Quota>();
  for (const Quota& old : before) {
    if (std::ranges::count(wanted, old.name, &Quota::name) == 0) delete_quota(state, old.name);
  }
  for (const Quota& quota : wanted) {
    if (std::find(before.begin(), before.end(), quota) != before.end()) continue;
    const std::string bytes = std::to_string(quota.bytes_max);
    const std::string db = std::to_string(quota.db.value_or(0));
    std::vector<std::string_view> words{quota.name, bytes};
    if (!quota.prefix.empty()) words.insert(words.end(), {"PREFIX", quota.prefix});
    if (quota.db) words.insert(words.end(), {"DB", db});
    if (!set_quota(state, words)) return false;
  }
  return true;
}

}  // namespace

Payload encode_catalog(const StateData& control) {
  Catalog catalog;
  if (control.users != nullptr) catalog.users = control.users->encode();
  for (const ClusterSetting& setting : stored_setting_table()) {
    // Where the leader of a data group should be is said by the map.
    if (setting.text_field == &ClusterSettings::prefer_zone ||
        setting.feature_level > control.feature_level)
      continue;
    catalog.settings.emplace_back(setting.name);
    catalog.settings.push_back(setting.print(control.settings));
  }
  for (uint64_t rank = 0; rank < control.libraries.size(); ++rank)
    catalog.libraries.emplace_back(control.libraries.at(rank).source.view());
  if (control.quotas != nullptr) catalog.quotas = control.quotas->all;
  catalog.script_flushes = control.shard->script_flushes;
  catalog.time_resets_asked = control.settings.time_resets.asked;
  catalog.time_resets_catalog = control.settings.time_resets.catalog;
  if (import_holds_expiry(control)) {
    catalog.import_owner = control.current_import->owner;
    catalog.import_source = control.current_import->source;
    catalog.is_standby = control.current_import->is_standby;
    catalog.import_is_alone = control.current_import->is_alone;
  }
  catalog.voided_numbers = control.shard->voided_numbers;
  catalog.indexes = encode_indexes(control.keyspace);
  return to_wire(catalog);
}

bool install_catalog(StateData& state, const Payload& contents) {
  const Result<Catalog> catalog = from_wire<Catalog>(contents);
  if (!catalog) return false;
  const std::vector<std::string_view> words(catalog->settings.begin(), catalog->settings.end());
  if (!state.settings.set(words, state.feature_level)) return false;
  if (!state.predates(Old::time_resets)) {
    state.settings.time_resets.asked = catalog->time_resets_asked;
    state.settings.time_resets.catalog = catalog->time_resets_catalog;
  }
  follow_import(state, catalog->import_owner, catalog->import_source, catalog->is_standby,
                catalog->import_is_alone);
  ShardState& shard = shard_for_write(state);
  shard.maxmemory_of_cluster = static_cast<uint64_t>(state.settings.maxmemory);
  share_maxmemory(state);
  if (std::exchange(shard.script_flushes, catalog->script_flushes) != catalog->script_flushes)
    state.scripts = {};
  if (!install_users(state, catalog->users) || !install_libraries(state, catalog->libraries) ||
      !adopt_quotas(state, catalog->quotas) || !install_indexes(state, catalog->indexes) ||
      !install_voided_numbers(state, catalog->voided_numbers))
    return false;
  // The control group has yet to reach this group's level, and will then grant it too.
  if (!state.predates(Old::true_estimate) && std::ranges::count(words, "memory-credit") == 0)
    grant_memory_credit(state);
  return true;
}

Payload encode_standby_catalog(const StateData& primary) {
  StandbyCatalog catalog;
  if (primary.users != nullptr) catalog.users = primary.users->encode();
  if (primary.user_limits != nullptr) {
    for (const auto& [user, limit] : primary.user_limits->by_name) {
      catalog.limits.push_back({user, limit.connections_max, limit.request_rate, limit.from.text(),
                                limit.order_per_group});
    }
  }
  // While an upgrade is under way, the standby may not know the settings of a later level either.
  const uint16_t level = std::max(primary.feature_level, baseline_level);
  for (const ClusterSetting& setting : cluster_setting_table()) {
    if (!is_copied_to_standby(setting) || setting.feature_level > level) continue;
    catalog.settings.emplace_back(setting.name);
    catalog.settings.push_back(setting.print(primary.settings));
  }
  if (primary.quotas != nullptr) catalog.quotas = primary.quotas->all;
  catalog.indexes = encode_indexes(primary.keyspace);
  return to_wire(catalog);
}

bool install_standby_catalog(StateData& standby, const Payload& contents) {
  const Result<StandbyCatalog> catalog = from_wire<StandbyCatalog>(contents);
  if (!catalog) return false;
  const std::vector<std::string_view> words(catalog->settings.begin(), catalog->settings.end());
  return standby.settings.set(words, standby.feature_level) &&
         mirror_users(standby, catalog->users) && install_limits(standby, catalog->limits) &&
         adopt_quotas(standby, catalog->quotas) && install_indexes(standby, catalog->indexes);
}

}  // namespace coterie::state
