// See key_commands.h.
#include "coterie/server/shard/speculation/key_commands.h"

#include <algorithm>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/shard/speculation/budget_checks.h"
#include "coterie/server/shard/speculation/crossings.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard::speculation {

namespace {

Reply run_in_one_group(Pass& pass, const Call& call, GroupId group, const KeyNames& keys) {
  if (std::ranges::none_of(keys, [&](std::string_view key) { return pass.is_remote(key); })) {
    const Revision before = pass.scratch().revision;
    state::BudgetUse growth;
    if (const std::optional<Reply> reply = run_and_measure(pass, call, keys, growth)) {
      if (pass.scratch().revision == before) return *reply;
      std::get<state::CommandStep>(pass.note_command(group, call, before).step).reply_hash =
          hash_of(reply->view());
      note_growth(pass, group, std::move(growth));
      return *reply;
    }
  }
  const bool reads = class_of_request(call.command, call.args) == state::CommandClass::read;
  for (const std::string_view key : keys) {
    if (!reads) pass.note_change_at_owner(key);
    if (call.command.has(state::flag_readonly)) pass.scratch().activity->read(key, true);
  }
  return run_at_owner(pass, call, group);
}

}  // namespace

Reply run_with_keys(Pass& pass, const Call& call) {
  KeyNames keys;
  state::add_named_keys(call.command, call.args, keys);
  if (keys.empty() || !pass.know(keys)) return pass.run_here(call);
  constexpr uint64_t steps_of_indexed_byte = 8;
  call.outer.note_work(steps_of_indexed_byte * bytes_for_indexes(pass, call, keys));
  if (Reply refusal = refusal_of_move(pass, call, keys[0]); !refusal.empty()) return refusal;
  const GroupId group = pass.about(keys[0]).group;
  if (std::ranges::all_of(keys,
                          [&](std::string_view key) { return pass.about(key).group == group; }) &&
      !state::looks_keys_up(call.command, call.args))
    return run_in_one_group(pass, call, group, keys);
  const auto in_parts = run_in_parts(call.command, call.args, [&](const auto& words) {
    return run_part(pass, call.outer, words);
  });
  return in_parts ? *in_parts : run_across_groups(pass, call, std::move(keys));
}

Reply run_part(Pass& pass, state::Execution& outer, const std::vector<std::string_view>& words) {
  return run_with_keys(pass, {outer, *state::find_command(words[0]), Args(words).subspan(1),
                              pass.chance_of_next_part()});
}

Reply run_at_owner(Pass& pass, const Call& call, GroupId group) {
  const auto kind = class_of_request(call.command, call.args);
  if (kind == state::CommandClass::read || call.outer.context().writable == nullptr ||
      (!call.command.has(state::flag_write) && kind != state::CommandClass::write))
    return pass.read_at_owner(call, group);
  const Revision before = pass.scratch().revision;
  StepLog::Noted& noted = pass.note_command(group, call, before);
  const std::optional<Reply> answer = pass.answer_to(group, {noted.hash});
  if (answer) std::get<state::CommandStep>(noted.step).reply_hash = hash_of(answer->view());
  Reply reply =
      answer ? judge_tried_step(pass, call, group, noted.hash, *answer) : pass.run_here(call);
  pass.scratch().revision = before.next();
  return reply;
}

}  // namespace coterie::shard::speculation
