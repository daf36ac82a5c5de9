// Two nodes that are not each other's peers may still have something to say: one of them was removed,
// or was away while the other was added. So when a connection is refused for who the dialler is, each
// side sends one frame, its notice (Peers::notice), reads the other's, and closes. They do the same
// when another node answers at the address of a peer. Then only the dialler takes the notice, as a
// frame from itself, since nobody has named its sender.
#pragma once

#include <list>
#include <memory>
#include <vector>

#include "coterie/server/net/peers/peer_network.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

class Notices {
 public:
  static constexpr size_t bytes_max = 32u << 10;
  static constexpr size_t exchanges_max = 4;  // the oldest one makes room

  // `loop` outlives it.
  Notices(NetworkLoop& loop, Duration timeout) : loop_(loop), timeout_(timeout) {}
  ~Notices();

  void set_own(Payload notice) { own_ = std::move(notice); }
  // Takes over a connection whose answer has been sent or read. The other side's notice is delivered
  // as a frame of `from`; zero: it has not proved who it is, and its notice is dropped.
  void exchange(Descriptor socket, std::unique_ptr<tls::Session> session, NodeId from);

 private:
  struct Exchange;

  void receive(Exchange& one);
  void end(Exchange& one);

  NetworkLoop& loop_;
  const Duration timeout_;
  Payload own_;
  std::list<std::shared_ptr<Exchange>> open_;
};

}  // namespace coterie::world
