// See scheduler.h.
#include "coterie/server/connection/clients/scheduler.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/state/data/pauses.h"

namespace coterie::server {

void Scheduler::schedule(Client& client) {
  if (std::exchange(client.scheduled_, true)) return;
  runnable_.push_back(client.info().id);
  context_.want_turn();
}

void Scheduler::schedule_fairly(std::vector<Client*> clients) {
  std::ranges::stable_sort(clients, {}, &Client::answered_at_);
  for (Client* client : clients) {
    schedule(*client);
    client->touch();
  }
}

void Scheduler::resume_held() {
  if (runnable_.empty()) return;
  std::vector<ClientId> runnable;
  runnable.swap(runnable_);
  const uint64_t commands_before = counters_.commands;
  auto next = runnable.begin();
  for (; next != runnable.end(); ++next) {
    if (counters_.commands - commands_before >= context_.limits().commands_resumed_per_turn_max)
      break;
    Client* client = clients_.find(*next);
    if (client == nullptr) continue;
    client->scheduled_ = false;
    client->resume();
  }
  if (next == runnable.end()) return;
  COTERIE_COVERAGE_MARK("connections that go on take turns");
  runnable_.insert(runnable_.begin(), next, runnable.end());  // still marked as scheduled
  context_.want_turn();
}

void Scheduler::check_load() {
  const uint64_t pending = context_.gateway().pending_bytes();
  const uint64_t bound =
      under_pressure(context_.limits().pending_bytes_max, context_.view().memory_pressure());
  if (!overloaded_ && pending > bound) {
    COTERIE_COVERAGE_MARK("clients' requests under way reach their bound");
    overloaded_ = true;
    ++counters_.turns_overloaded;
  } else if (overloaded_ && pending <= bound / 2) {
    overloaded_ = false;
    std::vector<Client*> all;
    all.reserve(clients_.all().size());
    for (const auto& [id, client] : clients_.all()) all.push_back(client);
    schedule_fairly(std::move(all));
  }
}

// The time of the context may be that of the turn before.
Instant Scheduler::precise_now() const {
  return std::max(context_.now().monotonic, context_.process().monotonic());
}

void Scheduler::combine_pauses() {
  Pause::Mode mode = Pause::Mode::none;
  Instant until = Instant::never();
  for (const Pause* one : {&own_pause_, &cluster_pause_, &preparation_}) {
    mode = std::max(mode, one->mode());
    if (one->active()) until = std::min(until, one->until());
  }
  if (mode < std::exchange(pause_, {}).mode()) resume_paused();
  pause_.begin(mode, until);
  if (pause_.active()) context_.process().want_turn_at(until);
}

void Scheduler::begin_pause(Pause::Mode mode, Duration duration) {
  own_pause_.begin(mode, precise_now() + duration);
  combine_pauses();
}

void Scheduler::end_pause() {
  own_pause_.end();
  combine_pauses();
}

void Scheduler::pause_after_clock_step() {
  const Instant last_turn = context_.now().monotonic;
  if (context_.nodes() == 1 || std::exchange(clock_read_after_, last_turn) == last_turn) return;
  const Instant until = context_.view().clock_step_known_at();
  if (until <= last_turn) return;
  own_pause_.begin(Pause::Mode::writes, until);
  combine_pauses();
}

Duration Scheduler::prepare_pause(Pause::Mode mode, int64_t changes) {
  constexpr Duration preparation_max = seconds(3);
  const Instant now = precise_now();
  if (!preparation_.active()) prepared_at_ = now;
  prepared_after_ = std::max(prepared_after_, changes);
  preparation_.begin(mode, now + preparation_max);
  combine_pauses();
  return now - prepared_at_;
}

// Log time stands still between entries, so each entry may show that less is left than it seemed.
void Scheduler::follow_cluster_pause() {
  constexpr Duration margin = milliseconds(50);  // the log times of the groups differ a little
  const node::Catalog* state = context_.view().catalog();
  if (state == nullptr) return;
  const state::ClusterSettings& settings = state->settings();
  const bool is_new =
      std::exchange(pause_changes_, settings.pause_changes) != settings.pause_changes;
  if (!is_new && !cluster_pause_.active()) return;
  if (is_new && pause_changes_ > prepared_after_) preparation_.end();
  const int64_t left_ms = std::min(settings.pause_until_ms - context_.view().summary().now_ms,
                                   Pause::duration_max.ms());
  const Instant until = precise_now() + milliseconds(std::max<int64_t>(left_ms, 0)) + margin;
  if (!is_new && until >= cluster_pause_.until()) return;
  cluster_pause_.end();
  if (left_ms > 0 || !is_new)
    cluster_pause_.begin(
        static_cast<Pause::Mode>(std::min(settings.pause_mode, state::pause_mode_max)), until);
  combine_pauses();
}

void Scheduler::resume_paused() {
  for (const auto& [id, client] : clients_.all()) {
    if (!client->paused()) continue;
    client->info().last_active = context_.now().monotonic;
    schedule(*client);
  }
}

void Scheduler::end_pause_if_over() {
  if (!pause_.active() || context_.now().monotonic < pause_.until()) return;
  for (Pause* one : {&own_pause_, &cluster_pause_, &preparation_}) {
    if (context_.now().monotonic >= one->until()) one->end();
  }
  combine_pauses();
}

bool Scheduler::pauses_for_script() {
  const state::LongScript* script = long_scripts_.obstacle();
  if (script == nullptr) return false;
  const Instant now = context_.now().monotonic;
  const int64_t threshold_ms = context_.settings().busy_reply_ms;
  // Whoever has killed it must not get BUSY for the next command.
  if (!script->killed && threshold_ms > 0 && (now - script->since).ms() >= threshold_ms)
    return false;
  has_paused_for_script_ = true;
  return true;
}

void Scheduler::follow_scripts() {
  long_scripts_.set_time(context_.now().monotonic);
  if (std::exchange(has_paused_for_script_, false) && !pauses_for_script()) resume_paused();
}

}  // namespace coterie::server
