// See keyspace_commands.h.
#include "coterie/server/shard/speculation/keyspace_commands.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/shard/speculation/joined_scan.h"
#include "coterie/server/shard/speculation/key_commands.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/execution/quota_checks.h"
#include "coterie/server/state/keyspace/scan_cursor.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/reservations.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard::speculation {

namespace {

std::vector<GroupId> groups_of(const Pass& pass, const Call& call) {
  std::vector<GroupId> groups;
  for (const GroupId group : std::views::keys(pass.known().whole_groups)) {
    if (pass.concerns(call, group)) groups.push_back(group);
  }
  return groups;
}

Reply scan(Pass& pass, const Call& call) {
  const auto owner_of = [&](uint16_t slot) {
    const auto found = std::ranges::find_if(pass.known().whole_groups, [&](const auto& one) {
      return state::has_slot(one.second, slot) && pass.concerns(call, one.first);
    });
    return found == pass.known().whole_groups.end() ? GroupId() : found->first;
  };
  const std::optional<uint16_t> asked = state::slot_of_cursor(call.args);
  if (!asked) return pass.run_here(call);
  uint16_t first = *asked;
  while (first < state::slots && !owner_of(first)) ++first;
  if (first == state::slots) return end_of_scan();
  std::vector<std::string_view> args(call.args.begin(), call.args.end());
  const std::string cursor =
      std::to_string(state::cursor_at_slot(state::parse_cursor(args[0]).value_or(0), first));
  if (first != *asked) args[0] = cursor;
  JoinedScan joined(args, call.outer.reply().bytes_max());
  for (GroupId before, group = owner_of(first); group && group != before;) {
    args[0] = joined.cursor();
    Reply page = run_at_owner(pass, {call.outer, call.command, args, call.chance}, group);
    if (is_error(page)) return page;
    const std::optional<uint16_t> next = joined.add(page);
    before = std::exchange(group, next ? owner_of(*next) : GroupId());
  }
  return joined.reply();
}

// A group is drawn by its number of keys.
Reply random_key(Pass& pass, const Call& call) {
  const Call count{call.outer, *state::find_command("dbsize"), {}};
  ReplyBuilder none;
  none.null();
  Reply chosen = none.take();
  uint64_t keys = 0;
  for (const GroupId group : groups_of(pass, call)) {
    const auto here = static_cast<uint64_t>(leading_number(run_at_owner(pass, count, group)));
    Reply key = run_at_owner(pass, call, group);
    keys += here;
    if (keys == 0 || mix_seed(call.chance, group.value) % keys < here) chosen = std::move(key);
  }
  return chosen;
}

Reply gather_findings(Pass& pass, const Call& call) {
  state::search::Gathering gathering(pass.scratch(), call.command, call.db, call.args,
                                     pass.known().whole_groups.size());
  // The second question has the right statistics, unless answers are guessed.
  for (int questions = 0; questions < 2;) {
    const Payload question = gathering.question();
    const std::string_view args[] = {question.view()};
    std::vector<Reply> answers;
    answers.reserve(pass.known().whole_groups.size());
    for (const auto& [group, slots] : pass.known().whole_groups)
      answers.push_back(pass.read_at_owner(
          {call.outer, *state::command_by_number(state::search::search_part_number), args}, group));
    const uint64_t room = gathering.room_of_group();
    if (gathering.take(answers)) return gathering.join(INT64_MAX).value_or(Reply());
    questions += gathering.room_of_group() > room ? 0 : 1;
  }
  return reply_error("TRYAGAIN the keys have changed during the search");
}

// Only the groups know what a swap brings into a database.
Reply quota_refusal_of_swap(Pass& pass, const Call& call) {
  state::StateData& scratch = pass.scratch();
  if (pass.ledger() == nullptr || scratch.quotas == nullptr ||
      call.command.quota != state::QuotaUse::swapped_databases)
    return {};
  const BudgetLedger& ledger = *pass.ledger();
  const Revision before = scratch.revision;
  const size_t count = pass.log().size();
  state::BudgetUse growth;
  growth.add(ledger.growth(), -1);
  for (const auto& [group, slots] : pass.known().whole_groups) {
    run_at_owner(pass, call, group);
    scratch.revision = before;
  }
  growth.add(ledger.growth());
  pass.keep_steps(count);
  const std::string error =
      pass.ledger() != nullptr ? state::quota_refusal_of_swap(scratch, growth) : "";
  return error.empty() ? Reply() : reply_error(error);
}

// The owner of a feed's name refuses a swap that would bring a key of that name. Empty: none does.
Reply refusal_of_swap(Pass& pass, const Call& call) {
  if (pass.scratch().feeds == nullptr || call.command.split != state::Split::unanimous) return {};
  const Revision before = pass.scratch().revision;
  for (const auto& [group, slots] : pass.known().whole_groups) {
    const size_t count = pass.log().size();
    Reply reply = run_at_owner(pass, call, group);
    pass.keep_steps(count);
    pass.scratch().revision = before;
    if (is_error(reply)) return reply;
  }
  return {};
}

// Of database 0, which has the indexes.
bool leaves_keys(Pass& pass, const Call& flush) {
  const Call count{flush.outer, *state::find_command("dbsize"), {}, 0, 0};
  return std::ranges::any_of(std::views::keys(pass.known().whole_groups), [&](GroupId group) {
    return !pass.concerns(flush, group) && leading_number(run_at_owner(pass, count, group)) > 0;
  });
}

// Only the catalog changes the definitions of a data group, so the control group gets a step of its own.
Reply change_all_keys(Pass& pass, const Call& call) {
  state::StateData& scratch = pass.scratch();
  const std::vector<state::search::Index> indexes = scratch.keyspace.empty_indexes();
  const bool drops_index = call.command.split == state::Split::documents;
  const Revision before = scratch.revision;
  const auto note_everywhere = [&](const Call& step) {
    for (const GroupId group : groups_of(pass, call)) pass.note_command(group, step, before);
    scratch.revision = before.next();
    pass.note_change_of_all_keys();
  };
  Reply reply = pass.run_here(call);
  if (is_error(reply)) return reply;
  if (!drops_index) note_everywhere(call);
  // The scratch state has also lost what a flush of one node's share does not concern.
  for (const auto& [key, about] : pass.known().keys) {
    if (!pass.concerns(call, about.group)) pass.note_change_at_owner(key);
  }
  if (scratch.keyspace.indexes().size() < indexes.size() && leaves_keys(pass, call))
    scratch.keyspace.set_indexes(indexes);
  for (const state::search::Index& index : indexes) {
    if (scratch.keyspace.find_index(index.schema->name()) != nullptr) continue;
    const std::vector<std::string_view> words(index.schema->words.begin(),
                                              index.schema->words.end());
    if (drops_index && state::search::deletes_documents(call.args))
      note_everywhere(
          {call.outer, *state::command_by_number(state::search::delete_documents_number), words});
    pass.note_control_command(*state::command_by_number(state::search::forget_index_number),
                              Args(words).first(1));
  }
  return reply;
}

}  // namespace

Reply run_on_all_keys(Pass& pass, const Call& call) {
  if (pass.known().whole_groups.empty()) {
    pass.need_all_keys();
    return pass.run_here(call);
  }
  if (call.command.has(state::flag_write)) {  // such as a flush, whose reply is the same everywhere
    if (Reply refusal = quota_refusal_of_swap(pass, call); !refusal.empty()) return refusal;
    if (Reply refusal = refusal_of_swap(pass, call); !refusal.empty()) return refusal;
    return change_all_keys(pass, call);
  }
  if (call.command.split == state::Split::findings) return gather_findings(pass, call);
  if (call.command.split == state::Split::random_group) return random_key(pass, call);
  if (call.command.reach == state::Reach::cursor) return scan(pass, call);
  std::vector<Reply> replies;
  int64_t sum = 0;
  for (const GroupId group : groups_of(pass, call)) {
    replies.push_back(run_at_owner(pass, call, group));
    if (is_error(replies.back())) return replies.back();
    sum += leading_number(replies.back());
  }
  if (call.command.split == state::Split::sum) return reply_integer(sum);
  ReplyBuilder all(64, call.outer.reply().bytes_max());
  all.array(static_cast<size_t>(sum));
  for (const Reply& reply : replies) all.raw(after_first_line(reply));
  return all.take();
}

}  // namespace coterie::shard::speculation
