// Asynchronous name resolution. It can take half a minute until it answers (a dead first server in
// /etc/resolv.conf), and nothing can hurry it. So in the loop each question has a thread of its
// own, which is left behind when its answer is no longer wanted: no peer's name waits for
// another's, and the process can end at once.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {

// All addresses of a name or of a number written as text, each once, with the port; at least one.
// Waits for the name service. Fault::timed_out: it is not known, or not yet, which a service that
// is not up does not tell apart.
Result<std::vector<Endpoint>> look_up_now(const HostPort& place);

class NameLookup {
 public:
  using Done = std::function<void(Result<std::vector<Endpoint>>)>;

  explicit NameLookup(Poller& poller);
  ~NameLookup();
  NameLookup(const NameLookup&) = delete;
  NameLookup& operator=(const NameLookup&) = delete;

  // `done` is called in a turn of the loop, once, unless forget() comes first. Nothing when this is
  // being asked already.
  void start(const HostPort& place, Done done);
  void forget();

 private:
  struct Question;
  Poller& poller_;
  std::shared_ptr<Question> question_;  // null: none is under way
};

}  // namespace coterie::world
