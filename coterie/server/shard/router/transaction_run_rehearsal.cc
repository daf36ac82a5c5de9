// See transaction_run.h: drives the rehearsal of an attempt, and gets it what it lacks.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/rehearsal/reply_parts.h"
#include "coterie/server/shard/router/transaction_run.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr unsigned lock_rounds_max = 16;         // of one attempt. Then all groups are locked
constexpr unsigned timed_rounds_max = 3;         // see choose_time()
constexpr uint64_t tried_bytes_max = 16u << 20;  // of the replies that are kept for a later pass
constexpr Duration time_lead_max = milliseconds(250), rehearsal_time_max = seconds(120);
constexpr Duration script_pause = milliseconds(1);  // between the slices of a long script

Reply too_large_error(std::string_view verb, uint64_t bytes_max) {
  return reply_error(
      fmt::format("{}, and more than {} MiB would "
                  "be {} between them. Give the keys the same hash tag, or do less at a time",
                  state::too_large_across_groups, bytes_max >> 20, verb));
}

}  // namespace

const state::StateData& TransactionRun::control_state() const {
  return routing_.groups.local_state(state::control_group)->data();
}

// A transaction sees all its keys at one time, which no lock may be later than. A script that names a key
// after the time would then find another key in every round. So after a few rounds the time is set a
// little ahead, and the commit waits until it has come.
void TransactionRun::choose_time() {
  // Each request may take a microsecond, and they all have to lie in one millisecond.
  attempt_->raise_time((attempt_->told_us() + std::ssize(plan_.requests)) / 1'000);
  const bool is_told = attempt_->told_us() >= state::next_time_us(known_.time_ms, known_.told_us);
  const int64_t behind_ms =
      std::max<int64_t>(attempt_->time_ms() - known_.time_ms, is_told ? 1 : 0);
  const bool is_early = lock_rounds_ <= timed_rounds_max;
  if (lock_rounds_ == 1 || (behind_ms > 0 && !COTERIE_MUTANT("shard-late-key-seen-at-old-time"))) {
    const Duration lead = std::min(milliseconds(is_early ? 0 : 2 * behind_ms), time_lead_max);
    known_.time_ms = attempt_->time_ms() + lead.ms();
    known_.told_us = attempt_->told_us();
    attempt_->raise_time(known_.time_ms);
    commit_at_ = routing_.groups.now().monotonic + lead;
    known_.forget_trials();
    rehearsal_->note_later_time();
  }
  if (known_.tried.empty() && is_early) known_.revision = attempt_->revision();
}

void TransactionRun::rehearse_locked_keys() {
  if (!guards_hold_) return commit({.replies = {null_array()}});
  if (watched_.empty()) return continue_rehearsal();
  ReplyBuilder seen;
  seen.array(watched_.size());
  for (const std::string& key : watched_) seen.integer(static_cast<int64_t>(seen_[key]));
  commit({.replies = {seen.take()}});
}

void TransactionRun::continue_rehearsal() {
  for (;;) {
    if (const auto trouble = queries_->trouble()) return on_trouble(*trouble);
    if (!rehearsal_->is_suspended()) ++routing_.counters.rehearsals;
    if (long_script_ != nullptr && long_script_->killed) rehearsal_->kill_long_scripts();
    Rehearsed rehearsed = rehearsal_->advance(control_state());
    if (long_script_ != nullptr) long_script_->can_be_killed = rehearsal_->is_suspended();
    if (rehearsal_->is_computing()) return pause_long_script();
    if (rehearsal_->is_suspended()) {
      if (routing_.groups.now().monotonic - locked_since_ > rehearsal_time_max) {
        return fail(
            reply_error(fmt::format("{}, and the work "
                                    "took more than two minutes. Do less at a time",
                                    state::too_large_across_groups)));
      }
      if (known_.tried_bytes > tried_bytes_max && rehearsal_->has_waited()) {
        known_.forget_trials();
        rehearsal_->note_forgotten_trials();
      }
      if (!needs_locks(rehearsed) && queries_->answer_here(rehearsed)) continue;
      if (!rehearsal_->decide_to_wait(control_state(), needs_locks(rehearsed)))
        rehearsed = rehearsal_->guess();
    }
    if (rehearsed.outgrown) return fail(too_large_error("sent", step_bytes_max), true);
    if (rehearsed.room) return restart_for_room(*rehearsed.room);
    if (rehearsed.is_complete()) return commit_in_time(std::move(rehearsed));
    return needs_locks(rehearsed) ? lock_more(rehearsed) : ask_owners(rehearsed);
  }
}

// Only this node runs the script, so a kill concerns no log.
void TransactionRun::pause_long_script() {
  const Instant now = routing_.groups.now().monotonic;
  if (long_script_ == nullptr) {
    long_script_ = std::make_shared<state::LongScript>();
    node::ClientSink* clients = routing_.options.clients;
    if (auto* all = clients != nullptr ? clients->long_scripts() : nullptr) all->add(long_script_);
  }
  long_script_->function_call = state::function_call_of(rehearsal_->long_script());
  routing_.groups.tell_of_work();
  stage_ = Stage::computing;
  stage_ends_at_ = now + script_pause;
  plan_.deadline = std::max(plan_.deadline, now + routing_.options.request_timeout);
  changed_();
}

bool TransactionRun::needs_locks(const Rehearsed& missing) const {
  return missing.needs_all || missing.needs_control ||
         (!has_all_keys() && !missing.unknown_keys.empty());
}

void TransactionRun::lock_more(const Rehearsed& missing) {
  const std::set<std::string> none;
  const std::set<std::string>& keys = has_all_keys() ? none : missing.unknown_keys;
  with_control_ |= missing.needs_control;
  keys_.insert(keys.begin(), keys.end());
  if (!with_all_ && (missing.needs_all || lock_rounds_ >= lock_rounds_max)) {
    with_all_ = waits_ = true;
    ++routing_.counters.escalations;
    return restart();
  }
  if (missing.needs_all)  // the slots have left the groups that were shown
    return fail(reply_error("TRYAGAIN the slots of this node have moved"));
  lock(keys, false);
}

// A round that is answered is work, and does not count toward the request timeout. In a long rehearsal
// that also goes for those who wait for its keys.
void TransactionRun::ask_owners(const Rehearsed& missing) {
  stage_ = Stage::trying;
  stage_ends_at_ = Instant::never();
  if (routing_.groups.now().monotonic - locked_since_ > routing_.options.request_timeout / 4)
    routing_.groups.tell_of_work();
  queries_->ask(missing, [this, asked_at = idle_clock()] {
    if (!queries_->trouble()) plan_.deadline = plan_.deadline + (idle_clock() - asked_at);
    continue_rehearsal();
  });
  obstacle_ = queries_->waits_for();
}

void TransactionRun::on_trouble(const OwnerQueries::Trouble& trouble) {
  using Kind = OwnerQueries::Trouble::Kind;
  obstacle_ = trouble.group;
  switch (trouble.kind) {
    case Kind::too_large:
      return fail(too_large_error("fetched", fetched_bytes_max(control_state())), true);
    case Kind::refused:
      return fail(trouble.error, true);
    case Kind::unreachable:
      return restart_after(trouble.group);
    case Kind::locks_lost:
      ++suspicions_;
      return restart();
  }
}

// Otherwise the steps would push the log time of their groups ahead.
void TransactionRun::commit_in_time(Rehearsed rehearsed) {
  if (routing_.groups.now().monotonic >= commit_at_) return commit(std::move(rehearsed));
  early_ = std::move(rehearsed);
  stage_ = Stage::early;
  stage_ends_at_ = commit_at_;
  changed_();
}

Reporting TransactionRun::reporting() const {
  Reporting reporting{.clock = [this] { return routing_.groups.now().monotonic; },
                      .reads = routing_.tracking() != nullptr};
  node::ClientSink* clients = routing_.options.clients;
  if (clients != nullptr && clients->observer() != nullptr)
    reporting.words_from = clients->observer()->wants_words_from();
  return reporting;
}

}  // namespace coterie::shard
