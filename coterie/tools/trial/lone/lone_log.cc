// See lone_log.h.
#include "coterie/tools/trial/lone/lone_log.h"

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/tools/trial/checks/data_commands.h"

namespace coterie::trial::lone {

namespace {

std::string encoded_request(uint16_t number, size_t db, std::span<const std::string_view> args) {
  PayloadBuilder out;
  state::encode_command(out, number, static_cast<uint8_t>(db), args);
  return std::string(out.view());
}

Entry entry_of_block(Index index, int64_t now_ms, state::BlockHeader header,
                     std::span<const std::string> requests) {
  std::string all;
  for (const std::string& request : requests) all += request;
  header.count = static_cast<uint32_t>(requests.size());
  PayloadBuilder body;
  state::encode_block_header(body, header, all.size());
  body.append(all);
  return make_entry({.group = GroupId(1),
                     .kind = EntryKind::commands,
                     .feature_level = feature_level_known,
                     .term = Term(1),
                     .index = index,
                     .stamp_ms = now_ms,
                     .bytes = {}},
                    body.view());
}

}  // namespace

std::string request_of(const Words& words, size_t db) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition* command = state::command_table().find(views);
  COTERIE_ASSERT(command != nullptr);
  return encoded_request(command->number, db, std::span(views).subspan(command->name_words));
}

std::string internal_request(uint16_t number, const Words& args) {
  return encoded_request(number, 0, std::vector<std::string_view>(args.begin(), args.end()));
}

std::string describe_request(std::string_view request) {
  const state::CommandView view = state::CommandView::trusted(request);
  std::vector<std::string_view> args;
  view.args(args);
  return describe(model_command(*state::command_by_number(view.command()), view.db(), args));
}

Entry opening_entry(int64_t now_ms) {
  return leaders_entry_for(
      state::State(), now_ms,
      internal_request(state::number::open_session, {"1", std::string(32, 'a'), "1"}));
}

Entry entry_for(const state::State& state, int64_t now_ms, std::span<const std::string> requests) {
  const SessionId session = state.sessions_of(NodeId(1)).at(0);
  const uint64_t last = state.session(session).value_or(state::SessionView()).last_applied;
  return entry_of_block(state.applied().next(), now_ms,
                        {.session = session, .first_number = last + 1, .acknowledged = last},
                        requests);
}

Entry leaders_entry_for(const state::State& state, int64_t now_ms, const std::string& request) {
  return entry_of_block(state.applied().next(), now_ms, {}, {&request, 1});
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
