// The clients of a run with access control (Plan::restricted). An administrator keeps changing and
// deleting users. Restricted clients log in as these users, and read, write, wait, subscribe, and use
// transactions, scripts, ONCE and FENCE. A feeder gives them something to receive.
//
// Nothing may be done or delivered that no version of the user allowed while the request was under
// way (access_check.h). So no write succeeds that was sent after a revocation was acknowledged.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/state.h"
#include "coterie/tools/trial/checks/access_check.h"
#include "coterie/tools/trial/clients/further_clients.h"
#include "coterie/tools/trial/cluster/group_replicas.h"

namespace coterie::trial {

struct AccessActor {
  SimClient connection;
  Random random;
  bool subscribes = false;
  bool probes = false;  // it reads and writes only when a change has just been acknowledged
  std::optional<size_t> user = std::nullopt;  // none: not logged in
  Instant logged_in = {};
};

// Does nothing in a run without restricted clients.
class AccessClients : public ActingClients<AccessClients, AccessActor> {
 public:
  AccessClients(sim::Simulation& simulation, const Plan& plan);

  void start();
  // When all is quiet: looks for writes that should not be there.
  void check_data(const GroupReplicas& groups);

  // Whether there are restricted clients, and none of their requests was allowed, or none was denied.
  bool vacuous() const { return plan_.restricted > 0 && (allowed_ == 0 || denied_ == 0); }

 private:
  using Actor = AccessActor;
  // A request, by the unique text that it writes or publishes.
  struct Deed {
    std::string text;
    std::optional<size_t> user;  // none: the feeder
    AccessRequest request;
    bool denied = false;
  };
  class MessageTap;

  void ask(Actor& actor, Words words, std::function<void(const Response&)> then);
  size_t add_user();
  void administer(Actor& actor);
  void probe(size_t user);
  void feed(Actor& actor);
  void act(Actor& client);
  void go_on(Actor& client);
  void log_in(Actor& client);
  void write(Actor& client, size_t area);
  void write_in_transaction(Actor& client, size_t area);
  void wait_for_item(Actor& client, size_t area);
  void repeat_once(Actor& client);
  // `token`: the text that the request writes, if it has one.
  void attempt(Actor& client, Words words, std::vector<AccessNeed> needs, std::string token = {});
  void received(const Actor& client, AccessNeed need, const std::string& token, Instant since);
  void check(const Deed& deed);
  std::string new_token() { return "token-" + std::to_string(++tokens_); }

  std::vector<UserHistory> users_;
  std::array<size_t, 2> current_users_ = {};
  std::array<size_t, access_areas> waiting_ = {};  // restricted clients in BLPOP
  std::map<std::string, Deed> deeds_;
  uint64_t tokens_ = 0, allowed_ = 0, denied_ = 0;
};

}  // namespace coterie::trial
