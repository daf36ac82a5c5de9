// Queueing theory for static policies, under which each server is a queue of its own. Chosen at
// random it sees Poisson arrivals (M/M/1/K); under round robin among n it sees every n-th of them
// (E_n/M/1/K). What an arrival finds there is a Markov chain: Kleinrock, "Queueing Systems", volume
// 1, 1975.
//
// Times are in units of an ordinary server's mean work. Nothing here is used by fleet.h.
#pragma once

#include <cstdint>
#include <vector>

namespace coterie::labs::fleet {

// The probabilities that an arrival finds 0 to `room` requests, at a server that is offered `load`
// times what it can do, as every `turn`-th of a Poisson stream. REQUIRES: all > 0
std::vector<double> found_on_arrival(double load, uint32_t turn, uint32_t room);

class StaticTheory {
 public:
  static StaticTheory round_robin(uint32_t servers, double slowdown, double load, uint32_t room);
  static StaticTheory weighted_random(uint32_t servers, double slowdown, double load,
                                      uint32_t room);

  double refused() const;           // share of all requests
  double mean() const;              // response time of the others
  double quantile(double q) const;  // likewise. REQUIRES: 0 < q <= 0.999

 private:
  struct Group {  // of equal servers
    double share = 0, work = 1;
    std::vector<double> found;
  };
  double longer_than(double response) const;

  std::vector<Group> groups_;  // the slow server first
};

// The mean response time under random two, with very many equal servers and unlimited room:
// Mitzenmacher 2001, the supermarket model. REQUIRES: 0 < load < 1
double supermarket_response(double load);

// The mean share of one of `servers` equal servers while its weight rises from 0.1 to 1.
double slow_start_share(uint32_t servers);

}  // namespace coterie::labs::fleet
