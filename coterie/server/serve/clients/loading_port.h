// Holds a stand-in's client sockets until its node can serve, and answers LOADING meanwhile, as Redis
// does. Sentinel, liveness probes and operators take a closed or silent port for a dead server.
//
// It has a thread and a loop of its own, and shares nothing with the node. It logs nobody in, so its
// connections are closed at the end, and their clients connect again.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "coterie/server/net/sockets/tls_acceptor.h"
#include "coterie/server/serve/clients/client_sockets.h"

namespace coterie::server {

struct ServeOptions;

class LoadingPort {
 public:
  // Until `answers_from`, connections only wait in the kernel's queue, and are then the node's. From that
  // time on, the other thread also calls `each_second`. Errors as open_client_sockets.
  static Result<std::shared_ptr<LoadingPort>> open(const ServeOptions& options,
                                                   Instant answers_from,
                                                   std::function<void()> each_second);
  LoadingPort(const LoadingPort&) = delete;
  LoadingPort& operator=(const LoadingPort&) = delete;
  ~LoadingPort();

  const ClientPorts& ports() const { return sockets_.ports; }
  bool is_open() const { return thread_.joinable(); }
  // Ends the thread. What it has had to say goes to `log`. REQUIRES: is_open()
  ClientSockets finish(const world::TcpListener::Log& log);

 private:
  struct Visitor;

  LoadingPort();
  void run(Instant answers_from, const std::function<void()>& each_second);
  void accept(world::Descriptor socket, const world::Endpoint& remote);
  void add(world::Accepted accepted);
  void stop();

  std::vector<std::pair<world::LogLevel, std::string>> remarks_;
  ClientSockets sockets_;
  world::Poller poller_;
  world::Timers timers_;
  world::TcpListener listener_;
  world::TlsPort tls_;
  std::optional<world::TlsAcceptor> handshakes_;
  std::map<int, std::unique_ptr<Visitor>> visitors_;  // by their descriptors
  size_t visitors_max_ = 0;
  bool finishing_ = false;  // the other thread's
  std::thread thread_;
};

}  // namespace coterie::server
