// See rehearser.h: the scratch state, waiting and guessing, and the commands of the control group.
#include "coterie/server/shard/rehearsal/rehearser.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"
#include "coterie/base/random.h"
#include "coterie/server/state/commands/changes/feed_commands.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

namespace {

// A script runs on with guesses for so many commands after the last one that has missed something.
constexpr uint64_t fruitless_guesses_max = 32;
// Guessing may take as much work as came before it, and this much more: some 20,000 commands.
constexpr uint64_t guessed_work_least = 25'000'000, work_of_a_command = 1'000;

Payload encoding_of(const state::CommandDefinition& command, uint8_t db, Args args) {
  PayloadBuilder out;
  state::encode_command(out, command.number, db, args);
  return out.take();
}

}  // namespace

Rehearsed rehearse(const state::StateData& control, const Knowledge& knowledge,
                   std::span<const Payload> requests, const Reporting& reporting) {
  return Rehearser(control, knowledge, reporting).run(requests);
}

uint64_t fetched_bytes_max(const state::StateData& control) {
  return std::clamp<uint64_t>(state::working_bytes(control), 32u << 20, reply_bytes_max / 2);
}

Rehearser::Rehearser(const state::StateData& control, const Knowledge& knowledge,
                     const Reporting& reporting, Wait wait)
    : known_(knowledge), wait_(std::move(wait)), tracer_(reporting.clock, activity_) {
  tracer_.keep_words_from(reporting.words_from);
  activity_.lists_accesses = reporting.reads;
  activity_.now_ms = knowledge.estimated_ms;
  scratch_.activity = &activity_;
  scratch_.observer = &tracer_;
  scratch_.applied = Index(knowledge.seed);
  scratch_.revision = knowledge.revision;
  scratch_.feature_level = control.feature_level;
  scratch_.keyspace = knowledge.values;
  scratch_.keyspace.set_indexes(control.keyspace.empty_indexes());
  scratch_.settings = control.settings;
  scratch_.settings.maxmemory =
      0;  // unless there is a ledger, the groups have said whether they are full
  scratch_.settings.out_of_memory = false;
  scratch_.settings.notify_keyspace_events = 0;
  scratch_.scripts = control.scripts;
  scratch_.libraries = control.libraries;
  scratch_.users = control.users;
  scratch_.feeds = control.feeds;
  scratch_.last_feed_epoch = control.last_feed_epoch;
  scratch_.views = control.views;
  if (knowledge.room.has_offers())
    room_ = std::make_unique<RoomLedger>(scratch_, control, knowledge.room);
  scratch_.current_import = control.current_import;
  if (control.shard != nullptr) feeds_version_ = control.shard->feeds_version;
  adopt_control(control);
}

void Rehearser::adopt_control(const state::StateData& control) {
  if (!known_.has_control || std::exchange(has_control_, true)) return;
  scratch_.subscribers = control.subscribers;
  scratch_.eventual = control.eventual;
  if (!known_.names.empty()) return;
  scratch_.once = control.once;
  scratch_.fences = control.fences;
}

Rehearsed Rehearser::run(std::span<const Payload> requests) {
  constexpr uint64_t shared_growth_bytes_max = 2u << 20;
  state::ApplyEffects effects;
  state::Executor executor(scratch_, effects, this);
  state::GroupExecutor of_group(scratch_, executor);
  scratch_.now_ms =
      known_.time_ms;  // only now, so that chance is the same in a pass at a later time
  scratch_.told_us = known_.told_us;
  known_.names.assume_in(scratch_);
  std::vector<Reply> replies;
  for (const Payload& bytes : requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    may_wait_ = state::command_by_number(request.command())->kind == state::CommandClass::blocking;
    activity_.origin = {{}, replies.size() + 1};
    tracer_.set_origin({{}, replies.size() + 1, true, request.caller().user});
    if (!admits(request)) break;
    replies.push_back(of_group.execute(SessionId(), 0, request));
    if (requests.size() > 1 && (scratch_.keyspace.memory_bytes() >
                                    known_.values.memory_bytes() + shared_growth_bytes_max ||
                                state::failure_of(replies.back()) == state::Failure::out_of_memory))
      return {.outgrown = true};
  }
  if (guessing_ && !(room_ && room_->has_stopped_pass())) return missing();
  if (result_.outgrown || log_.bytes() > step_bytes_max) return {.outgrown = true};
  if (auto need = room_ ? room_->need() : std::nullopt) return {.room = std::move(need)};
  result_.replies = std::move(replies);
  result_.told_us = scratch_.told_us;
  result_.traces = tracer_.take();
  result_.reads = std::move(activity_.accesses);
  std::erase_if(result_.reads, [](const state::KeyAccess& one) {
    return one.kind != state::KeyAccess::Kind::read;
  });
  log_.move_steps_to(result_, scratch_.now_ms);
  return std::move(result_);
}

Rehearsed Rehearser::missing() const {
  Rehearsed lacking = result_;
  lacking.trials = log_.trials(known_);
  return lacking;
}

bool Rehearser::await() {
  const state::StateData* control = !guessing_ && !stopped_ && wait_ ? wait_() : nullptr;
  if (control == nullptr) {
    begin_guessing();
    return false;
  }
  result_ = {.wait_args = std::move(result_.wait_args)};
  log_.drop_questions();
  scratch_.now_ms = known_.time_ms;
  scratch_.told_us = std::max(scratch_.told_us, known_.told_us);
  adopt_control(*control);
  adopt_arrivals();
  if (room_) room_->update();
  return true;
}

void Rehearser::begin_guessing() {
  fruitless_guesses_ = 0;
  if (std::exchange(guessing_, true)) return;
  certain_work_ = work_;
  log_.begin_guessing();
  if (room_) room_->update(state::working_bytes(scratch_));
}

void Rehearser::adopt_arrivals() {
  for (const std::string& key :
       std::span(known_.arrivals).subspan(first_arrival_ + adopted_at_.size())) {
    adopted_at_.push_back(log_.size());
    if (changed_all_keys_ && !COTERIE_MUTANT("shard-late-key-misses-flush"))
      changed_at_owner_.insert(key);
    if (!is_remote(key)) state::copy_key(known_.values, key, scratch_.keyspace);
  }
}

// What is undone after a guess may not be undone in the end, and its steps are still to be tried.
void Rehearser::keep_steps(size_t count) {
  if (guessing_ || stopped_) return;
  log_.keep(count);
  if (COTERIE_MUTANT("shard-undo-loses-late-key")) return;
  // The scratch state may have gone back to before these keys arrived. No step that is left has
  // changed them.
  for (size_t i = adopted_at_.size(); i > 0 && adopted_at_[i - 1] >= count; --i) {
    adopted_at_[i - 1] = count;
    const std::string& key = known_.arrivals[first_arrival_ + i - 1];
    if (!is_remote(key)) state::copy_key(known_.values, key, scratch_.keyspace);
  }
  if (room_) room_->keep(count);
}

bool Rehearser::must_stop() const {
  return fruitless_guesses_ > fruitless_guesses_max || steps_to_guess() == uint64_t{0};
}

std::optional<uint64_t> Rehearser::steps_to_guess() const {
  if (stopped_) return 0;
  if (!guessing_) return std::nullopt;
  const uint64_t work_max = 2 * certain_work_ + guessed_work_least;
  return work_max - std::min(work_max, work_);
}

void Rehearser::execute(state::Execution& x) {
  using state::Reach;
  if (log_.bytes() > step_bytes_max) stop();
  if (stopped_) return x.reply().error("ERR the rehearsal was stopped");
  const state::Reach reach = x.command().reach;
  if (reach == Reach::script) {
    fruitless_guesses_ = 0;  // each script of a MULTI gets its chance
    return state::run_handler(x);
  }
  // Before the command is split by its keys.
  if (x.context().journal != nullptr && state::refuse_write_to_feed(x)) return;
  if (guessing_) ++fruitless_guesses_;
  work_ += work_of_a_command;
  const Call call{x, x.command(), x.args(), x.chance().value_or(0)};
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
  // Only TIME, streams and deadlines let a command tell the time.
  timed_ = timed_ || (call.command.keys.empty() && call.command.family != state::Family::pubsub) ||
           call.command.family == state::Family::stream ||
           known_.values.next_deadline_ms() != state::no_deadline ||
           scratch_.keyspace.next_deadline_ms() != state::no_deadline;
}

// Subscribers are not locked, so the step may count others than this reply.
Reply Rehearser::publish(const Call& call) {
  const uint64_t hash = note_command(known_.publisher, call, scratch_.revision).hash;
  const std::optional<Reply> receivers = answer_to(known_.publisher, {hash});
  const Reply guess = run_here(call);  // the message counts against the working memory
  return receivers.value_or(guess);
}

Reply Rehearser::run_in_control_group(const Call& call) {
  if (known_.publisher && state::is_publication(call.command)) return publish(call);
  // A step has no database, and only database 0 has indexes.
  if (call.command.kind != state::CommandClass::read &&
      (call.db == 0 || !call.command.has(state::trait_of_indexes)))
    note_control_command(call.command, call.args);
  return run_here(call);
}

void Rehearser::need_control() {
  while (!known_.has_control && !std::exchange(result_.needs_control, true) && await()) continue;
}

void Rehearser::note_control_command(const state::CommandDefinition& command, Args args) {
  if (command.reach != state::Reach::control) return;
  note_control_step(state::CommandStep{.command = encoding_of(command, 0, args)});
}

void Rehearser::note_control_step(state::Step step) {
  const GroupId keeper = known_.names.group_of(step);
  if (!keeper) need_control();
  const auto* command = std::get_if<state::CommandStep>(&step);
  const auto* once = std::get_if<state::OnceStep>(&step);
  const Payload bytes = command != nullptr ? command->command
                        : once != nullptr  ? once->reply
                                           : Payload();
  log_.note(keeper ? keeper : state::control_group, std::move(step), bytes.view(), 0);
}

state::Execution::Context Rehearser::context_of(const Call& call) const {
  state::Execution::Context context = call.outer.context();
  context.now_ms = scratch_.now_ms;
  context.chance = call.chance;
  context.large = nullptr;
  return context;
}

Reply Rehearser::run_here(const Call& call) {
  ReplyBuilder reply(64, call.outer.reply().bytes_max());
  state::Execution x(context_of(call), call.command, call.db, call.args, reply);
  state::run_handler(x);
  call.outer.note_work(x.work());
  return reply.take();
}

state::CommandStep Rehearser::step_of(const Call& call, Revision before) const {
  return {.command = encoding_of(call.command, call.db, call.args),
          .time_ms = scratch_.now_ms,
          .revision = before,
          .chance = call.chance,
          .imported = call.outer.context().holds_expiry};
}

uint64_t Rehearser::salt_of(const state::CommandStep& step) {
  return mix_seed(mix_seed(step.chance, step.revision.value), static_cast<uint64_t>(step.time_ms));
}

StepLog::Noted& Rehearser::note_command(GroupId group, const Call& call, Revision before) {
  const state::CommandStep step = step_of(call, before);
  StepLog::Noted& noted = log_.note(group, step, step.command.view(), salt_of(step));
  noted.grows = call.command.has(state::flag_denyoom);
  return noted;
}

}  // namespace coterie::shard
