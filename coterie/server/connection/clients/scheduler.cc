// See scheduler.h.
#include "coterie/server/connection/clients/scheduler.h"

#include <algorithm>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/connection/clients/host_process.h"
#include "coterie/server/connection/clients/services.h"

namespace coterie::server {

void Scheduler::schedule(Client& client) {
  if (std::exchange(client.scheduled_, true)) return;
  runnable_.push_back(client.info().id);
  want_turn();
}

void Scheduler::resume_held() {
  if (runnable_.empty()) return;
  std::vector<ClientId> runnable;
  runnable.swap(runnable_);
  const Counters& counters = services_.counters();
  const uint64_t commands_before = counters.commands;
  auto next = runnable.begin();
  for (; next != runnable.end(); ++next) {
    if (counters.commands - commands_before >= services_.limits().commands_resumed_per_turn_max)
      break;
    Client* client = services_.clients().find(*next);
    if (client == nullptr) continue;
    client->scheduled_ = false;
    client->resume();
  }
  if (next == runnable.end()) return;
  COTERIE_COVERAGE_MARK("connections that go on take turns");
  runnable_.insert(runnable_.begin(), next, runnable.end());  // still marked as scheduled
  want_turn();
}

void Scheduler::check_load() {
  const uint64_t pending = services_.gateway().pending_bytes();
  const uint64_t bound = services_.limits().pending_bytes_max;
  if (!overloaded_ && pending > bound) {
    COTERIE_COVERAGE_MARK("clients' requests under way reach their bound");
    overloaded_ = true;
    ++services_.counters().turns_overloaded;
  } else if (overloaded_ && pending <= bound / 2) {
    overloaded_ = false;
    for (const auto& [id, client] : services_.clients().all()) {
      schedule(*client);
      client->touch();
    }
  }
}

void Scheduler::begin_pause(Pause::Mode mode, Duration duration) {
  HostProcess& process = services_.process();
  // The time of the services may be that of the turn before.
  pause_.begin(mode, std::max(services_.now().monotonic, process.monotonic()) + duration);
  process.want_turn_at(pause_.until());
}

void Scheduler::end_pause() {
  pause_.end();
  for (const auto& [id, client] : services_.clients().all()) {
    if (!client->paused()) continue;
    client->info().last_active = services_.now().monotonic;
    schedule(*client);
  }
}

void Scheduler::end_pause_if_over() {
  if (pause_.active() && services_.now().monotonic >= pause_.until()) end_pause();
}

void Scheduler::want_turn() const {
  if (services_.settings().want_turn) services_.settings().want_turn();
}

}  // namespace coterie::server
