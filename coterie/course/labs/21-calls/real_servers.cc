// Two echo servers under the same load: one has a thread for each connection, the other one loop
// over epoll for all (Kegel, "The C10K problem", 1999). See real.h.
#include <array>
#include <system_error>
#include <thread>

#include <sys/epoll.h>

#include "coterie/base/system_call.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/21-calls/real.h"

namespace coterie::labs::remote_calls {

namespace {

using real::Socket;
using Sockets = std::vector<Socket>;

constexpr size_t requests = 2000;      // in each repetition
constexpr uint64_t usage_request = 0;  // is answered with the server's real::usage()

Result<void> answer(const Socket& socket) {
  COTERIE_TRY(request, socket.receive_value<uint64_t>());
  return request == usage_request ? socket.send_value(real::usage()) : socket.send_value(request);
}

Result<void> serve_with_threads(const Sockets& sockets) {
  std::vector<std::thread> threads(sockets.size());
  for (size_t i = 0; i < sockets.size(); ++i) {
    try {
      threads[i] = std::thread([&socket = sockets[i]] {
        while (answer(socket)) continue;
      });
    } catch (const std::system_error&) {
      sockets[i].finish_sending();  // there are no more threads: the client gives up
    }
  }
  for (std::thread& thread : threads)
    if (thread.joinable()) thread.join();
  return {};
}

Result<void> serve_with_loop(const Sockets& sockets) {
  const int epoll = epoll_create1(0);  // closed with the process
  for (size_t i = 0; i < sockets.size(); ++i) {
    epoll_event event{EPOLLIN, {.u64 = i}};
    if (epoll_ctl(epoll, EPOLL_CTL_ADD, sockets[i].descriptor(), &event) < 0)
      return real::cannot("watch a socket");
  }
  std::array<epoll_event, 256> events{};
  while (true) {
    const int ready =
        system_call([&] { return epoll_wait(epoll, events.data(), events.size(), -1); });
    if (ready < 0) return real::cannot("wait for sockets");
    for (int i = 0; i < ready; ++i) COTERIE_CHECK(answer(sockets[events[i].data.u64]));
  }
}

struct Server {
  const char* name;
  Result<void> (*serve)(const Sockets&);
};

Result<Sockets> open_all(size_t count, const std::function<Result<Socket>()>& open) {
  Sockets sockets(count);
  for (Socket& socket : sockets) {
    COTERIE_TRY(opened, open());
    socket = std::move(opened);
  }
  return sockets;
}

Result<real::Usage> usage_of_server(const Socket& socket) {
  COTERIE_CHECK(socket.send_value(usage_request));
  return socket.receive_value<real::Usage>();
}

// Sends a request on every connection, reads all replies, and so on. Returns requests a second.
Result<double> load(const Sockets& sockets, uint64_t& wrong) {
  const real::Stopwatch watch;
  for (uint64_t sent = 0, received = 0; sent < requests;) {
    for (const Socket& socket : sockets) COTERIE_CHECK(socket.send_value(++sent));
    for (const Socket& socket : sockets) {
      COTERIE_TRY(reply, socket.receive_value<uint64_t>());
      wrong += reply == ++received ? 0 : 1;
    }
  }
  return requests / watch.seconds();
}

Result<std::vector<std::string>> table_line(const Server& server, size_t connections,
                                            uint64_t& wrong) {
  COTERIE_TRY(listener, real::Listener::open());
  const auto serve = [&]() -> Result<void> {
    COTERIE_TRY(accepted, open_all(connections, [&] { return listener.accept(); }));
    return server.serve(accepted);
  };
  COTERIE_TRY(worker, real::Worker::start(serve));
  COTERIE_TRY(sockets, open_all(connections, [&] { return listener.connect(); }));
  COTERIE_CHECK(load(sockets, wrong));  // all threads have started
  COTERIE_TRY(before, usage_of_server(sockets.front()));
  COTERIE_TRY(rate, real::repeat([&] { return load(sockets, wrong); }));
  COTERIE_TRY(after, usage_of_server(sockets.front()));
  constexpr double served = requests * (real::repetitions + 1);
  return std::vector<std::string>{
      server.name, lab::rounded_number(static_cast<double>(connections)),
      lab::rounded_number(rate.median),
      lab::rounded_time((after.processor - before.processor).seconds() / served),
      fmt::format("{:.2f}",
                  static_cast<double>(after.context_switches - before.context_switches) / served)};
}

}  // namespace

Result<void> measure_servers(lab::Outcome& outcome) {
  lab::Table table{"Measured: two servers, and what a request costs them",
                   {"", "connections", "requests/s", "processor", "context switches"}};
  uint64_t wrong = 0;
  for (const size_t connections : {10, 100, 1000}) {
    for (const Server& server :
         {Server{"a thread each", serve_with_threads}, Server{"one loop", serve_with_loop}}) {
      auto line = table_line(server, connections, wrong);
      if (!line) {
        return fail(Fault::io, fmt::format("{} connections: {}; see ulimit -n and -u", connections,
                                           line.error().message));
      }
      table.lines.push_back(*std::move(line));
    }
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("real replies to the wrong request", wrong, "requests are numbered"));
  return {};
}

}  // namespace coterie::labs::remote_calls
