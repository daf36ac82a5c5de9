// See scheduler.h.
#include "coterie/server/connection/clients/scheduler.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/context/host_process.h"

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

void Scheduler::begin_pause(Pause::Mode mode, Duration duration) {
  HostProcess& process = context_.process();
  // The time of the context may be that of the turn before.
  pause_.begin(mode, std::max(context_.now().monotonic, process.monotonic()) + duration);
  process.want_turn_at(pause_.until());
}

void Scheduler::end_pause() {
  pause_.end();
  resume_paused();
}

void Scheduler::resume_paused() {
  for (const auto& [id, client] : clients_.all()) {
    if (!client->paused()) continue;
    client->info().last_active = context_.now().monotonic;
    schedule(*client);
  }
}

void Scheduler::end_pause_if_over() {
  if (pause_.active() && context_.now().monotonic >= pause_.until()) end_pause();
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
