// See index_definitions.h.
#include "coterie/server/state/data/index_definitions.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/search/limits.h"

namespace coterie::state {

namespace {
struct IndexDefinitions {
  std::vector<search::Definition> all;
};

std::optional<std::vector<search::Index>> decode_indexes(const Payload& encoded) {
  std::vector<search::Index> indexes;
  auto definitions = encoded.empty() ? IndexDefinitions() : from_wire<IndexDefinitions>(encoded);
  if (!definitions || definitions->all.size() > search::limits::indexes) return std::nullopt;
  for (search::Definition& definition : definitions->all) {
    const auto schema = search::Schema::parse_stored(definition.words);
    if (!schema) return std::nullopt;
    indexes.push_back({*schema, std::move(definition.aliases)});
  }
  return indexes;
}
}  // namespace

Payload encode_indexes(const Keyspace& keys) {
  IndexDefinitions definitions;
  for (const auto& index : keys.indexes())
    definitions.all.push_back({index->schema->words, index->aliases});
  return definitions.all.empty() ? Payload() : to_wire(definitions);
}

bool install_indexes(Keyspace& keys, const Payload& encoded) {
  if (encoded == encode_indexes(keys)) return true;
  auto indexes = decode_indexes(encoded);
  if (!indexes) return false;
  keys.set_indexes(*std::move(indexes));
  return true;
}

void write_indexes(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.keyspace.indexes().empty()) return;
  frame.begin(snapshot::FrameKind::indexes);
  frame.put_bytes(encode_indexes(state.keyspace).view());
  for (const auto& index : state.keyspace.indexes()) {
    const search::Backlog& backlog = index->backlog;
    std::string bits(backlog.empty() ? 0 : slots / 8, '\0');
    for (size_t slot = 0; slot < 8 * bits.size(); ++slot) {
      if ((*backlog.slots)[slot])
        bits[slot / 8] = static_cast<char>(bits[slot / 8] | 1 << slot % 8);
    }
    frame.put_bytes(bits);
    frame.put(backlog.begun_slot);
    frame.put(static_cast<uint32_t>(backlog.next_place));
  }
  frame.end();
}

bool read_indexes(StateData& state, snapshot::FrameReader& in) {
  auto indexes = decode_indexes(Payload::copy_of(in.get_bytes()));
  if (!indexes || state.keyspace.records() > 0 || !state.keyspace.indexes().empty()) return false;
  for (search::Index& index : *indexes) {
    const std::string_view bits = in.get_bytes();
    index.backlog = {nullptr, in.get<uint16_t>(), in.get<uint32_t>()};
    if (index.backlog.begun_slot >= slots || (!bits.empty() && bits.size() != slots / 8))
      return false;
    search::Backlog::Slots left;
    for (size_t slot = 0; slot < 8 * bits.size(); ++slot)
      left[slot] = (bits[slot / 8] >> slot % 8 & 1) != 0;
    if (!bits.empty()) index.backlog.slots = std::make_shared<const search::Backlog::Slots>(left);
  }
  state.keyspace.set_indexes(*std::move(indexes));
  return true;
}

bool is_indexing(const StateData& state) {
  return state.keyspace.has_backlog() && !is_out_of_memory(state);
}

}  // namespace coterie::state
