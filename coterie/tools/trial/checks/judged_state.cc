// See judged_state.h.
#include "coterie/tools/trial/checks/judged_state.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/requests/once.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/memory_rules.h"
#include "coterie/tools/trial/checks/quota_rules.h"
#include "coterie/tools/trial/checks/shared_limits.h"
#include "coterie/tools/workload/command_generator.h"

namespace coterie::trial {

namespace model = workload::model;

namespace {

bool runs_script(const model::Command& command) {
  return command.name.starts_with("eval") || command.name.starts_with("fcall");
}

// Scripts, libraries and indexes reach the groups of a sharded cluster by ways that the model does not follow.
bool depends_on_catalog(const model::Command& command) {
  return runs_script(command) || command.name.starts_with("script|") ||
         command.name.starts_with("function|") || command.name.starts_with("ft.");
}

bool says(const resp::Value& reply, std::string_view start) {
  return reply.is_error() && reply.text.starts_with(start);
}

// A restored hash brings the deadlines of its fields.
bool may_name_a_time(const model::Command& command) {
  return command.name.ends_with("expireat") || command.name.starts_with("restore") ||
         runs_script(command) || std::ranges::any_of(command.args, [](const auto& arg) {
           return arg == "EXAT" || arg == "PXAT";
         });
}

// Lua has only doubles.
bool survives_lua(const resp::Value& reply) {
  constexpr int64_t exact = int64_t{1} << 53;
  return reply.integer > -exact && reply.integer < exact && !reply.is_error() &&
         std::ranges::all_of(reply.elements, survives_lua);
}

// The keyspace event of a command that changes one key. Most are named as the command is.
std::optional<std::string_view> event_of(const std::string& command) {
  static const std::map<std::string_view, std::string_view> others = {
      {"evict", "evicted"}, {"setex", "set"},   {"psetex", "set"},       {"getset", "set"},
      {"mset", "set"},      {"setnx", "set"},   {"msetnx", "set"},       {"incr", "incrby"},
      {"unlink", "del"},    {"getdel", "del"},  {"lpushx", "lpush"},     {"rpushx", "rpush"},
      {"blpop", "lpop"},    {"brpop", "rpop"},  {"hmset", "hset"},       {"hsetnx", "hset"},
      {"zincrby", "zincr"}, {"geoadd", "zadd"}, {"bzpopmin", "zpopmin"}, {"bzpopmax", "zpopmax"}};
  static const std::set<std::string_view> same = {
      "del",     "persist", "append",   "setrange", "incrby", "incrbyfloat", "setbit",  "lpush",
      "rpush",   "lpop",    "rpop",     "lset",     "lrem",   "ltrim",       "linsert", "hset",
      "hdel",    "hincrby", "hpersist", "sadd",     "srem",   "spop",        "zrem",    "zpopmin",
      "zpopmax", "xadd",    "xdel",     "xtrim",    "pfadd"};
  if (same.contains(command)) return command;
  const auto other = others.find(command);
  return other == others.end() ? std::nullopt : std::optional(other->second);
}

// A transaction names the database of each of its commands. The other commands that hold commands
// pass on their own, since no script of the workload calls SELECT.
bool is_held_by(const model::Command& outer, const state::ObservedCall& call) {
  if (outer.name != "transaction") return call.db == outer.db;
  std::vector<std::string_view> args;
  return std::ranges::any_of(requests_within(outer.args.at(1)), [&](const auto& queued) {
    queued.args(args);
    return queued.command() == call.command.number && queued.db() == call.db &&
           std::ranges::equal(args, call.args);
  });
}

}  // namespace

Reply read_from(const state::State& state, size_t db, const std::vector<std::string>& words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition& command = *state::command_table().find(views);
  return state.read(command, static_cast<uint8_t>(db),
                    std::span(views).subspan(command.name_words));
}

resp::Value value_from(const state::State& state, size_t db,
                       const std::vector<std::string>& words) {
  return as_received(read_from(state, db, words).view());
}

state::State unobserved_copy(state::State copy) {
  copy.observe_by(nullptr);
  copy.report_to(nullptr);
  return copy;
}

// Keys with a colon are those of generated commands. The others, which can grow long, are compared
// with the model only now and then.
bool JudgedState::is_compared_at_once(const std::string& key) {
  return key.find(':') != std::string::npos;
}

JudgedState::JudgedState(ModelsOfGroups& others, Listener listener)
    : listener_(std::move(listener)),
      model_([this](size_t db, const model::Words& words) {
        if (const auto reply = group_.read_after_step(db, words)) return as_received(reply->view());
        // The model's own questions are not observed.
        state_.observe_by(nullptr);
        resp::Value reply = value_from(state_, db, words);
        state_.observe_by(this);
        return reply;
      }),
      group_(others, state_, model_,
             {std::bind_front(&JudgedState::judge_step, this),
              [this](const model::Key& key) { named_.insert(key); },
              std::bind_front(&JudgedState::fail, this)}),
      guards_(others.guards),
      time_was_ahead_(others.time_was_ahead) {
  all_nodes = true;
  replace(state::State());
}

void JudgedState::replace(state::State equal) {
  state_ = std::move(equal);
  state_.observe_by(this);
  state_.report_to(&activity_);
}

bool JudgedState::is_sharded() const { return state_.data().shard != nullptr; }

void JudgedState::fail(const std::optional<std::string>& reason) {
  if (reason && !broken_) broken_ = fmt::format("in entry {}, {}", state_.applied(), *reason);
}

std::vector<model::Message> JudgedState::apply(const Entry& entry) {
  const auto classes = state::parse_event_classes("KA").value();
  const state::ClusterSettings& settings = state_.settings();
  const int64_t events_before = settings.notify_keyspace_events;
  announces_ = (events_before & classes) == classes;
  effects_.clear();
  replies_seen_ = closed_seen_ = 0;
  last_request_ = {};
  // A transaction may raise the time further. What falls due by that waits for the next entry.
  const int64_t now_ms = std::max(state_.now_ms(), entry.stamp_ms);
  group_.set_time(now_ms);
  follow_eviction(entry);
  note_requests(entry);
  report_changes();
  state_.apply(entry, effects_, [this](uint64_t number) {
    clear_origin();
    catch_up();
    group_.follow_told_time();
    listener_.before_request();
    follow_operation(number);
  });
  clear_origin();
  catch_up();
  group_.follow_told_time();
  time_was_ahead_ |= settings.time_resets.ahead_ms > 0;
  activity_.uses.clear();
  activity_.published.clear();
  for (const model::Key& key : std::exchange(named_, {})) fail(model_.compare(key));
  for (const Waiter& waiter : waiters_) {
    const state::ElementReservation* reservation = offer_to(waiter);
    if (reservation == nullptr && waiter.deadline_ms < now_ms)
      fail(fmt::format("{} waits beyond its timeout", describe(waiter.command)));
    if (reservation != nullptr && reservation->until_ms < now_ms)
      fail(fmt::format("the offer to {} does not lapse", describe(waiter.command)));
  }
  if (is_sharded() && state_.data().shard->mismatches != 0)
    fail("a step's reply differs from the rehearsal's");
  over_limit_ = over_limit_ || state::exceeds_maxmemory(state_);
  fail(miscounted_quota(state_, false));
  fail(wrong_reservations(state_));
  constexpr uint64_t recount_period = 16;  // a wrong sum stays wrong
  if (state_.applied().value % recount_period == 0) {
    fail(miscounted_memory(state_));
    fail(misindexed(state_));
  }
  std::vector<model::Message> messages;
  messages.reserve(effects_.published.size());
  for (const state::Published& one : effects_.published)
    messages.push_back({one.channel.text(), one.message.text(), one.sharded});
  look_at_messages(messages);
  return messages;
}

void JudgedState::note_requests(const Entry& entry) {
  coming_.clear();
  cancellations_.clear();
  if (entry.kind != EntryKind::commands) return;
  const Payload body = entry.body();
  std::set<Request> seen;
  const auto visit = [&](const state::SectionView& block) {
    block.each([&](uint64_t number, const state::CommandView& command) {
      // What is sent again under a number that was applied is passed over.
      const auto session = state_.session(block.header().session);
      const bool is_new = session && number > session->last_applied;
      const Request request{block.header().session, number};
      if (is_new && seen.insert(request).second &&
          command.command() == state::number::cancel_request)
        cancellations_.insert(request);
      coming_.push_back({request, {}, state::parallel_commit_operation_of(command)});
      if (command.command() == state::number::shard_operation)
        coming_.back().operation =
            state::decode_request<state::Operation>(Payload::copy_of(command.arg(0)));
    });
  };
  if (!state::each_section(body.view(), visit)) fail("a block is malformed");
}

// The request that is executed next is the first of that number whose turn it is in its session.
void JudgedState::follow_operation(uint64_t number) {
  while (!coming_.empty()) {
    const Coming next = std::move(coming_.front());
    coming_.pop_front();
    const auto session = state_.session(next.request.first);
    if (next.request.second != number || !session || session->last_applied + 1 != number) continue;
    // It may serve waiters before it has its own reply.
    if (is_sharded()) last_request_ = next.request;
    if (next.operation) group_.follow(*next.operation);
    if (const auto* settle =
            next.staging ? std::get_if<state::FinishPrepared>(&*next.staging) : nullptr)
      group_.follow(*settle);
    return;
  }
}

void JudgedState::judge_step(const Command& command, const resp::Value& reply) {
  judge(command, reply);
  name_keys(command);
}

void JudgedState::name_keys(const Command& command) {
  for (const std::string& key : command.keys) {
    if (is_compared_at_once(key)) named_.insert({command.db, key});
  }
}

// The leader's choices are entries of their own.
void JudgedState::follow_eviction(const Entry& entry) {
  if (entry.kind != EntryKind::commands) return;
  const state::ClusterSettings& settings = state_.settings();
  const std::string_view policy = state::policy_name(settings.policy());
  bool evicts = false;
  const Payload body = entry.body();
  const auto visit = [&](uint64_t, const state::CommandView& command) {
    if (command.command() != state::number::evict) return;
    evicts = true;
    for (uint32_t i = 0; i < command.argc(); ++i) {
      const model::Key key{command.db(), command.arg(i)};
      named_.insert(key);
      if (settings.maxmemory != 0 && policy != "noeviction" && !group_.is_obstructed(key.second))
        model_.evict(key, policy.starts_with("volatile"));
    }
  };
  if (!state::each_section(body.view(),
                           [&](const state::SectionView& block) { block.each(visit); }))
    fail("a block is malformed");
  if (evicts && !std::exchange(over_limit_, false))
    fail("keys are evicted although the data have not exceeded maxmemory");
}

void JudgedState::begin_speculation() {
  clear_origin();
  catch_up();
  group_.follow_told_time();
  trial_ = Frame{.command = {}, .before = model_.data(), .guard_changes = guard_undo_.size()};
}

void JudgedState::end_speculation() {
  undo(*trial_);
  trial_.reset();
}

void JudgedState::begin(state::ObservedCall& call) {
  if (frames_.empty() && !trial_) {
    catch_up();
    group_.follow_told_time();
  }
  if (frames_.empty() || (frames_.size() == 1 && frames_[0].command.name == "transaction"))
    fail(wrongly_admitted(state_, call.command, !frames_.empty()));
  Frame frame{model_command(call.command, call.db, call.args)};
  if (!frames_.empty() && !is_held_by(frames_.back().command, call)) {
    fail(fmt::format("{} executes {} in database {}, which was not asked of it",
                     frames_.back().command.name, frame.command.name, call.db));
  }
  frame.guard_changes = guard_undo_.size();
  frame.quota_use = quota_use(state_);
  if (call.command.number == state::number::exec || runs_script(frame.command))
    frame.before = model_.data();
  if (call.command.kind != state::CommandClass::read) name_keys(frame.command);
  frames_.push_back(std::move(frame));
}

void JudgedState::end(state::ObservedCall& call, std::string_view reply) {
  Frame frame = std::move(frames_.back());
  frames_.pop_back();
  if (reply.empty())
    return begin_waiting(std::move(frame.command), call.command.has(state::flag_write));
  // A script has come upon a key that it cannot have here, and will run again as a transaction.
  if (reply.starts_with('@')) return undo(frame);
  const resp::Value value = as_received(reply);
  if (frame.is_set_aside && !runs_script(frame.command)) {
    undo(frame);  // the whole request runs again with its script
  } else if (call.command.number == state::number::exec) {
    judge_transaction(frame, value);
  } else if (call.command.number == state::number::once) {
    judge_once(frame, value);
  } else if (call.command.number == state::number::fence) {
    judge_fence(frame, value);
  } else {
    frame.before ? judge_script(frame, value) : judge_quotas(call.command, frame, value);
    judge(frame.command, value);
    if (!trial_) {
      for (const Follower& follower : followers_) follower(frame.command, value, state_.now_ms());
    }
  }
  if (!frames_.empty()) return frames_.back().inner.push_back(value);
  if (!trial_) guard_undo_.clear();
}

void JudgedState::count(const Command& command, const resp::Value& reply, bool judged) {
  CommandCount& count = counts_[command.name];
  ++count.executed;
  count.succeeded += reply.is_error() ? 0u : 1u;
  count.judged += judged && !reply.is_error() ? 1u : 0u;
}

void JudgedState::judge(const Command& command, const resp::Value& reply) {
  if (is_sharded() && depends_on_catalog(command)) return;
  if (command.name == "eval" || command.name == "eval_ro")
    model_.data().scripts_seen.insert(command.args[0]);
  // Refused for lack of memory, or because a new cluster does not have the command or option yet.
  // That its keys stay as they were is seen at the end of the entry.
  if (says(reply, "OOM") || (reply.is_error() && state_.feature_level() < feature_level_known))
    return;
  // A step across groups has the reply of its speculation, which an earlier note of another group may have decided.
  if (says(reply, "ERR log time is ahead") && may_name_a_time(command) &&
      (state_.settings().time_resets.ahead_ms > 0 || (is_sharded() && time_was_ahead_)))
    return;
  model_.data().deletes_empty_documents = state_.settings().json_delete_empty != 0;
  const model::Verdict verdict = model_.judge(command, reply);
  fail(verdict.wrong);
  count(command, reply, verdict.judged);
}

void JudgedState::judge_read(const Command& command, std::string_view reply) {
  judge(command, as_received(reply));
}

void JudgedState::compare_all() { fail(model_.compare_all()); }

void JudgedState::undo(Frame& frame) {
  if (frame.before) model_.data() = *std::move(frame.before);
  for (; guard_undo_.size() > frame.guard_changes; guard_undo_.pop_back()) guard_undo_.back()();
}

void JudgedState::judge_transaction(Frame& frame, const resp::Value& reply) {
  const auto first = state::CommandView::check(frame.command.args.at(1));
  const bool all_or_nothing = first && first->command() == state::number::onerror;
  const bool failed = std::ranges::any_of(frame.inner, &resp::Value::is_error);
  if (all_or_nothing) count({0, "onerror", {}}, reply, true);
  if (all_or_nothing && failed && !reply.is_error())
    fail("a transaction is not rolled back although one of its commands failed");
  if (reply.is_error()) return undo(frame);
  // A command that is refused has a reply without having been executed.
  auto answered = reply.elements.begin();
  for (const resp::Value& inner : frame.inner) {
    answered = std::find(answered, reply.elements.end(), inner);
    if (answered++ == reply.elements.end())
      return fail(
          fmt::format("the reply of a transaction, {:.300}, lacks that of a command: {:.300}",
                      resp::describe(reply), resp::describe(inner)));
  }
}

void JudgedState::judge_script(Frame& frame, const resp::Value& reply) {
  const model::Words& args = frame.command.args;
  const std::string mode = args.size() > 2 && args[1] == "0" ? args[2] : "";
  if (frame.is_set_aside || (reply.is_error() && reply.text.contains("undone"))) {
    undo(frame);
  } else if (mode == workload::script_exceeds && !frame.inner.empty()) {
    fail(fmt::format("{} is not stopped and undone: {}", describe(frame.command), reply.text));
  } else if (mode == workload::script_relays && !reply.is_error() &&
             (frame.inner.empty() ||
              (survives_lua(frame.inner.back()) && reply != frame.inner.back()))) {
    fail(fmt::format("{} answers {} instead of the reply of its last command, {}",
                     describe(frame.command), resp::describe(reply),
                     frame.inner.empty() ? "none" : resp::describe(frame.inner.back())));
  }
}

void JudgedState::judge_quotas(const state::CommandDefinition& command, const Frame& frame,
                               const resp::Value& reply) {
  if (frame.quota_use.empty()) return;
  const bool has_allowance = std::ranges::any_of(frames_, [](const Frame& outer) {
    return outer.command.name == "transaction" || outer.has_written;
  });
  fail(broken_quota(state_, {frame.command, reply, frame.quota_use,
                             command.has(state::flag_denyoom), has_allowance}));
  if (says(reply, "OOM") && reply.text.find("the quota") != std::string::npos)
    ++counts_[frame.command.name].over_quota;
  if (!frames_.empty() && command.has(state::flag_write)) frames_.back().has_written = true;
}

void JudgedState::judge_once(const Frame& frame, const resp::Value& reply) {
  count(frame.command, reply, true);
  std::string client = frame.command.args[0];
  if (origin().user != 0)
    client = fmt::format("{}{}:{}", state::once_user_mark, origin().user, client);
  const std::pair<std::string, uint64_t> name(
      client, std::strtoull(frame.command.args[1].c_str(), nullptr, 10));
  const auto kept = guards_.once.find(name);
  if (frame.inner.empty()) {
    if (kept == guards_.once.end() ? !reply.is_error() : !reply.is_error() && reply != kept->second)
      fail(fmt::format("{} is neither executed nor answered as before", describe(frame.command)));
    return;
  }
  if (kept != guards_.once.end())
    fail(fmt::format("{} is executed a second time", describe(frame.command)));
  if (says(reply, "OOM")) return;
  guards_.once[name] = frame.inner[0];
  guard_undo_.emplace_back([this, name] { guards_.once.erase(name); });
}

void JudgedState::judge_fence(const Frame& frame, const resp::Value& reply) {
  count(frame.command, reply, true);
  const std::string resource = frame.command.args[0];
  const uint64_t token = std::strtoull(frame.command.args[1].c_str(), nullptr, 10);
  const uint64_t highest = guards_.fences[resource];
  // A resource that the table has dropped is held to the tokens of others in its family.
  const bool below_floor = reply.text.find("of similar resources") != std::string::npos &&
                           std::ranges::any_of(guards_.fences, [&](const auto& other) {
                             return other.second > token && state::fence_family_name(other.first) ==
                                                                state::fence_family_name(resource);
                           });
  if (token < highest ? !frame.inner.empty() : says(reply, "STALETOKEN") && !below_floor) {
    fail(fmt::format("{} is answered {} after token {}", describe(frame.command),
                     resp::describe(reply), highest));
  }
  if (frame.inner.empty()) return;
  guards_.fences[resource] = token;
  guard_undo_.emplace_back([this, resource, highest] { guards_.fences[resource] = highest; });
}

void JudgedState::report_changes() {
  for (model::Change& change : std::exchange(model_.data().changes, {})) {
    // These two change how a HyperLogLog is stored, not what it counts.
    if (change.command == "pfcount" || change.command == "pfdebug") continue;
    listener_.changed(change);
    if (is_compared_at_once(change.key.second)) named_.insert(change.key);
    // Locks and imports put off the removal of expired keys. With tiering, expired fields
    // stay until the leader has read their hash.
    const bool may_come_later = is_sharded() || state::import_holds_expiry(state_.data()) ||
                                (change.only_fields && state_.settings().tiering);
    if (change.cause == model::Change::Cause::command ||
        (change.cause == model::Change::Cause::expiry && !may_come_later))
      announced_.push_back(std::move(change));
  }
  const auto classes = state::parse_event_classes("KA").value();
  announces_ = announces_ && (state_.settings().notify_keyspace_events & classes) == classes;
}

void JudgedState::look_at_messages(const std::vector<model::Message>& messages) {
  std::vector<model::Message> published = messages;
  std::erase_if(published,
                [](const model::Message& one) { return one.channel.starts_with("__key"); });
  if (published != std::exchange(model_.data().published, {}))
    fail("the messages are not those that its commands have published");
  for (const model::Change& change : std::exchange(announced_, {})) {
    const std::string channel =
        fmt::format("__keyspace@{}__:{}", change.key.first, change.key.second);
    const auto event = event_of(change.command);
    const bool sent = std::ranges::any_of(messages, [&](const model::Message& one) {
      return one.channel == channel && (!event || one.text == *event);
    });
    if (announces_ && !sent)
      fail(fmt::format("{} changes {} without its keyspace event",
                       change.command.empty() ? "expiry" : change.command, change.key.second));
  }
}

}  // namespace coterie::trial
