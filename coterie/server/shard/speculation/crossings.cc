// See crossings.h.
#include "coterie/server/shard/speculation/crossings.h"

#include <algorithm>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/speculation/budget_checks.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard::speculation {

namespace {

// Those whose values the command looks at. It only overwrites the others.
std::vector<std::string_view> source_keys(const state::CommandDefinition& command, Args args) {
  const bool overwrites = std::ranges::any_of(
      command.keys, [](const auto& keys) { return (keys.flags & state::key_ow) != 0; });
  std::vector<std::string_view> sources;
  for (const state::ArgumentRun& run : state::keys_of_request(command, args).keys) {
    if (overwrites && run.needed == state::acl::Access::write) continue;
    for (size_t i = 0; i < run.count; ++i) sources.push_back(args[run.first + i * run.step]);
  }
  return sources;
}

uint8_t database_written(const state::CommandDefinition& command, Args args, uint8_t db) {
  for (size_t i = 2; command.has(state::trait_names_database) && i + 1 < args.size(); ++i) {
    const int64_t named = state::parse_integer(args[i + 1]).value_or(-1);
    if (state::same_word(args[i], "db") && named >= 0 && named < state::databases)
      db = static_cast<uint8_t>(named);
  }
  return db;
}

void sort_uniquely(std::vector<std::string_view>& keys) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

int64_t expiry_ms(Pass& pass, const Call& call) {
  return call.outer.context().holds_expiry ? 0 : pass.scratch().now_ms;
}

std::vector<std::string> keys_looked_up(Pass& pass, const Call& call, std::string_view sorted) {
  if (!state::looks_keys_up(call.command, call.args)) return {};
  const std::string_view any_element[] = {""};
  if (keys_of_sort_patterns(call.args, any_element).empty()) return {};
  pass.note_use_of_time();  // the list of keys holds only at this time
  const std::string_view unsorted[] = {sorted, "BY", "nosort"};
  const Call listing{call.outer, call.command, unsorted};
  const Reply elements = pass.is_remote(sorted)
                             ? pass.read_at_owner(listing, pass.about(sorted).group)
                             : pass.run_here(listing);
  return keys_of_sort_patterns(call.args, bulk_strings(elements));
}

// The group that has most of the values that are not here. 0: the command runs here.
GroupId host_for(Pass& pass, const KeyNames& sources) {
  if (!pass.known().owners_keep_speculations) return {};
  std::map<GroupId, uint64_t> bytes{{GroupId(), 0}};
  for (const std::string_view key : sources) {
    if (pass.is_remote(key)) bytes[pass.about(key).group] += pass.about(key).bytes + 1;
  }
  return std::ranges::max_element(bytes, {}, [](const auto& one) { return one.second; })->first;
}

// None: it has to be guessed, or is too large.
std::optional<state::Crossed> cross_at(Pass& pass, GroupId group, const Call& call,
                                       state::Crossing crossing) {
  constexpr uint64_t work_of_a_byte = 4;  // also bounds what a pass lends while it guesses
  if (pass.steps_to_guess() == uint64_t{0}) return std::nullopt;
  pass.meter().add(crossing.lent.size() * work_of_a_byte);
  crossing.bytes_max = fetched_bytes_max(pass.scratch(), pass.known().budget);
  const state::CommandStep step = pass.step_of(call, pass.scratch().revision);
  uint64_t salt = hash_of(crossing.lent.view(), salt_of(step));
  for (const std::string& key : crossing.borrowed) salt = hash_of(key, salt);
  const uint64_t hash = pass.log().hash_of_next(group, step.command.view(), salt);
  const std::optional<Reply> answer = pass.answer_to(group, {hash, step, std::move(crossing)});
  if (!answer) return std::nullopt;
  if (Reply refusal = refusal_of_owner_speculation(pass, call, group, hash); !refusal.empty())
    return state::Crossed{.reply = std::move(refusal)};
  std::optional<state::Crossed> crossed = state::decode_answer<state::Crossed>(*answer);
  if (crossed && !crossed->too_large) return crossed;
  pass.stop_as_outgrown();
  return std::nullopt;
}

state::Crossed cross_here(Pass& pass, const Call& call, state::Keyspace lent) {
  ReplyBuilder reply(64, call.outer.reply().bytes_max());
  state::Execution x(pass.context_of(call), call.command, call.db, call.args, reply);
  state::Crossed crossed = state::cross(x, std::move(lent), UINT64_MAX);
  call.outer.note_work(x.work());
  return crossed;
}

// False: some have to be guessed.
bool gather_sources(Pass& pass, const Call& call, const KeyNames& sources, state::Keyspace& lent) {
  if (!pass.know_whole_values(sources)) return false;
  for (const std::string_view key : sources) {
    if (!pass.is_remote(key)) {
      state::copy_key(pass.scratch().keyspace, key, lent);
    } else if (!pass.known().owners_keep_speculations) {
      pass.need_changed_values();
      return false;
    } else if (const auto got =
                   cross_at(pass, pass.about(key).group, call, {.borrowed = {std::string(key)}})) {
      state::put_records(got->reply.view(), lent);
    } else {
      return false;
    }
  }
  return true;
}

// An empty string stands in for it. A command can tell only that it exists, and its deadline.
void gather_destination(Pass& pass, const Call& call, std::string_view key, state::Keyspace& lent) {
  constexpr int64_t absent = -2;
  const uint8_t db = database_written(call.command, call.args, call.db);
  const state::KeyPlace place(key);
  int64_t deadline_ms = absent;
  if (!pass.is_remote(key)) {
    if (const state::Record* record =
            pass.scratch().keyspace.find(db, place, expiry_ms(pass, call)))
      deadline_ms = record->deadline_ms();
  } else {
    const Call question{call.outer, *state::find_command("pexpiretime"), {&key, 1}, 0, db};
    deadline_ms = leading_number(pass.read_at_owner(question, pass.about(key).group));
  }
  if (deadline_ms == absent) return;
  lent.put(db, place, std::string_view(""), pass.scratch().revision,
           deadline_ms < 0 ? state::no_deadline : deadline_ms);
}

void note_results(Pass& pass, const Call& call, std::vector<state::ResultStep> results) {
  if (call.outer.context().writable == nullptr) return;
  const Revision before = pass.scratch().revision;
  for (state::ResultStep& step : results) {
    if (!pass.known().keys.contains(step.key) || step.db >= state::databases) continue;
    pass.scratch().revision = before;
    state::BudgetUse growth = growth_by(pass, step);
    if (pass.is_remote(step.key)) {
      pass.note_change_at_owner(step.key);
    } else {
      state::apply_result(pass.context_of(call), step);
    }
    pass.scratch().revision = before.next();
    const Payload bytes = step.record;
    const GroupId group = pass.about(step.key).group;
    const uint64_t salt =
        mix_seed(hash_of(step.key, step.db), before.value + static_cast<uint64_t>(step.time_ms));
    pass.log().note(group, std::move(step), bytes.view(), salt).grows =
        !bytes.empty() && call.command.has(state::flag_denyoom);
    note_growth(pass, group, std::move(growth));
  }
}

}  // namespace

Reply run_across_groups(Pass& pass, const Call& call, KeyNames keys) {
  const std::vector<std::string> looked_up = keys_looked_up(pass, call, keys[0]);
  keys.insert(keys.end(), looked_up.begin(), looked_up.end());
  if (!pass.know(keys)) return pass.run_here(call);
  KeyNames sources = source_keys(call.command, call.args);
  sources.insert(sources.end(), looked_up.begin(), looked_up.end());
  sort_uniquely(keys);
  sort_uniquely(sources);
  const GroupId host = host_for(pass, sources);
  if (host && call.command.has(state::flag_readonly)) {
    for (const std::string_view key : sources) pass.scratch().activity->read(key, true);
  }
  for (KeyNames* names : {&keys, &sources})
    std::erase_if(*names, [&](std::string_view key) { return pass.about(key).group == host; });
  state::Keyspace lent;
  if (!gather_sources(pass, call, sources, lent)) return pass.run_here(call);
  for (const std::string_view key : keys) {
    if (!std::ranges::binary_search(sources, key)) gather_destination(pass, call, key, lent);
  }
  std::optional<state::Crossed> crossed;
  if (host) {
    const std::vector<std::string> names(keys.begin(), keys.end());
    crossed = cross_at(
        pass, host, call,
        {.lent = state::fetch_records(lent, names, UINT64_MAX, expiry_ms(pass, call)).records});
  } else {
    crossed = cross_here(pass, call, std::move(lent));
  }
  if (!crossed) return pass.run_here(call);
  note_results(pass, call, std::move(crossed->results));
  return crossed->reply;
}

}  // namespace coterie::shard::speculation
