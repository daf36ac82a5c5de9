// See import_record.h.
#include "coterie/server/state/data/import_record.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "coterie/server/state/data/standby.h"

namespace coterie::state {

uint64_t keys_of_all_databases(const StateData& state) {
  uint64_t keys = 0;
  for (uint8_t db = 0; db < databases; ++db) keys += state.keyspace.size(db, state.now_ms);
  return keys;
}

std::string_view barred_write_error(const StateData& state) {
  if (is_standby(state)) return standby_error;
  return "READONLY an import is under way, which could overwrite this write: let it finish, or "
         "give it up with COTERIE IMPORT END";
}

ImportRecord import_record_now(const StateData& state) {
  ImportRecord record = state.current_import == nullptr ? ImportRecord() : *state.current_import;
  if (state.current_import == nullptr ||
      (state.shard == nullptr && record.revision != state.revision))
    record.shared = true;
  if (record.has_lapsed(state.now_ms)) record.position.clear();
  return record;
}

void reply_import_status(const StateData& state, const ImportTarget& target, ReplyBuilder& reply) {
  const ImportRecord record = import_record_now(state);
  const std::pair<std::string_view, std::string_view> texts[] = {
      {"source", record.source}, {"position", record.position}, {"failure", record.failure}};
  const std::pair<std::string_view, uint64_t> numbers[] = {
      {"failed", record.failed},
      {"shared", record.shared || target.shared},
      {"keys", target.keys},
      {"libraries", state.libraries.size()},
      {"used-bytes", target.used_bytes},
      {"limit-bytes", target.limit_bytes},
      {"time-ms", static_cast<uint64_t>(state.now_ms)}};
  const bool has_promotions = state.has(Feature::promotions);
  reply.map(std::size(texts) + std::size(numbers) + (record.is_standby ? 1 : 0) +
            (has_promotions ? 1 : 0));
  if (record.is_standby) reply.bulk("standby-owner"), reply.bulk(record.owner);
  for (const auto& [name, text] : texts) reply.bulk(name), reply.bulk(text);
  for (const auto& [name, number] : numbers)
    reply.bulk(name), reply.integer(static_cast<int64_t>(number));
  if (has_promotions) reply.bulk("promotion"), reply.bulk(state.settings.promotion);
}

void follow_import(StateData& state, std::string_view owner, std::string_view source,
                   bool is_standby, bool is_alone) {
  const std::shared_ptr<const ImportRecord> old = std::exchange(state.current_import, nullptr);
  if (owner.empty()) return;
  ImportRecord copy;
  copy.owner = owner;
  copy.source = source;
  copy.step = ImportRecord::step_of_copy;
  copy.is_standby = is_standby;
  copy.is_alone = is_alone && state.has(Feature::guarded_imports);
  copy.shared = !is_standby && keys_of_all_databases(state) > 0 &&
                (old == nullptr || old->shared || old->source != source);
  const auto fresh = std::make_shared<const ImportRecord>(std::move(copy));
  state.current_import =
      old != nullptr && old->owner == owner && old->is_standby == is_standby ? old : fresh;
}

void set_import_shared(StateData& state, bool shared) {
  if (state.current_import == nullptr || state.current_import->shared == shared) return;
  ImportRecord record = *state.current_import;
  record.shared = shared;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
}

bool disown_lapsed_import(StateData& state) {
  if (state.current_import == nullptr || import_holds_expiry(state) ||
      state.current_import->owner.empty())
    return false;
  ImportRecord record = import_record_now(state);
  record.owner.clear();
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
  return true;
}

// The deadlines that have passed hide the next one, so time moves in small steps while there are any.
int64_t next_deadline_during_import(const StateData& state) {
  constexpr int64_t step_ms = 100;
  int64_t first_ms = state.keyspace.next_deadline_ms();
  if (state.shard != nullptr && state.current_import->can_lapse())
    first_ms = std::min(first_ms, state.current_import->heard_ms + ImportRecord::silence_ms_max);
  return first_ms > state.now_ms ? first_ms : state.now_ms + step_ms;
}

void excuse_revisions_to_import(StateData& state, Revision before) {
  if (state.current_import == nullptr || state.current_import->revision != before) return;
  ImportRecord record = *state.current_import;
  record.revision = state.revision;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
}

void add_import_to(Digest& digest, const StateData& state) {
  if (state.current_import == nullptr) return;
  const ImportRecord& record = *state.current_import;
  for (const std::string* text : {&record.owner, &record.source, &record.position, &record.failure})
    digest.add(std::string_view(*text));
  for (const uint64_t number : {record.step, static_cast<uint64_t>(record.heard_ms),
                                record.revision.value, uint64_t{record.shared}, record.failed})
    digest.add(number);
  if (record.is_standby) digest.add(uint64_t{1});
  if (record.is_alone) digest.add(uint64_t{2});
}

void write_import(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.current_import == nullptr) return;
  const ImportRecord& record = *state.current_import;
  frame.begin(snapshot::FrameKind::current_import);
  frame.put(record.step);
  frame.put(record.heard_ms);
  frame.put(record.revision.value);
  frame.put(static_cast<uint8_t>((record.shared ? 1 : 0) | (record.is_standby ? 2 : 0) |
                                 (record.is_alone ? 4 : 0)));
  frame.put(record.failed);
  for (const std::string* text : {&record.owner, &record.source, &record.position, &record.failure})
    frame.put_bytes(*text);
  frame.end();
}

bool read_import(StateData& state, snapshot::FrameReader& in) {
  if (state.current_import != nullptr) return false;
  ImportRecord record;
  record.step = in.get<uint64_t>();
  record.heard_ms = in.get<int64_t>();
  record.revision = Revision(in.get<uint64_t>());
  const auto bits = in.get<uint8_t>();
  record.shared = (bits & 1) != 0;
  record.is_standby = (bits & 2) != 0;
  record.is_alone = (bits & 4) != 0;
  const int bits_max = state.has(Feature::guarded_imports) ? 5 : 3;
  record.failed = in.get<uint64_t>();
  for (std::string* text : {&record.owner, &record.source, &record.position, &record.failure})
    *text = in.get_bytes();
  const size_t longest =
      std::max({record.owner.size(), record.source.size(), record.failure.size()});
  if (!in.ok() || bits > bits_max || record.heard_ms < 0 || record.heard_ms > state.now_ms ||
      longest > ImportRecord::name_bytes_max ||
      record.position.size() > ImportRecord::position_bytes_max)
    return false;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
  return true;
}

}  // namespace coterie::state
