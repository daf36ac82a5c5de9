// See lone_log.h.
#include "coterie/tools/trial/lone/lone_log.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial::lone {

namespace {

std::string encoded_request(uint16_t number, size_t db, std::span<const std::string_view> args,
                            state::Caller caller = {}) {
  PayloadBuilder out;
  state::encode_command(out, number, static_cast<uint8_t>(db), args, caller);
  return std::string(out.view());
}

}  // namespace

std::string request_of(const Words& words, size_t db, state::Caller caller) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition* command = state::command_table().find(views);
  if (command == nullptr) {
    const auto all = state::command_table().all();
    const auto internal = std::ranges::find(all, views[0], &state::CommandDefinition::name);
    COTERIE_ASSERT(internal != all.end());
    command = *internal;
  }
  return encoded_request(command->number, db, std::span(views).subspan(command->name_words),
                         caller);
}

std::string internal_request(uint16_t number, const Words& args) {
  return encoded_request(number, 0, std::vector<std::string_view>(args.begin(), args.end()));
}

std::string describe_request(std::string_view request) {
  const auto [command, db, args] = parts_of_request(request);
  return describe(model_command(command, db, args));
}

std::string block_for(const state::State& state, NodeId node,
                      std::span<const std::string> requests) {
  state::SectionHeader header{.session = {}, .count = static_cast<uint32_t>(requests.size())};
  if (node) {
    header.session = state.sessions_of(node).at(0);
    header.acknowledged = state.session(header.session).value_or(state::SessionView()).last_applied;
    header.first_number = header.acknowledged + 1;
  }
  std::string all;
  for (const std::string& request : requests) all += request;
  PayloadBuilder head;
  state::encode_section_header(head, header, all.size());
  return all.insert(0, head.view());
}

Entry entry_of_blocks(const state::State& state, int64_t now_ms, std::string_view blocks,
                      uint16_t level) {
  return make_entry({.group = GroupId(1),
                     .kind = EntryKind::commands,
                     .feature_level = level,
                     .term = Term(1),
                     .index = state.applied().next(),
                     .stamp_ms = now_ms,
                     .bytes = {}},
                    blocks);
}

std::string opening_request(NodeId node) {
  return internal_request(state::number::open_session,
                          {std::to_string(node.value), std::string(32, 'a'), "1"});
}

Entry opening_entry(int64_t now_ms) {
  return leaders_entry_for(state::State(), now_ms, opening_request(NodeId(1)));
}

Entry entry_for(const state::State& state, int64_t now_ms, std::span<const std::string> requests) {
  return entry_of_blocks(state, now_ms, block_for(state, NodeId(1), requests));
}

Entry leaders_entry_for(const state::State& state, int64_t now_ms, const std::string& request) {
  return entry_of_blocks(state, now_ms, block_for(state, {}, {&request, 1}));
}

Wrong restart(state::State& state) {
  state::SnapshotSource source(state);
  state::SnapshotLoader loader;
  while (const auto piece = source.next(4'096)) {
    if (!loader.feed(piece->view())) break;
  }
  Result<state::State> loaded = loader.finish();
  if (!loaded) return "a snapshot cannot be loaded: " + loaded.error().message;
  if (loaded->digest() != state.digest() || loaded->settings() != state.settings() ||
      loaded->next_deadline_ms() != state.next_deadline_ms() ||
      state::counted_bytes(loaded->data()) != state::counted_bytes(state.data()))
    return "a snapshot loads as another state";
  state = *std::move(loaded);
  return {};
}

state::State opened_state(int64_t now_ms) {
  state::State opened;
  state::ApplyEffects effects;
  opened.apply(opening_entry(now_ms), effects);
  return opened;
}

state::ApplyEffects execute(state::State& state, const std::string& request) {
  state::ApplyEffects effects;
  state.apply(entry_for(state, state.now_ms(), {&request, 1}), effects);
  COTERIE_ASSERT(!effects.replies.empty());
  return effects;
}

void visit_records(const state::State& state,
                   const std::function<void(uint8_t, const state::Record&)>& visit) {
  const state::Keyspace& keys = state.data().keyspace;
  for (uint8_t db = 0; db < state::databases; ++db) {
    for (uint16_t slot = 0; slot < state::slots && keys.records(db) > 0;
         slot = keys.next_used_slot(db, slot))
      keys.visit_slot(db, slot, 0, [&](const state::Record& one) { return visit(db, one), true; });
  }
}

}  // namespace coterie::trial::lone
