// The clients of an exercise: each asks its node what the workload says, waits for the reply or a
// timeout, pauses, and asks again.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "coterie/course/exercise_runner/cluster.h"
#include "coterie/course/exercise_runner/workload.h"

namespace coterie::exercise {

class Clients {
 public:
  // All three outlive it.
  Clients(const Setup& setup, Cluster& cluster, Workload& workload);
  Clients(const Clients&) = delete;
  Clients& operator=(const Clients&) = delete;

  // Both REQUIRE: idle().
  void start() { begin(Mode::requests); }
  void start_final_requests() { begin(Mode::final_requests); }
  // Runs the cluster until every open request has its reply or its timeout.
  void stop();
  bool idle() const { return active_ == 0; }

  Exchanges exchanges() const { return exchanges_; }
  Duration timeout() const;

 private:
  enum class Mode : uint8_t { stopped, requests, final_requests };
  struct Client {
    uint32_t number = 0;
    NodeId node;
    Random random;
    int64_t last_id = 0;
    std::optional<size_t> open = {};  // its exchange
  };

  void begin(Mode mode);
  Duration pause_time(Client& client);
  void pause(Client& client);
  void ask(Client& client);
  void transmit(Client& client, size_t index);
  void receive(Client& client, const json::object& reply);
  void notice_crash(Client& client);
  void close(Client& client, size_t index);

  const Exercise& exercise_;
  Cluster& cluster_;
  Workload& workload_;
  Mode mode_ = Mode::stopped;
  std::vector<Client> clients_;
  size_t active_ = 0;
  std::vector<Exchange> exchanges_;
};

}  // namespace coterie::exercise
