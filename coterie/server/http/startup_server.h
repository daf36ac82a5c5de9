// Answers on the HTTP port while a node reads its data directory. That holds up the node's own thread,
// for minutes if the data are large, and a supervisor that found /healthz silent would restart the node
// again and again before it has finished.
//
// It has a thread and a loop of its own, and shares nothing with the node that changes meanwhile.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "coterie/server/http/http_server.h"
#include "coterie/server/net/loop/poller.h"

namespace coterie::http {

// /healthz is answered 200, and all else 503.
HttpReply page_at_startup(const HttpRequest& request);

class StartupServer {
 public:
  struct Options {
    std::string address;
    HttpLimits limits = {};
    HttpHandler handler = page_at_startup;  // called in the other thread, like the filter
    world::ConnectionFilter filter = {};
    world::TlsPort* tls = nullptr;  // nobody else may use or change it until finish()
    // The port is opened only after this time: most starts are over by then.
    Duration delay = milliseconds(250);
  };

  // If there is no thread or the port cannot be opened, it does nothing. Whoever opens the port
  // next reports the error.
  explicit StartupServer(Options options);
  ~StartupServer() { finish(); }
  StartupServer(const StartupServer&) = delete;
  StartupServer& operator=(const StartupServer&) = delete;

  // Answers the requests that have begun, and ends the thread. Returns the sockets for
  // HttpServer::open, so that no connection is refused in between; empty: the port was not opened.
  std::vector<world::Descriptor> finish();

 private:
  void run();
  template <class Condition>
  void turn_until(Instant end, Condition done);

  Options options_;
  world::Poller poller_;
  world::Timers timers_;
  bool finishing_ = false;  // the other thread's
  std::vector<world::Descriptor> sockets_;
  std::thread thread_;
};

}  // namespace coterie::http
