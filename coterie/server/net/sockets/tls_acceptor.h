// Takes accepted sockets through the server's side of the TLS handshake, in the event loop, and
// hands on those that complete it. Anybody can begin a handshake, and each costs a signature, so:
//
// - Handshakes work in slices, and each slice is followed by a pause of the same length. They take
//   at most half of the loop's time, and lengthen a turn by one slice and one signature at most.
//   Ports that share this budget take turns.
// - While many handshakes wait for their slice, new connections stay in the kernel's queue.
// - Unfinished handshakes have a share of the descriptors, and borrow those that their owner does not
//   use. So a pool that fits into the owner's limit can open at once.
// - At the limit of unfinished handshakes, a new connection displaces one that keeps us waiting:
//   from the address that has the most, a silent one before one that has begun, the oldest first.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/sockets/socket.h"
#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/tls/reloadable.h"
#include "coterie/server/tls/session.h"

namespace coterie::world {

struct HandshakeCounts {
  size_t unfinished = 0;
  uint64_t completed = 0;
  uint64_t failed = 0;     // including those that timed out or were displaced
  uint64_t plaintext = 0;  // connections that were accepted without TLS
};

// The name in a client's certificate that says which user it is.
enum class UserName { none, common_name, uri };

// How a port speaks TLS. Changes apply to the connections that are accepted afterwards.
struct TlsPort {
  std::shared_ptr<const tls::Reloadable> credentials;
  tls::ClientCertificates client_certificates = tls::ClientCertificates::ignored;
  UserName user_name = UserName::none;
  // Also accepts plaintext, which is told from TLS by the first byte. A connection that stays
  // silent until it would be closed counts as plaintext.
  bool accepts_plaintext = false;
  // Clients are best served in order. But behind a flood, the wait in the kernel's queue would outlast
  // a peer's attempt: without holding, every connection is accepted, and the excess is displaced.
  bool holds_listener = true;
  size_t unfinished_max = 1'024;  // at least 2
  size_t borrowed_max = 0;        // further ones, while Owner::free_places allows them
  Duration timeout = seconds(10);
  Duration slice = milliseconds(1);
  // When the next slice may begin. Ports that point to the same instant share one budget.
  std::shared_ptr<Instant> pause_until = std::make_shared<Instant>();
  HandshakeCounts counts = {};  // the acceptor keeps them
};

// A connection that is ready for requests.
struct Accepted {
  Descriptor socket;
  Endpoint remote;
  std::unique_ptr<tls::Session> session = {};  // null: plaintext
  std::string certificate_user = {};           // see TlsPort::user_name; empty: none
};

class TlsAcceptor {
 public:
  struct Owner {
    std::string what;             // for the log: "a client"
    std::string plaintext_reply;  // sent before a plaintext connection is refused
    // A connection without a certificate is handed on even if the port requires one.
    bool checks_certificate_itself = false;
    TcpListener::Log log;
    std::function<void(Accepted)> on_accepted;  // may call clear(), but not destroy the acceptor
    std::function<size_t()> free_places = {};   // for further connections; null: it lends none
  };

  // All references outlive the acceptor. `listener` is the source of the sockets, and is held back
  // while too many wait.
  TlsAcceptor(Poller& poller, Timers& timers, TcpListener& listener, TlsPort& port, Owner owner);
  ~TlsAcceptor();
  TlsAcceptor(const TlsAcceptor&) = delete;
  TlsAcceptor& operator=(const TlsAcceptor&) = delete;

  // May call `on_accepted` at once.
  void add(Descriptor socket, const Endpoint& remote);
  // Closes all unfinished connections.
  void clear();

 private:
  struct Pending;

  void start_timeout(Pending& pending);
  void on_ready(Pending& pending);
  void look_at_first_byte(Pending& pending);
  void count_fresh(int change);
  void enqueue(Pending& pending);
  void await_slice();
  void work();
  void step(Pending& pending);
  void make_room();
  void give_up(Pending& pending, const std::string& reason);
  void refuse(Pending& pending, const std::string& reason);
  void report(const Pending& pending, const std::string& reason);
  void hand_on(Pending& pending);
  void remove(Pending& pending);

  Poller& poller_;
  Timers& timers_;
  TcpListener& listener_;
  TlsPort& port_;
  const Owner owner_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, std::unique_ptr<Pending>> pending_;  // the oldest first
  std::map<std::string, size_t> by_host_;                 // how many of them each address has
  std::deque<Pending*> queue_;                            // those that wait for a slice
  int fresh_ = 0;                                         // those that wait for their first
  TimerId work_timer_ = 0;
  Instant log_period_end_;
  int logged_in_period_ = 0;
  uint64_t not_logged_ = 0;
};

}  // namespace coterie::world
