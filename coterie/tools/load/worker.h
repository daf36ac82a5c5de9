// The event loop of one thread, with its share of the clients and of the requests. A turn reads all
// answers that are there before it sends anything, since a send takes several times as long as a
// recv and would count towards their latency.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

#include "coterie/tools/load/connection.h"
#include "coterie/tools/load/schedule.h"

namespace coterie::load {

class Worker {
 public:
  // REQUIRES: check_plan(plan); `plan` and `endpoint` outlive it
  Worker(const Plan& plan, Share share, const Endpoint& endpoint);

  // Returns when the server has answered the greetings of all clients, or with the first failure.
  Result<void> connect();
  // Once, after connect(). `publish` gets, many times a second, what has happened since its last call.
  void run(Instant start, const std::atomic<bool>& stop,
           const std::function<void(const Tally&)>& publish);

 private:
  struct Client {
    std::optional<Connection> connection;
    bool greeted = false;  // on this connection
    bool queued = false;   // in free_
  };

  void turn(Instant until);
  void open(size_t index);
  void receive(size_t index);
  void flush(size_t index);
  void close(size_t index, const Error& error);
  void send_what_is_due();
  uint64_t room(const Client& client) const;
  void queue_if_free(size_t index);

  bool finish(const Pending& request);
  void on_answer(const Pending& request, std::string_view error);
  uint64_t abandon(const Client& client);
  bool is_done() const;
  Instant give_up_time() const;

  const Plan& plan_;
  Share share_;
  const Endpoint& endpoint_;
  RequestSource source_;
  std::optional<Schedule> schedule_;  // none while the clients connect at the start
  world::Poller poller_;
  std::vector<Client> clients_;
  std::deque<size_t> free_;     // clients that had room for a request, the longest idle first
  std::vector<size_t> closed_;  // clients without a connection
  std::vector<size_t> ready_;   // clients that the poller has reported in this turn
  std::optional<Error> last_failure_;
  std::vector<char> buffer_;
  uint64_t under_way_ = 0;
  Instant now_;
  Instant last_answer_;
  Tally tally_;  // not published yet
};

}  // namespace coterie::load
