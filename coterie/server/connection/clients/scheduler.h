// Decides when clients whose input is held back go on: in the next turn, when the node has caught up
// with its requests, or when CLIENT PAUSE or a long script ends.
#pragma once

#include <vector>

#include "coterie/base/time.h"
#include "coterie/server/connection/clients/client.h"
#include "coterie/server/connection/clients/pause.h"
#include "coterie/server/state/scripting/long_scripts.h"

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

  // The strictest of the three below, until the first of them ends.
  const Pause& pause() const { return pause_; }
  void end_pause_if_over();
  // Of this node alone.
  void begin_pause(Pause::Mode mode, Duration duration);
  void end_pause();
  // Before new input. If the clock has just gone back, writes wait until the leaders know of the other clocks.
  // Their deadlines could otherwise be accepted, and be over at once.
  void pause_after_clock_step();
  // Of the cluster (state/data/pauses.h). Due whenever entries have been applied.
  void follow_cluster_pause();
  bool is_pause_of_cluster() const { return cluster_pause_.active() || preparation_.active(); }
  // Ahead of a pause of the cluster, so that no write is under way when that begins. It ends when the
  // state has more than so many `changes` of pauses, or after some seconds. Returns for how long it has held.
  Duration prepare_pause(Pause::Mode mode, int64_t changes);

  // Behind a long script clients are paused, until it ends or has run so long that they get BUSY.
  state::LongScripts& long_scripts() { return long_scripts_; }
  bool pauses_for_script();
  void follow_scripts();  // in each turn

 private:
  void resume_paused();
  void combine_pauses();
  Instant precise_now() const;

  const NodeContext& context_;
  const Clients& clients_;
  Counters& counters_;
  std::vector<ClientId> runnable_;
  bool overloaded_ = false;
  Pause pause_, own_pause_, cluster_pause_, preparation_;
  int64_t pause_changes_ = 0;   // as the state had them
  int64_t prepared_after_ = 0;  // so many changes
  Instant prepared_at_;
  Instant clock_read_after_{-1};  // the turn of that time
  state::LongScripts long_scripts_;
  bool has_paused_for_script_ = false;
};

}  // namespace coterie::server
