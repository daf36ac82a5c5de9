// See rehearser.h: commands that need the values of several groups at once (state/crossing.h).
#include <algorithm>

#include "coterie/base/digest.h"
#include "coterie/base/mutant.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/rehearsal/rehearser.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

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

}  // namespace

Reply Rehearser::run_across_groups(const Call& call, KeyNames keys) {
  const std::vector<std::string> looked_up = keys_looked_up(call, keys[0]);
  keys.insert(keys.end(), looked_up.begin(), looked_up.end());
  if (!know(keys)) return run_here(call);
  KeyNames sources = source_keys(call.command, call.args);
  sources.insert(sources.end(), looked_up.begin(), looked_up.end());
  sort_uniquely(keys);
  sort_uniquely(sources);
  const GroupId host = host_for(sources);
  if (host && call.command.has(state::flag_readonly)) {
    for (const std::string_view key : sources) activity_.read(key, true);
  }
  for (KeyNames* names : {&keys, &sources})
    std::erase_if(*names, [&](std::string_view key) { return about(key).group == host; });
  state::Keyspace lent;
  if (!gather_sources(call, sources, lent)) return run_here(call);
  for (const std::string_view key : keys) {
    if (!std::ranges::binary_search(sources, key)) gather_destination(call, key, lent);
  }
  std::optional<state::Crossed> crossed;
  if (host) {
    const std::vector<std::string> names(keys.begin(), keys.end());
    crossed =
        cross_at(host, call,
                 {.lent = state::fetch_records(lent, names, UINT64_MAX, expiry_ms(call)).records});
  } else {
    crossed = cross_here(call, std::move(lent));
  }
  if (!crossed) return run_here(call);
  note_results(call, std::move(crossed->results));
  return crossed->reply;
}

std::vector<std::string> Rehearser::keys_looked_up(const Call& call, std::string_view sorted) {
  if (!state::looks_keys_up(call.command, call.args)) return {};
  const std::string_view any_element[] = {""};
  if (keys_of_sort_patterns(call.args, any_element).empty()) return {};
  timed_ = true;  // the list of keys holds only at this time
  const std::string_view unsorted[] = {sorted, "BY", "nosort"};
  const Call listing{call.outer, call.command, unsorted};
  const Reply elements =
      is_remote(sorted) ? read_at_owner(listing, about(sorted).group) : run_here(listing);
  return keys_of_sort_patterns(call.args, bulk_strings(elements));
}

// The group that has most of the values that are not here. 0: the command runs here.
GroupId Rehearser::host_for(const KeyNames& sources) const {
  if (!known_.owners_keep_trials) return {};
  std::map<GroupId, uint64_t> bytes{{GroupId(), 0}};
  for (const std::string_view key : sources) {
    if (is_remote(key)) bytes[about(key).group] += about(key).bytes + 1;
  }
  return std::ranges::max_element(bytes, {}, [](const auto& one) { return one.second; })->first;
}

// False: some have to be guessed.
bool Rehearser::gather_sources(const Call& call, const KeyNames& sources, state::Keyspace& lent) {
  for (bool lacks = true; lacks;) {
    lacks = false;
    for (const std::string_view key : sources) {
      if (!about(key).large || changed_at_owner_.contains(key)) continue;
      result_.whole_values.emplace(key);
      lacks = true;
    }
    if (lacks && !await()) return false;
  }
  for (const std::string_view key : sources) {
    if (!is_remote(key)) {
      state::copy_key(scratch_.keyspace, key, lent);
    } else if (!known_.owners_keep_trials) {  // the next pass makes these changes here
      result_.whole_values.insert(changed_at_owner_.begin(), changed_at_owner_.end());
      begin_guessing();
      return false;
    } else if (const auto got =
                   cross_at(about(key).group, call, {.borrowed = {std::string(key)}})) {
      state::put_records(got->reply.view(), lent);
    } else {
      return false;
    }
  }
  return true;
}

// An empty string stands in for it. A command can tell only that it exists, and its deadline.
void Rehearser::gather_destination(const Call& call, std::string_view key, state::Keyspace& lent) {
  constexpr int64_t absent = -2;
  const uint8_t db = database_written(call.command, call.args, call.db);
  const state::KeyPlace place(key);
  int64_t deadline_ms = absent;
  if (!is_remote(key)) {
    if (const state::Record* record = scratch_.keyspace.find(db, place, expiry_ms(call)))
      deadline_ms = record->deadline_ms();
  } else if (!COTERIE_MUTANT("shard-large-destination-seems-absent")) {
    const Call question{call.outer, *state::find_command("pexpiretime"), {&key, 1}, 0, db};
    deadline_ms = leading_number(read_at_owner(question, about(key).group));
  }
  if (deadline_ms == absent) return;
  lent.put(db, place, std::string_view(""), scratch_.revision,
           deadline_ms < 0 ? state::no_deadline : deadline_ms);
}

// None: it has to be guessed, or is too large.
std::optional<state::Crossed> Rehearser::cross_at(GroupId group, const Call& call,
                                                  state::Crossing crossing) {
  constexpr uint64_t work_of_a_byte = 4;  // also bounds what a pass lends while it guesses
  if (steps_to_guess() == uint64_t{0}) return std::nullopt;
  work_ += crossing.lent.size() * work_of_a_byte;
  crossing.bytes_max = fetched_bytes_max(scratch_);
  const state::CommandStep step = step_of(call, scratch_.revision);
  uint64_t salt = hash_of(crossing.lent.view(), salt_of(step));
  for (const std::string& key : crossing.borrowed) salt = hash_of(key, salt);
  const uint64_t hash = log_.hash_of_next(group, step.command.view(), salt);
  const std::optional<Reply> answer = answer_to(group, {hash, step, std::move(crossing)});
  if (!answer) return std::nullopt;
  if (Reply refusal = refusal_of_trial(call, group, hash); !refusal.empty())
    return state::Crossed{.reply = std::move(refusal)};
  std::optional<state::Crossed> crossed = state::decode_answer<state::Crossed>(*answer);
  if (crossed && !crossed->too_large) return crossed;
  result_.outgrown |= !guessing_;
  stop();
  return std::nullopt;
}

state::Crossed Rehearser::cross_here(const Call& call, state::Keyspace lent) {
  ReplyBuilder reply(64, call.outer.reply().bytes_max());
  state::Execution x(context_of(call), call.command, call.db, call.args, reply);
  state::Crossed crossed = state::cross(x, std::move(lent), UINT64_MAX);
  call.outer.note_work(x.work());
  return crossed;
}

void Rehearser::note_results(const Call& call, std::vector<state::ResultStep> results) {
  if (call.outer.context().writable == nullptr) return;
  const Revision before = scratch_.revision;
  for (state::ResultStep& step : results) {
    if (!known_.keys.contains(step.key) || step.db >= state::databases) continue;
    scratch_.revision = before;
    state::RoomUse growth = growth_by(step);
    if (is_remote(step.key)) {
      changed_at_owner_.insert(step.key);
    } else {
      state::apply_result(context_of(call), step);
    }
    scratch_.revision = before.next();
    const Payload bytes = step.record;
    const GroupId group = about(step.key).group;
    const uint64_t salt =
        mix_seed(hash_of(step.key, step.db), before.value + static_cast<uint64_t>(step.time_ms));
    log_.note(group, std::move(step), bytes.view(), salt).grows =
        !bytes.empty() && call.command.has(state::flag_denyoom);
    note_growth(group, std::move(growth));
  }
}

}  // namespace coterie::shard
