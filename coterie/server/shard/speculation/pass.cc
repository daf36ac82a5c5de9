// See pass.h.
#include "coterie/server/shard/speculation/pass.h"

#include <algorithm>
#include <span>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/server/state/crossing.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/search/index.h"

namespace coterie::shard::speculation {

namespace {

Payload encoding_of(const state::CommandDefinition& command, uint8_t db, Args args,
                    state::Caller caller = {}) {
  PayloadBuilder out;
  state::encode_command(out, command.number, db, args, caller);
  return out.take();
}

// It only tells `coterie backup history` who has written: the speculation has checked the permissions. So it is left
// out wherever a step would act for its user.
state::Caller author_of_step(const state::CommandDefinition& command, state::Execution& outer) {
  const bool is_named = outer.state().users != nullptr && command.has(state::flag_write) &&
                        !command.has(state::trait_of_feeds);
  return is_named ? state::Caller{outer.context().user, state::Caller::confirmed} : state::Caller{};
}

}  // namespace

uint64_t salt_of(const state::CommandStep& step) {
  return mix_seed(mix_seed(step.chance, step.revision.value), static_cast<uint64_t>(step.time_ms));
}

Pass::Pass(const state::StateData& control, const Knowledge& knowledge, state::Activity& activity,
           Wait wait)
    : known_(knowledge), wait_(std::move(wait)), keys_max_(locked_keys_max(control)) {
  scratch_.activity = &activity;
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
  if (knowledge.budget.has_offers())
    ledger_ = std::make_unique<BudgetLedger>(scratch_, control, knowledge.budget);
  scratch_.current_import = control.current_import;
  adopt_control(control);
}

void Pass::adopt_control(const state::StateData& control) {
  if (!known_.has_control || std::exchange(has_control_, true)) return;
  scratch_.subscribers = control.subscribers;
  scratch_.eventual = control.eventual;
  if (!known_.names.empty()) return;
  scratch_.once = control.once;
  scratch_.fences = control.fences;
}

void Pass::adopt_arrivals() {
  for (const std::string& key :
       std::span(known_.arrivals).subspan(first_arrival_ + adopted_at_.size())) {
    adopted_at_.push_back(log_.size());
    if (changed_all_keys_) changed_at_owner_.insert(key);
    if (!is_remote(key)) state::copy_key(known_.values, key, scratch_.keyspace);
  }
}

bool Pass::await() {
  const state::StateData* control = is_certain() && wait_ ? wait_() : nullptr;
  if (control == nullptr) {
    begin_guessing();
    return false;
  }
  missing_ = {};
  log_.drop_questions();
  scratch_.now_ms = known_.time_ms;
  scratch_.told_us = std::max(scratch_.told_us, known_.told_us);
  adopt_control(*control);
  adopt_arrivals();
  if (ledger_) ledger_->update();
  return true;
}

void Pass::begin_guessing() {
  const bool has_begun = meter_.is_guessing();
  meter_.add_guess();
  if (has_begun) return;
  log_.begin_guessing();
  if (ledger_) ledger_->update(state::working_bytes(scratch_));
}

// No key may see an earlier revision than it has seen before.
bool Pass::know(const KeyNames& keys) {
  for (;;) {
    bool all_known = true, any_new = false;
    for (const std::string_view key : keys) {
      if (const auto found = known_.keys.find(key); found != known_.keys.end()) {
        scratch_.revision = std::max(scratch_.revision, found->second.revision);
      } else {
        any_new |= missing_.unknown_keys.emplace(key).second;
        all_known = false;
        if (known_.keys.size() + missing_.unknown_keys.size() <= keys_max_) continue;
        stop_as_outgrown();
        missing_.has_too_many = missing_.outgrown;
        begin_guessing();
        return false;
      }
    }
    if (!any_new || !await()) return all_known;
  }
}

bool Pass::know_whole_values(const KeyNames& keys) {
  for (;;) {
    bool lacks = false;
    for (const std::string_view key : keys) {
      if (!about(key).large || is_changed_at_owner(key)) continue;
      missing_.whole_values.emplace(key);
      lacks = true;
    }
    if (!lacks || !await()) return !lacks;
  }
}

std::optional<Reply> Pass::answer_to(GroupId group, const StepLog::Question& question) {
  timed_ = true;  // the owner's keys may have deadlines
  do {
    if (const auto tried = known_.tried.find(question.hash); tried != known_.tried.end()) {
      meter_.add_reply();
      return tried->second;
    }
    log_.ask(group, question);
  } while (await());
  return std::nullopt;
}

void Pass::need_control() {
  while (!known_.has_control && !std::exchange(missing_.needs_control, true) && await()) continue;
}

void Pass::need_all_keys() {
  missing_.needs_all = true;
  begin_guessing();
  stop();
}

void Pass::need_changed_values() {
  missing_.whole_values.insert(changed_at_owner_.begin(), changed_at_owner_.end());
  begin_guessing();
}

Speculated Pass::missing() const {
  Speculated lacking = missing_;
  lacking.owner_speculations = log_.owner_speculations(known_);
  return lacking;
}

bool Pass::concerns(const Call& call, GroupId group) const {
  return known_.shown.empty() || is_in_script_ ||
         call.command.at_cluster_port != state::AtClusterPort::own_share ||
         std::ranges::contains(known_.shown, group);
}

const Knowledge::Key& Pass::about(std::string_view key) const {
  const auto found = known_.keys.find(key);
  COTERIE_ASSERT(found != known_.keys.end());
  return found->second;
}

bool Pass::is_remote(std::string_view key) const {
  return about(key).large || changed_at_owner_.contains(key);
}

state::Execution::Context Pass::context_of(const Call& call) const {
  state::Execution::Context context = call.outer.context();
  context.now_ms = scratch_.now_ms;
  context.chance = call.chance;
  context.large = nullptr;
  return context;
}

uint64_t Pass::chance_of_next_part() { return mix_seed(known_.seed, ++parts_); }

Reply Pass::run_here(const Call& call) {
  ReplyBuilder reply(64, call.outer.reply().bytes_max());
  state::Execution x(context_of(call), call.command, call.db, call.args, reply);
  state::run_handler(x);
  call.outer.note_work(x.work());
  return reply.take();
}

Reply Pass::read_at_owner(const Call& call, GroupId group) {
  const state::CommandStep step = step_of(call, scratch_.revision);
  const uint64_t hash = log_.hash_of_next(group, step.command.view(), salt_of(step));
  const std::optional<Reply> answer = answer_to(group, {hash, step});
  return answer ? *answer : run_here(call);
}

state::CommandStep Pass::step_of(const Call& call, Revision before) const {
  return {.command = encoding_of(call.command, call.db, call.args,
                                 author_of_step(call.command, call.outer)),
          .time_ms = scratch_.now_ms,
          .revision = before,
          .chance = call.chance,
          .imported = call.outer.context().holds_expiry};
}

StepLog::Noted& Pass::note_command(GroupId group, const Call& call, Revision before) {
  const state::CommandStep step = step_of(call, before);
  StepLog::Noted& noted = log_.note(group, step, step.command.view(), salt_of(step));
  noted.grows = call.command.has(state::flag_denyoom);
  return noted;
}

void Pass::note_control_command(const state::CommandDefinition& command, Args args) {
  if (command.reach != state::Reach::control) return;
  note_control_step(state::CommandStep{.command = encoding_of(command, 0, args)});
}

void Pass::note_control_step(state::Step step) {
  const GroupId keeper = known_.names.group_of(step);
  if (!keeper) need_control();
  const auto* command = std::get_if<state::CommandStep>(&step);
  const auto* once = std::get_if<state::OnceStep>(&step);
  const Payload bytes = command != nullptr ? command->command
                        : once != nullptr  ? once->reply
                                           : Payload();
  log_.note(keeper ? keeper : state::control_group, std::move(step), bytes.view(), 0);
}

// What is undone after a guess may not be undone in the end, and its steps are still to be tried.
void Pass::keep_steps(size_t count) {
  if (!is_certain()) return;
  log_.keep(count);
  // The scratch state may have gone back to before these keys arrived. No step that is left has
  // changed them.
  for (size_t i = adopted_at_.size(); i > 0 && adopted_at_[i - 1] >= count; --i) {
    adopted_at_[i - 1] = count;
    const std::string& key = known_.arrivals[first_arrival_ + i - 1];
    if (!is_remote(key)) state::copy_key(known_.values, key, scratch_.keyspace);
  }
  if (ledger_) ledger_->keep(count);
}

void Pass::drop_refused_step() {
  COTERIE_ASSERT(is_certain() && log_.size() > 0);
  log_.keep(log_.size() - 1);
  for (size_t i = adopted_at_.size(); i > 0 && adopted_at_[i - 1] > log_.size(); --i)
    --adopted_at_[i - 1];
}

void Pass::stop_as_outgrown() {
  missing_.outgrown |= !meter_.is_guessing();
  stop();
}

std::optional<Speculated> Pass::shortfall() const {
  if (meter_.is_guessing() && !(ledger_ && ledger_->has_stopped_pass())) return missing();
  if (has_too_many_steps()) return Speculated{.outgrown = true, .has_too_many = true};
  if (missing_.outgrown || has_too_large_steps()) return Speculated{.outgrown = true};
  if (auto need = ledger_ ? ledger_->need() : std::nullopt)
    return Speculated{.budget = std::move(need)};
  COTERIE_ASSERT(missing_.is_complete());
  return std::nullopt;
}

}  // namespace coterie::shard::speculation
