// See rehearser.h: commands that name their keys. They run here if the values are, and else at the owner.
#include <algorithm>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/rehearsal/rehearser.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

// False: some are not locked yet. No key may see an earlier revision than it has seen before.
bool Rehearser::know(const KeyNames& keys) {
  for (;;) {
    bool all_known = true, any_new = false;
    for (const std::string_view key : keys) {
      if (const auto found = known_.keys.find(key); found != known_.keys.end()) {
        scratch_.revision = std::max(scratch_.revision, found->second.revision);
      } else {
        any_new |= result_.unknown_keys.emplace(key).second;
        all_known = false;
      }
    }
    if (!any_new || !await()) return all_known;
  }
}

bool Rehearser::is_remote(std::string_view key) const {
  return about(key).large || changed_at_owner_.contains(key);
}

Reply Rehearser::run_part(state::Execution& outer, const std::vector<std::string_view>& words) {
  return run_with_keys({outer, *state::find_command(words[0]), Args(words).subspan(1),
                        mix_seed(known_.seed, ++parts_)});
}

Reply Rehearser::run_with_keys(const Call& call) {
  KeyNames keys;
  state::add_named_keys(call.command, call.args, keys);
  if (keys.empty() || !know(keys)) return run_here(call);
  if (Reply refusal = refusal_of_move(call, keys[0]); !refusal.empty()) return refusal;
  const GroupId group = about(keys[0]).group;
  if (std::ranges::all_of(keys, [&](std::string_view key) { return about(key).group == group; }) &&
      !state::looks_keys_up(call.command, call.args))
    return run_in_one_group(call, group, keys);
  const auto in_parts = run_in_parts(
      call.command, call.args, [&](const auto& words) { return run_part(call.outer, words); });
  return in_parts ? *in_parts : run_across_groups(call, std::move(keys));
}

Reply Rehearser::run_in_one_group(const Call& call, GroupId group, const KeyNames& keys) {
  if (std::ranges::none_of(keys, [&](std::string_view key) { return is_remote(key); })) {
    const Revision before = scratch_.revision;
    state::RoomUse growth;
    if (const std::optional<Reply> reply = run_and_measure(call, keys, growth)) {
      if (scratch_.revision == before) return *reply;
      std::get<state::CommandStep>(note_command(group, call, before).step).reply_hash =
          hash_of(reply->view());
      note_growth(group, std::move(growth));
      return *reply;
    }
  }
  const bool reads = class_of_request(call.command, call.args) == state::CommandClass::read;
  for (const std::string_view key : keys) {
    if (!reads) changed_at_owner_.emplace(key);
    if (call.command.has(state::flag_readonly)) activity_.read(key, true);
  }
  return run_at_owner(call, group);
}

Reply Rehearser::run_at_owner(const Call& call, GroupId group) {
  const auto kind = class_of_request(call.command, call.args);
  if (kind == state::CommandClass::read || call.outer.context().writable == nullptr ||
      (!call.command.has(state::flag_write) && kind != state::CommandClass::write))
    return read_at_owner(call, group);
  const Revision before = scratch_.revision;
  StepLog::Noted& noted = note_command(group, call, before);
  const std::optional<Reply> answer = answer_to(group, {noted.hash});
  if (answer) std::get<state::CommandStep>(noted.step).reply_hash = hash_of(answer->view());
  Reply reply = answer ? judge_tried_step(call, group, noted.hash, *answer) : run_here(call);
  scratch_.revision = before.next();
  return reply;
}

Reply Rehearser::read_at_owner(const Call& call, GroupId group) {
  const state::CommandStep step = step_of(call, scratch_.revision);
  const uint64_t hash = log_.hash_of_next(group, step.command.view(), salt_of(step));
  const std::optional<Reply> answer = answer_to(group, {hash, step});
  return answer ? *answer : run_here(call);
}

// None: it has to be guessed.
std::optional<Reply> Rehearser::answer_to(GroupId group, const StepLog::Question& question) {
  timed_ = true;  // the owner's keys may have deadlines
  do {
    if (const auto tried = known_.tried.find(question.hash); tried != known_.tried.end()) {
      if (!guessing_) ++replies_used_;
      return tried->second;
    }
    log_.ask(group, question);
  } while (await());
  return std::nullopt;
}

}  // namespace coterie::shard
