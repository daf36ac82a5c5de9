// See rdb_survey.h.
#include "coterie/server/state/rdb_survey.h"

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/search/index.h"

namespace coterie::state {

namespace {

// In doubt, a stored hash counts as having one.
bool has_live_field_deadline(const Value& value, int64_t now_ms) {
  return value.has_field_deadlines() &&
         (value.is_stored() || value.hash().expiring_size() > value.hash().expired(now_ms));
}

// Redis does not start from a file with a library whose body fails.
bool needs_table_server_to_load(std::string_view source) {
  constexpr uint16_t level_without_it = first_level_of(Old::scripts_of_valkey) - 1;
  uint64_t steps = script::Limits::load_steps_max;
  return source.find("server") != source.npos && !Library::load(source, steps, level_without_it);
}

}  // namespace

bool is_exported(ValueType type, rdb::Target target) {
  if (type == ValueType::vector_set) return target.has_vector_sets();
  return type != ValueType::bloom_filter || target.has_bloom_filters();
}

void survey_key(const Record& record, uint8_t db, int64_t now_ms, rdb::Target target,
                rdb::Manifest& manifest) {
  using enum rdb::Remark::Kind;
  const auto remark = [&](rdb::Remark::Kind kind, std::string_view what) {
    manifest.name(kind, what, record.key(), db);
  };
  const Value& value = record.value;
  if (!is_exported(value.type(), target))
    return remark(left_out, value.is(ValueType::vector_set) ? "vector sets" : "Bloom filters");
  ++manifest.keys;
  if (target.is_coterie()) return;
  if (value.is(ValueType::bloom_filter))
    remark(note, "Bloom filters, which only Coterie can load (`coterie export` leaves them out)");
  if (value.is(ValueType::vector_set))
    remark(note, "vector sets, which are rounded as Redis rounds them");
  if (value.is(ValueType::json) && !target.has_documents())
    remark(changed, "JSON documents, which become strings without --modules json");
  if (!target.has_field_deadlines() && has_live_field_deadline(value, now_ms))
    remark(changed, "hashes whose fields no longer expire");
  if (!value.is(ValueType::stream)) return;
  using enum rdb::StreamFormat;
  const Stream& stream = value.stream().get();
  const rdb::StreamFormat format = target.stream_format(stream);
  if (format < redis_8_8 && rdb::format_for(stream) == redis_8_8)
    remark(changed, "streams whose released entries go to the consumer coterie-released");
  if (format < redis_8_6 && stream.producers.in_use())
    remark(changed, "streams that forget their idempotent producers");
}

Libraries survey_libraries(const Libraries& libraries, rdb::Target target,
                           rdb::Manifest& manifest) {
  using enum rdb::Remark::Kind;
  Libraries kept = libraries;
  for (uint64_t rank = 0; rank < libraries.size() && !target.has_lua_table_server(); ++rank) {
    const std::string_view name = libraries.at(rank).name.view(),
                           source = libraries.at(rank).source.view();
    if (!target.has_functions()) {
      manifest.name(left_out, "function libraries", name);
      kept.erase(name);
    } else if (needs_table_server_to_load(source)) {
      manifest.name(left_out, "function libraries that say `server` instead of `redis`", name);
      kept.erase(name);
    } else if (source.find("server.call") != source.npos ||
               source.find("server.pcall") != source.npos) {
      manifest.name(note, "function libraries that seem to call `server`, which Redis lacks", name);
    }
  }
  manifest.libraries = kept.size();
  return kept;
}

void survey_group(const StateData& state, rdb::Manifest& manifest) {
  using enum rdb::Remark::Kind;
  manifest.count(note, "the file lacks the tokens of FENCE", state.fences.size());
  manifest.count(note, "the file lacks the clients of ONCE", state.once.clients());
}

// Users and their limits are only counted, since the right to read all keys does not reveal them.
void survey_cluster(const StateData& state, rdb::Manifest& manifest) {
  using enum rdb::Remark::Kind;
  for (const auto& index : state.keyspace.indexes())
    manifest.name(note, "the file lacks search indexes", index->schema->name());
  if (state.feeds != nullptr) {
    for (const Feed& feed : state.feeds->all)
      manifest.name(note, "feeds, which become ordinary streams", feed.name, feed.db);
  }
  if (state.users != nullptr)
    manifest.count(note, "the file lacks users", count_users(state.users));
  if (state.user_limits != nullptr)
    manifest.count(note, "the file lacks limits of users", state.user_limits->by_name.size());
  if (state.quotas != nullptr)
    manifest.count(note, "the file lacks quotas", state.quotas->all.size());
  manifest.count(note, "the file lacks cached scripts", state.scripts.size());
  for (const ClusterSetting& setting : cluster_setting_table()) {
    if (setting.print(state.settings) != setting.print(state.settings.defaults()))
      manifest.name(note, "the file lacks changed settings", setting.name);
  }
}

}  // namespace coterie::state
