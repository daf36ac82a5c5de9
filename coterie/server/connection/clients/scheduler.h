// Decides when clients whose input is held back go on: in the next turn, when the node has caught up
// with its requests, or when CLIENT PAUSE ends.
#pragma once

#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/pause.h"

namespace coterie::server {

class Scheduler {
 public:
  Scheduler(const NodeContext& context, const Clients& clients, Counters& counters)
      : context_(context), clients_(clients), counters_(counters) {}

  // The client is resumed in the next turn.
  void schedule(Client& client);
  // Likewise, beginning with those that have gone longest without an answer.
  void schedule_fairly(std::vector<Client*> clients);
  bool has_work() const { return !runnable_.empty(); }
  void resume_held();

  // The node has too much under way: nothing new is read or started.
  bool overloaded() const { return overloaded_; }
  void check_load();

  const Pause& pause() const { return pause_; }
  void begin_pause(Pause::Mode mode, Duration duration);
  void end_pause();
  void end_pause_if_over();

 private:
  const NodeContext& context_;
  const Clients& clients_;
  Counters& counters_;
  std::vector<ClientId> runnable_;
  bool overloaded_ = false;
  Pause pause_;
};

}  // namespace coterie::server
