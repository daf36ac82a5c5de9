// Clients that ask ONCE and FENCE about what these have just forgotten, or are about to forget. The
// other clients repeat only their latest request.
//
// With Plan::replays, one client repeats request numbers of every age, most often those around the
// oldest reply that is kept. Another sends old tokens to resources that push each other out of the
// table of FENCE. With Plan::many_names, a third uses so many names that ONCE retires the first ones,
// and comes back to them.
//
// The oracle finds a request that is executed twice and a stale token that is accepted. A reply that is
// forgotten too early is found here.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "coterie/tools/trial/clients/further_clients.h"

namespace coterie::trial {

class ReplayClients : private TimedClients {
 public:
  ReplayClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);

  // Those that the plan has work for its duration.
  void start();

 private:
  using Words = std::vector<std::string>;
  using Draw = std::vector<Words> (ReplayClients::*)();

  void keep_sending(SimClient& connection, Draw draw);
  std::vector<Words> draw_numbers();
  std::vector<Words> draw_tokens();
  std::vector<Words> draw_names();
  void heard(const Words& request, const resp::Value& reply);

  std::deque<SimClient> connections_;
  int64_t number_ = 0, token_ = 0, names_ = 0;  // the highest that were sent
  int64_t names_taken_ = 0;                     // about: replays count too
  std::map<std::string, int64_t> tokens_;       // by resource
};

}  // namespace coterie::trial
