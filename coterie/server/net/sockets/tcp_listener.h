// A TCP listener. Where one listens, a name stands for all its addresses: `localhost` is
// 127.0.0.1 and ::1, and clients use either. They share one port, also when the system
// chooses it. For the parts that have sockets of their own in the loop (the clients'
// listener, HTTP, the peers' links).
//
// An error of accept() (no descriptor or memory is left) is waited out: connections stay in the
// kernel's queue meanwhile, and the loop goes on with other things.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/loop/timers.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/server/net/sockets/socket.h"
#include "coterie/server/world/world.h"

namespace coterie::world {

class TcpListener {
 public:
  using Log = std::function<void(LogLevel, std::string)>;
  using OnAccepted = std::function<void(Descriptor socket, const Endpoint& remote)>;

  // `what` names the purpose for messages: "clients", "peers". `poller` and `timers` outlive the
  // listener.
  TcpListener(Poller& poller, Timers& timers, std::string what, Log log);
  ~TcpListener();  // closes it
  TcpListener(const TcpListener&) = delete;
  TcpListener& operator=(const TcpListener&) = delete;

  // Binds and listens; port 0 takes a free one. Addresses of a name that this machine does not have
  // are left out with a line in the log, as long as there is another; `::` takes IPv4 as well, and
  // alone where there is no IPv6. A name is resolved at once, so this is for the start only.
  // Fault::refused: the port is in use. Fault::timed_out: the name or the address is not there yet,
  // and may be later. Fault::invalid: it will never do.
  Result<void> open(const HostPort& address, bool is_v6_only = false);
  // Takes over listening sockets, such as those that another listener has released or a Unix socket,
  // with the connections that wait in the kernel's queue. Fault::io: there is no room to watch them.
  Result<void> adopt(std::vector<Descriptor> sockets);
  // Like close(), but the sockets go on listening and are the caller's.
  std::vector<Descriptor> release();
  // Begins to accept. Nothing when it is not open. `on_accepted` may close the listener, but not
  // destroy it.
  void accept(OnAccepted on_accepted);
  // Only connections that pass reach `on_accepted`.
  void set_filter(ConnectionFilter filter) { filter_ = std::move(filter); }
  // While it is held, new connections wait in the kernel's queue.
  void hold(bool held);
  // Nothing is accepted any more, and `on_accepted` is not called again.
  void close();

  uint16_t port() const { return port_; }  // the real one; 0 before open()

 private:
  // These three return 0 or an errno.
  int listen_at(const Endpoint& endpoint);
  int watch_socket(Descriptor socket);
  int listen_at_all(const std::vector<Endpoint>& endpoints);
  void await_connections(bool awaited);
  void accept_from(int socket);
  void pause(int error);

  Poller& poller_;
  Timers& timers_;
  const std::string what_;
  const Log log_;
  std::vector<std::unique_ptr<Watch>> sockets_;
  uint16_t port_ = 0;
  OnAccepted on_accepted_;
  ConnectionFilter filter_;
  TimerId pause_ = 0;
  bool held_ = false, is_v6_only_ = false;
  Instant complain_at_;
};

}  // namespace coterie::world
