// See index_definitions.h.
#include "coterie/server/state/data/index_definitions.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/containers/one_copy.h"
#include "coterie/server/state/data/budget_check.h"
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
    const auto schema = one_copy_of<search::SharedSchema>(to_wire(definition.words).view(), [&] {
      return search::Schema::parse_stored(definition.words);
    });
    if (!schema) return std::nullopt;
    indexes.push_back(
        {search::SharedSchema(*schema, (*schema)->get()), std::move(definition.aliases)});
  }
  return indexes;
}

void write_backlog(const search::Backlog& backlog, snapshot::FrameWriter& frame) {
  std::string bits(backlog.empty() ? 0 : slots / 8, '\0');
  for (size_t slot = 0; slot < 8 * bits.size(); ++slot) {
    if ((*backlog.slots)[slot]) bits[slot / 8] = static_cast<char>(bits[slot / 8] | 1 << slot % 8);
  }
  frame.put_bytes(bits);
  frame.put(backlog.begun_slot);
  frame.put(static_cast<uint32_t>(backlog.next_place));
}

bool read_backlog(snapshot::FrameReader& in, search::Backlog& backlog) {
  const std::string_view bits = in.get_bytes();
  backlog = {nullptr, in.get<uint16_t>(), in.get<uint32_t>()};
  if (backlog.begun_slot >= slots || (!bits.empty() && bits.size() != slots / 8)) return false;
  search::Backlog::Slots left;
  for (size_t slot = 0; slot < 8 * bits.size(); ++slot)
    left[slot] = (bits[slot / 8] >> slot % 8 & 1) != 0;
  if (!bits.empty()) backlog.slots = std::make_shared<const search::Backlog::Slots>(left);
  return true;
}

bool read_progress(snapshot::FrameReader& in, search::Index& index) {
  using Build = search::Index::Build;
  index.build = Build{in.get<uint8_t>()};
  search::Widening& widening = index.widening = {in.get<uint16_t>(), in.get<uint16_t>()};
  return read_backlog(in, widening.backlog) && index.build <= Build::failed &&
         (index.build == Build::complete || !index.backlog.empty()) &&
         widening.settled <= widening.added && widening.added <= index.schema->fields.size() &&
         (widening.added == 0) == widening.backlog.empty();
}

// Building leaves an eighth of the limit to other clients.
bool is_short_of_memory(const StateData& state) {
  const uint64_t limit = own_limit_bytes(state);
  return limit > 0 && counted_bytes(state) + nearest_limit(state).bytes / 8 > limit;
}

// Even a full cache has room for this.
bool is_tiny(const StateData& state, const search::Index& index) {
  return index.postings.totals().bytes + index.postings.shared_bytes(*index.schema) <=
         nearest_limit(state).bytes / 256;
}

// The groups of a node do not learn in time what the others take, so each gets its part.
uint64_t room_without_asking(const StateData& state) {
  if (!state.has(Feature::charged_indexing)) return search::any_room;
  const uint64_t room = std::min(room_to_grow(state), search::any_room);
  const uint64_t reserved = std::min(room, own_bytes(state) - counted_bytes(state));
  return reserved + (room - reserved) / state.groups_with_names;
}

}  // namespace

Payload encode_indexes(const Keyspace& keys) {
  IndexDefinitions definitions;
  for (const auto& index : keys.indexes())
    definitions.all.push_back({index->schema->words, index->aliases});
  return definitions.all.empty() ? Payload() : to_wire(definitions);
}

bool install_indexes(StateData& state, const Payload& encoded) {
  if (encoded == encode_indexes(state.keyspace)) return true;
  auto indexes = decode_indexes(encoded);
  if (!indexes) return false;
  state.keyspace.set_indexes(*std::move(indexes), build_rules(state));
  return true;
}

void write_indexes(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.keyspace.indexes().empty()) return;
  frame.begin(snapshot::FrameKind::indexes);
  frame.put_bytes(encode_indexes(state.keyspace).view());
  for (const auto& index : state.keyspace.indexes()) write_backlog(index->backlog, frame);
  for (const auto& index : state.keyspace.indexes()) {
    if (state.predates(Old::compact_indexes)) break;
    frame.put(static_cast<uint8_t>(index->build));
    frame.put(index->widening.settled);
    frame.put(index->widening.added);
    write_backlog(index->widening.backlog, frame);
  }
  for (const auto& index : state.keyspace.indexes()) {
    if (!state.has(Feature::charged_indexing)) break;
    frame.put(index->pause.room);
    frame.put(index->pause.slot_bytes);
  }
  frame.end();
}

bool read_indexes(StateData& state, snapshot::FrameReader& in) {
  auto indexes = decode_indexes(Payload::copy_of(in.get_bytes()));
  if (!indexes || state.keyspace.records() > 0 || !state.keyspace.indexes().empty()) return false;
  for (search::Index& index : *indexes) {
    if (!read_backlog(in, index.backlog)) return false;
  }
  for (search::Index& index : *indexes) {
    if (!in.at_end() && !read_progress(in, index)) return false;
  }
  for (search::Index& index : *indexes) {
    if (!in.at_end()) index.pause = {in.get<uint64_t>(), in.get<uint64_t>()};
  }
  state.keyspace.set_indexes(*std::move(indexes));
  return true;
}

search::BuildRules build_rules(const StateData& state) {
  constexpr uint64_t bytes_a_step = 4u << 10;  // a few tenths of a millisecond of text
  const bool has_room = !is_out_of_memory(state);
  if (state.predates(Old::compact_indexes)) return {.may_refill = has_room};
  const bool is_short = is_short_of_memory(state) &&
                        !std::ranges::all_of(state.keyspace.indexes(), [&](const auto& index) {
                          return index->widening.added == 0 || is_tiny(state, *index);
                        });
  return {bytes_a_step, true, has_room, has_room && !is_short, room_without_asking(state)};
}

bool is_indexing(const StateData& state) {
  return state.keyspace.has_backlog() && state.keyspace.has_backlog(build_rules(state));
}

void continue_indexing(StateData& state, const search::BuildRules& rules) {
  const size_t number = state.keyspace.index_some(rules);
  const search::Index& index = *state.keyspace.indexes()[number];
  if (index.build == search::Index::Build::first &&
      (index.pause.room > 0 || (is_short_of_memory(state) && !is_tiny(state, index))))
    state.keyspace.give_up_index(number);
}

void defer_outgrown_indexes(StateData& state) {
  for (size_t i = state.keyspace.indexes().size(); i-- > 0 && room_to_grow(state) == 0;) {
    if (!is_tiny(state, *state.keyspace.indexes()[i])) state.keyspace.defer_index(i);
  }
}

IndexCharge::IndexCharge(const StateData& state, Keyspace& keys, Excess excess) : state_(state) {
  if (keys.indexes().empty() || !state.has(Feature::charged_indexing)) return;
  keys_ = &keys;
  outer_ = keys.charge_to(&account_);
  counted_before_ = counted_bytes(state);
  account_.defers = excess == Excess::deferred;
  account_.is_overdrawn = excess == Excess::discarded;
  account_.steps = 4 * keys.indexes().size();  // for their prefixes
  const auto budget =
      state.budget_check != nullptr ? state.budget_check->budget_left() : std::nullopt;
  // In a speculative run, the budget must be what a command fails for.
  const uint64_t room = std::max(budget.value_or(0), room_to_grow(state));
  account_.room = account_.defers ? room_without_asking(state) : std::min(room, search::any_room);
}

IndexCharge::~IndexCharge() {
  if (keys_ != nullptr) keys_->charge_to(outer_);
}

std::string IndexCharge::refusal() {
  if (keys_ == nullptr) return {};
  std::exchange(keys_, nullptr)->charge_to(outer_);
  if (!account_.misfit.empty()) return account_.misfit;
  if (!account_.is_overdrawn && (account_.grown <= 0 || has_room_for(state_, 1))) return {};
  wanted_bytes_ = 1 + std::max(static_cast<uint64_t>(account_.grown),
                               bytes_above(counted_bytes(state_), counted_before_));
  return std::string(out_of_memory_error(state_));
}

void IndexCharge::ask_again() const {
  if (wanted_bytes_ > 0) has_room_for(state_, wanted_bytes_);
}

}  // namespace coterie::state
