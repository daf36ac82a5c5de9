// See import_record.h.
#include "coterie/server/state/data/import_record.h"

#include <algorithm>
#include <memory>

#include "coterie/base/mutant.h"

namespace coterie::state {

// The deadlines that have passed hide the next one, so time moves in small steps while there are any.
int64_t next_deadline_during_import(const StateData& state) {
  constexpr int64_t step_ms = 100;
  const int64_t first_ms = state.keyspace.next_deadline_ms();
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
}

void write_import(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.current_import == nullptr || COTERIE_MUTANT("snapshot-without-import")) return;
  const ImportRecord& record = *state.current_import;
  frame.begin(snapshot::FrameKind::current_import);
  frame.put(record.step);
  frame.put(record.heard_ms);
  frame.put(record.revision.value);
  frame.put(static_cast<uint8_t>(record.shared));
  frame.put(record.failed);
  for (const std::string* text : {&record.owner, &record.source, &record.position, &record.failure})
    frame.put_bytes(*text);
  frame.end();
}

bool read_import(StateData& state, snapshot::FrameReader& in) {
  if (!state.has(Feature::imports) || state.current_import != nullptr) return false;
  ImportRecord record;
  record.step = in.get<uint64_t>();
  record.heard_ms = in.get<int64_t>();
  record.revision = Revision(in.get<uint64_t>());
  const auto shared = in.get<uint8_t>();
  record.shared = shared == 1;
  record.failed = in.get<uint64_t>();
  for (std::string* text : {&record.owner, &record.source, &record.position, &record.failure})
    *text = in.get_bytes();
  const size_t longest =
      std::max({record.owner.size(), record.source.size(), record.failure.size()});
  if (!in.ok() || shared > 1 || record.heard_ms < 0 || record.heard_ms > state.now_ms ||
      longest > ImportRecord::name_bytes_max ||
      record.position.size() > ImportRecord::position_bytes_max)
    return false;
  state.current_import = std::make_shared<const ImportRecord>(std::move(record));
  return true;
}

}  // namespace coterie::state
