// See transaction_rehearsal.h.
#include "coterie/server/shard/rehearsal/transaction_rehearsal.h"

#include <algorithm>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/rehearsal/split_commands.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/data/view_leases.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/sharding/record_codec.h"
#include "coterie/server/state/sharding/rehearsal.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/replies.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::shard {

namespace {

using state::CommandDefinition;
using state::EventClass;
using state::Execution;
using state::Reach;
using KeyNames = std::vector<std::string_view>;

// A script runs on with guesses for so many commands after the last one that has missed something, and
// for so many in all.
constexpr uint64_t fruitless_guesses_max = 32, guesses_max = 20'000;

Payload encoding_of(const CommandDefinition& command, uint8_t db, Args args) {
  PayloadBuilder out;
  state::encode_command(out, command.number, db, args);
  return out.take();
}

// Only a few commands have keys in several groups, and these are their events.
EventClass class_of_event(std::string_view event, const state::Record* record) {
  const bool generic = record == nullptr || event == "del" || event == "expire" ||
                       event == "copy_to" || event.starts_with("rename");
  return generic ? EventClass::generic : state::event_class_of(record->value.type());
}

class Rehearser final : public state::Rehearsal {
 public:
  Rehearser(const state::StateData& control, const Knowledge& knowledge,
            const Reporting& reporting);
  Rehearsed run(std::span<const Payload> requests);

  void execute(Execution& x) override;
  void note_control_command(const CommandDefinition& command, Args args) override;
  void note_control_step(state::Step step) override;
  size_t steps() const override { return order_.size(); }
  void keep_steps(size_t count) override;
  void need_control() override {
    if (!known_.has_control && !std::exchange(result_.needs_control, true)) missed();
  }
  bool must_stop() const override {
    return fruitless_guesses_ > fruitless_guesses_max || guesses_ > guesses_max;
  }

 private:
  struct Noted {
    state::Step step;
    uint64_t hash = 0;  // of it and of those before it in its group
    uint64_t bytes = 0;
    bool writes = true;
    bool grows = false;
  };
  // One command, under the conditions under which its owner will execute it.
  struct Call {
    Execution& outer;
    const CommandDefinition& command;
    Args args;
    uint64_t chance = 0;
    int64_t time_ms = 0;
  };

  Reply run_part(Execution& outer, const std::vector<std::string_view>& words);
  Reply run_with_keys(Call call);
  Reply run_in_one_group(const Call& call, GroupId group, const KeyNames& keys);
  Reply run_across_groups(Call call, KeyNames keys);
  Reply run_on_all_keys(const Call& call);
  Reply random_key(const Call& call);
  Reply run_in_control_group(const Call& call);
  Reply run_in_all_groups(const Call& call);
  void note_view(const Call& call);
  Reply refusal_of_swap(const Call& call);
  Reply run_here(const Call& call, std::vector<state::Published>* events = nullptr);
  Reply run_at_owner(const Call& call, GroupId group);
  bool know(const KeyNames& keys, Call& call);
  bool is_remote(std::string_view key) const;
  void note_result(const Call& call, std::string_view key, uint8_t db, Revision before,
                   const std::vector<state::Published>& events);
  Noted& note_command(GroupId group, const Call& call, Revision before);
  Noted& note(GroupId group, state::Step step, std::string_view bytes, uint64_t salt);
  void missed() { fruitless_guesses_ = 0, guessing_ = true; }

  const Knowledge& known_;
  state::Activity activity_;
  CallTracer tracer_;
  state::StateData scratch_;
  Rehearsed result_;
  std::map<GroupId, std::vector<Noted>> noted_;
  std::vector<GroupId> order_;
  std::set<GroupId> to_try_;
  // Small keys that a command has changed at their owner, together with these large ones.
  std::set<std::string, std::less<>> outdated_, outdated_by_;
  uint64_t feeds_version_ = 0;
  bool guessing_ = false;
  bool may_wait_ = false;  // the request is a blocking command
  uint64_t parts_ = 0, guesses_ = 0, fruitless_guesses_ = 0;
};

Rehearser::Rehearser(const state::StateData& control, const Knowledge& knowledge,
                     const Reporting& reporting)
    : known_(knowledge), tracer_(reporting.clock, activity_) {
  tracer_.keep_words_from(reporting.words_from);
  activity_.lists_accesses = reporting.reads;
  scratch_.activity = &activity_;
  scratch_.observer = &tracer_;
  scratch_.applied = Index(knowledge.seed);
  scratch_.now_ms = knowledge.time_ms;
  scratch_.revision = knowledge.revision;
  scratch_.feature_level = control.feature_level;
  scratch_.keyspace = knowledge.values;
  scratch_.settings = control.settings;
  scratch_.settings.maxmemory = 0;  // each group has said whether it has room
  scratch_.settings.out_of_memory = false;
  scratch_.settings.notify_keyspace_events = 0;
  scratch_.scripts = control.scripts;
  scratch_.libraries = control.libraries;
  scratch_.users = control.users;
  scratch_.feeds = control.feeds;
  scratch_.last_feed_epoch = control.last_feed_epoch;
  scratch_.views = control.views;
  if (control.shard != nullptr) feeds_version_ = control.shard->feeds_version;
  if (!knowledge.has_control) return;
  scratch_.once = control.once;
  scratch_.fences = control.fences;
  scratch_.subscribers = control.subscribers;
}

Rehearsed Rehearser::run(std::span<const Payload> requests) {
  state::ApplyEffects effects;
  state::Executor executor(scratch_, effects, this);
  state::GroupExecutor of_group(scratch_, executor);
  constexpr uint64_t shared_growth_bytes_max = 2u << 20;
  const uint64_t shared_bytes_max = scratch_.keyspace.memory_bytes() + shared_growth_bytes_max;
  for (const Payload& bytes : requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    may_wait_ = state::command_by_number(request.command())->kind == state::CommandClass::blocking;
    activity_.origin = {{}, result_.replies.size() + 1};
    tracer_.set_origin({{}, result_.replies.size() + 1, true, request.caller().user});
    result_.replies.push_back(of_group.execute(SessionId(), 0, request));
    if (requests.size() > 1 &&
        (scratch_.keyspace.memory_bytes() > shared_bytes_max ||
         state::failure_of(result_.replies.back()) == state::Failure::out_of_memory)) {
      result_ = {};
      result_.outgrown = true;
      return std::move(result_);
    }
  }
  result_.traces = tracer_.take();
  result_.reads = std::move(activity_.accesses);
  std::erase_if(result_.reads, [](const state::KeyAccess& one) {
    return one.kind != state::KeyAccess::Kind::read;
  });
  for (auto& [group, steps] : noted_) {
    for (Noted& noted : steps) {
      if (to_try_.contains(group)) {
        result_.trials[group].steps.push_back(std::move(noted.step));
        result_.trials[group].hashes.push_back(noted.hash);
      } else if (noted.writes) {
        result_.steps[group].push_back(std::move(noted.step));
        if (noted.grows) result_.growing.insert(group);
      }
      result_.step_bytes += noted.bytes;
    }
  }
  return std::move(result_);
}

void Rehearser::execute(Execution& x) {
  const Reach reach = x.command().reach;
  if (reach == Reach::script) {
    fruitless_guesses_ = 0;  // each script of a MULTI gets its chance
    return state::run_handler(x);
  }
  // Before the command is split by its keys.
  if (x.context().journal != nullptr && state::refuse_write_to_feed(x)) return;
  if (guessing_) ++guesses_, ++fruitless_guesses_;
  const Call call{x, x.command(), x.args(), x.chance().value_or(0), scratch_.now_ms};
  if (may_wait_) {
    result_.wait_args = with_fixed_stream_ids(
        call.command, call.args, [&](const auto& words) { return run_part(x, words); });
  }
  const Reply reply = reach == Reach::keys         ? run_with_keys(call)
                      : reach == Reach::control    ? run_in_control_group(call)
                      : reach == Reach::all_groups ? run_in_all_groups(call)
                      : reach == Reach::view_copy  ? run_here(call)
                      : reach == Reach::unsupported
                          ? reply_error(state::unsupported_error(call.command))
                          : run_on_all_keys(call);
  x.reply().raw(reply.view());
}

Reply Rehearser::run_part(Execution& outer, const std::vector<std::string_view>& words) {
  return run_with_keys({outer, *state::find_command(words[0]), Args(words).subspan(1),
                        mix_seed(known_.seed, ++parts_), scratch_.now_ms});
}

// False: some are not locked yet. No key may see an earlier time or revision than it has seen before.
bool Rehearser::know(const KeyNames& keys, Call& call) {
  bool all_known = true;
  for (const std::string_view key : keys) {
    const auto found = known_.keys.find(key);
    if (found == known_.keys.end()) {
      if (result_.unknown_keys.emplace(key).second) missed();
      all_known = false;
      continue;
    }
    call.time_ms = std::max(call.time_ms, found->second.time_ms);
    scratch_.revision = std::max(scratch_.revision, found->second.revision);
  }
  return all_known;
}

bool Rehearser::is_remote(std::string_view key) const {
  return known_.keys.find(key)->second.large || outdated_.contains(key);
}

Reply Rehearser::run_with_keys(Call call) {
  KeyNames keys;
  state::add_named_keys(call.command, call.args, keys);
  if (keys.empty() || !know(keys, call)) return run_here(call);
  const auto group_of = [&](std::string_view key) { return known_.keys.find(key)->second.group; };
  const GroupId group = group_of(keys[0]);
  if (std::ranges::all_of(keys, [&](std::string_view key) { return group_of(key) == group; }) &&
      !state::looks_keys_up(call.command, call.args))
    return run_in_one_group(call, group, keys);
  const auto in_parts = run_in_parts(
      call.command, call.args, [&](const auto& words) { return run_part(call.outer, words); });
  return in_parts ? *in_parts : run_across_groups(call, std::move(keys));
}

Reply Rehearser::run_in_one_group(const Call& call, GroupId group, const KeyNames& keys) {
  if (std::ranges::none_of(keys, [&](std::string_view key) { return is_remote(key); })) {
    const Revision before = scratch_.revision;
    Reply reply = run_here(call);
    if (scratch_.revision != before)
      std::get<state::CommandStep>(note_command(group, call, before).step).reply_hash =
          hash_of(reply.view());
    return reply;
  }
  if (class_of_request(call.command, call.args) != state::CommandClass::read) {
    for (const std::string_view key : keys) {
      if (keys.size() > 1)
        (known_.keys.find(key)->second.large ? outdated_by_ : outdated_).emplace(key);
    }
  }
  if (call.command.has(state::flag_readonly)) {
    for (const std::string_view key : keys) activity_.read(key, true);
  }
  return run_at_owner(call, group);
}

Reply Rehearser::run_at_owner(const Call& call, GroupId group) {
  Noted& noted = note_command(group, call, scratch_.revision);
  const auto kind = class_of_request(call.command, call.args);
  noted.writes = kind != state::CommandClass::read && call.outer.context().writable != nullptr &&
                 (call.command.has(state::flag_write) || kind == state::CommandClass::write);
  const Revision after = noted.writes ? scratch_.revision.next() : scratch_.revision;
  Reply reply;
  if (const auto tried = known_.tried.find(noted.hash); tried != known_.tried.end()) {
    reply = tried->second;
    std::get<state::CommandStep>(noted.step).reply_hash = hash_of(reply.view());
  } else {
    to_try_.insert(group);
    missed();
    reply = run_here(call);
  }
  scratch_.revision = after;
  return reply;
}

Reply Rehearser::run_across_groups(Call call, KeyNames keys) {
  std::vector<std::string> looked_up;
  if (state::looks_keys_up(call.command, call.args) && !is_remote(keys[0])) {
    const std::string_view unsorted[] = {keys[0], "BY", "nosort"};
    const Reply elements = run_here({call.outer, call.command, unsorted, 0, call.time_ms});
    looked_up = keys_of_sort_patterns(call.args, bulk_strings(elements));
  }
  const size_t named = keys.size();
  keys.insert(keys.end(), looked_up.begin(), looked_up.end());
  if (!know(keys, call)) return run_here(call);
  for (const std::string_view key : keys) {
    if (!is_remote(key)) continue;
    missed();
    if (!outdated_.contains(key)) result_.whole_values.emplace(key);
    if (outdated_.contains(key))
      result_.whole_values.insert(outdated_by_.begin(), outdated_by_.end());
  }
  keys.resize(named);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  const auto exists = [&](std::string_view key) {
    return scratch_.keyspace.find(call.outer.db(), state::KeyPlace(key), call.time_ms) != nullptr;
  };
  std::vector<bool> existed;
  existed.reserve(keys.size());
  for (const std::string_view key : keys) existed.push_back(exists(key));
  const Revision before = scratch_.revision;
  std::vector<state::Published> events;
  Reply reply = run_here(call, &events);
  for (size_t i = 0; i < keys.size() && scratch_.revision != before; ++i) {
    const state::KeyPlace place(keys[i]);
    for (uint8_t db = 0; db < state::databases; ++db) {
      const bool deleted = db == call.outer.db() && existed[i] && !exists(keys[i]);
      if (deleted || scratch_.keyspace.revision(db, place, call.time_ms) > before)
        note_result(call, keys[i], db, before, events);
    }
  }
  return reply;
}

void Rehearser::note_result(const Call& call, std::string_view key, uint8_t db, Revision before,
                            const std::vector<state::Published>& events) {
  state::ResultStep step{
      .db = db, .key = std::string(key), .time_ms = call.time_ms, .revision = before};
  const state::Record* record = scratch_.keyspace.find(db, state::KeyPlace(key), call.time_ms);
  PayloadBuilder encoded;
  if (record != nullptr) state::encode_record(encoded, db, *record);
  step.record = encoded.take();
  for (const state::Published& published : events) {
    const std::string_view channel = published.channel.view();
    const std::string_view event = channel.substr(channel.find(':') + 1);
    if (published.message.view() != key || event == "expired") continue;
    if (event == "new") step.replaces = true;
    if (event != "new")
      step.events.push_back(
          {static_cast<uint16_t>(class_of_event(event, record)), std::string(event)});
  }
  const Payload bytes = step.record;
  const uint64_t salt =
      mix_seed(hash_of(key, db), before.value + static_cast<uint64_t>(call.time_ms));
  note(known_.keys.find(key)->second.group, std::move(step), bytes.view(), salt).grows =
      record != nullptr && call.command.has(state::flag_denyoom);
}

Reply Rehearser::run_on_all_keys(const Call& call) {
  if (known_.whole_groups.empty()) {
    result_.needs_all = true;
    guesses_ = guesses_max + 1;
    return run_here(call);
  }
  if (call.command.has(
          state::flag_write)) {  // a flush or a swap, whose reply is the same everywhere
    if (Reply refusal = refusal_of_swap(call); !refusal.empty()) return refusal;
    const Revision before = scratch_.revision;
    Reply reply = run_here(call);
    if (is_error(reply)) return reply;
    for (const auto& [group, slots] : known_.whole_groups) note_command(group, call, before);
    scratch_.revision = before.next();
    return reply;
  }
  if (call.command.split == state::Split::random_group) return random_key(call);
  const std::optional<uint16_t> slot = call.command.reach == Reach::cursor
                                           ? state::slot_of_cursor(call.args).value_or(0)
                                           : std::optional<uint16_t>();
  std::vector<Reply> replies;
  int64_t sum = 0;
  for (const auto& [group, slots] : known_.whole_groups) {
    if (slot && !state::has_slot(slots, *slot)) continue;
    replies.push_back(run_at_owner(call, group));
    if (slot || is_error(replies.back())) return replies.back();
    sum += leading_number(replies.back());
  }
  if (slot) return run_here(call);
  if (call.command.split == state::Split::sum) return reply_integer(sum);
  ReplyBuilder all(64, call.outer.reply().bytes_max());
  all.array(static_cast<size_t>(sum));
  for (const Reply& reply : replies) all.raw(after_first_line(reply));
  return all.take();
}

// The owner of a feed's name refuses a swap that would bring a key of that name. Empty: none does.
Reply Rehearser::refusal_of_swap(const Call& call) {
  if (scratch_.feeds == nullptr || call.command.split != state::Split::unanimous) return {};
  const Revision before = scratch_.revision;
  for (const auto& [group, slots] : known_.whole_groups) {
    const size_t count = steps();
    Reply reply = run_at_owner(call, group);
    keep_steps(count);
    scratch_.revision = before;
    if (is_error(reply)) return reply;
  }
  return {};
}

// The handler runs here, and each group gets what it has made of the rules or the leases.
Reply Rehearser::run_in_all_groups(const Call& call) {
  const bool is_feed = call.command.has(state::trait_of_feeds);
  const bool drops = is_feed && !call.command.has(state::trait_creates);
  if (known_.feed_position) {
    state::Value stream(state::ValueType::stream);
    stream.stream().change().last_id = *known_.feed_position;
    scratch_.keyspace.put(known_.feed->db, state::KeyPlace(known_.feed->name), std::move(stream),
                          scratch_.revision, state::no_deadline);
  } else if (is_feed && !drops &&
             leading_number(run_part(call.outer, {"exists", call.args[0]})) > 0) {
    // It may be too large to have been fetched.
    scratch_.keyspace.put(call.outer.db(), state::KeyPlace(call.args[0]),
                          state::Value(state::ValueType::stream), scratch_.revision,
                          state::no_deadline);
  }
  const auto feeds = scratch_.feeds;
  const auto views = scratch_.views;
  Reply reply = run_here(call);
  if (scratch_.views != views) note_view(call);
  if (scratch_.feeds == feeds) return reply;
  const state::FeedRulesStep step{state::encode_feed_rules(scratch_, feeds_version_ + 1),
                                  {call.outer.db(), std::string(call.args[0])},
                                  drops};
  for (const GroupId group : known_.all_groups) note(group, step, {}, 0).grows = !drops;
  return reply;
}

void Rehearser::note_view(const Call& call) {
  if (!call.command.has(state::trait_creates)) {
    const state::ViewLease* lease = state::find_view(scratch_, call.args[0]);
    const state::RenewViewStep step{std::string(call.args[0]),
                                    lease != nullptr ? lease->ttl_ms : 0};
    for (const GroupId group : known_.all_groups) note(group, step, {}, 0);
    return;
  }
  const state::ViewLease& lease = scratch_.views->all.back();
  state::OpenViewStep step{lease.id,      lease.user,   lease.db,       lease.revision,
                           lease.time_ms, lease.ttl_ms, lease.position, lease.prefixes};
  std::vector<state::ViewShare> shares;
  shares.reserve(known_.whole_groups.size());
  for (const auto& [group, slots] : known_.whole_groups) {
    shares.push_back({group, slots});
    if (group != state::control_group) note(group, step, {}, 0);
  }
  step.shares = std::move(shares);
  note(state::control_group, std::move(step), {}, 0);
}

// A group is drawn by its number of keys.
Reply Rehearser::random_key(const Call& call) {
  const Call count{call.outer, *state::find_command("dbsize"), {}, 0, call.time_ms};
  Reply chosen;
  uint64_t keys = 0;
  for (const auto& [group, slots] : known_.whole_groups) {
    const auto here = static_cast<uint64_t>(leading_number(run_at_owner(count, group)));
    Reply key = run_at_owner(call, group);
    keys += here;
    if (keys == 0 || mix_seed(call.chance, group.value) % keys < here) chosen = std::move(key);
  }
  return chosen;
}

Reply Rehearser::run_in_control_group(const Call& call) {
  if (call.command.kind != state::CommandClass::read) note_control_command(call.command, call.args);
  return run_here(call);
}

void Rehearser::note_control_command(const CommandDefinition& command, Args args) {
  if (command.reach != Reach::control) return;
  note_control_step(state::CommandStep{.command = encoding_of(command, 0, args)});
}

void Rehearser::note_control_step(state::Step step) {
  need_control();
  const auto* command = std::get_if<state::CommandStep>(&step);
  const auto* once = std::get_if<state::OnceStep>(&step);
  const Payload bytes = command != nullptr ? command->command
                        : once != nullptr  ? once->reply
                                           : Payload();
  note(state::control_group, std::move(step), bytes.view(), 0);
}

Reply Rehearser::run_here(const Call& call, std::vector<state::Published>* events) {
  Execution::Context context = call.outer.context();
  context.now_ms = call.time_ms;
  context.chance = call.chance;
  context.large = nullptr;
  if (events != nullptr) {
    context.published = events;
    context.event_classes = ~(static_cast<int64_t>(EventClass::keyspace_channel) |
                              static_cast<int64_t>(EventClass::key_miss));
  }
  ReplyBuilder reply(64, call.outer.reply().bytes_max());
  Execution x(context, call.command, call.outer.db(), call.args, reply);
  state::run_handler(x);
  call.outer.note_work(x.work());
  return reply.take();
}

Rehearser::Noted& Rehearser::note_command(GroupId group, const Call& call, Revision before) {
  const Payload bytes = encoding_of(call.command, call.outer.db(), call.args);
  const uint64_t salt =
      mix_seed(mix_seed(call.chance, before.value), static_cast<uint64_t>(call.time_ms));
  Noted& noted =
      note(group, state::CommandStep{bytes, call.time_ms, before, call.chance}, bytes.view(), salt);
  noted.grows = call.command.has(state::flag_denyoom);
  return noted;
}

Rehearser::Noted& Rehearser::note(GroupId group, state::Step step, std::string_view bytes,
                                  uint64_t salt) {
  constexpr uint64_t bytes_of_any_step = 64;
  std::vector<Noted>& steps = noted_[group];
  const uint64_t earlier = steps.empty() ? group.value : steps.back().hash;
  order_.push_back(group);
  return steps.emplace_back(Noted{std::move(step), hash_of(bytes, mix_seed(earlier, salt)),
                                  bytes.size() + bytes_of_any_step});
}

// What is undone after a guess may not be undone in the end, and its steps are still to be tried.
void Rehearser::keep_steps(size_t count) {
  for (; !guessing_ && order_.size() > count; order_.pop_back()) noted_[order_.back()].pop_back();
}

}  // namespace

Rehearsed rehearse(const state::StateData& control, const Knowledge& knowledge,
                   std::span<const Payload> requests, const Reporting& reporting) {
  return Rehearser(control, knowledge, reporting).run(requests);
}

}  // namespace coterie::shard
