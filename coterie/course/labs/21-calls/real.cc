// Calls and streams between two real processes. See real.h.
#include "coterie/course/labs/21-calls/real.h"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/codec.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/real/cluster.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/worker.h"
#include "coterie/course/labs/21-calls/fetch.h"

namespace coterie::labs::remote_calls {

namespace {

using lab::rounded_number;
using lab::rounded_time;
using real::Socket;

// The function that is called. It does almost nothing, so that the call is what is measured.
uint64_t successor(uint64_t number) { return number + 1; }

// Answers each number with its successor, all that came together in one reply, until the end.
Result<void> serve(const Socket& socket) {
  std::array<char, 8192> buffer;
  while (true) {
    COTERIE_TRY(size, socket.receive_some(buffer));
    if (size == 0) return {};
    const size_t whole = (size + 7) / 8 * 8;
    COTERIE_CHECK(socket.receive(std::span(buffer).subspan(size, whole - size)));
    for (size_t at = 0; at < whole; at += 8)
      store_le(&buffer[at], successor(load_le<uint64_t>(&buffer[at])));
    COTERIE_CHECK(socket.send({buffer.data(), whole}));
  }
}

// Serves one connection after the other.
Result<real::Worker> start_server(const real::Listener& listener) {
  return real::Worker::start([&]() -> Result<void> {
    while (true) {
      COTERIE_TRY(socket, listener.accept());
      COTERIE_CHECK(serve(socket));
    }
  });
}

Result<uint64_t> call(const Socket& socket, uint64_t number) {
  std::array<char, 8> bytes{};
  store_le(bytes.data(), number);
  COTERIE_CHECK(socket.send({bytes.data(), bytes.size()}));
  COTERIE_CHECK(socket.receive(bytes));
  return load_le<uint64_t>(bytes.data());
}

std::vector<std::string> times_line(std::string name, const real::Summary& time, double base_s) {
  return {std::move(name), rounded_time(time.median), rounded_time(time.least),
          rounded_time(time.most), rounded_number(time.median / base_s)};
}

// The times of several kinds of call, each relative to the first.
struct CallTimes {
  lab::Table table{fmt::format("Measured: one call ({})", real::machine_text()),
                   {"", "median", "least", "most", "function calls"}};
  double first_s = 0;
  uint64_t wrong = 0;

  // Each call is given the result of the one before, so that none can be left out.
  template <class Call>
  Result<void> add(std::string name, uint64_t calls, Call next) {
    uint64_t number = 0, made = 0;
    const auto once = [&]() -> Result<double> {
      const real::Stopwatch watch;
      for (uint64_t i = 0; i < calls; ++i) {
        COTERIE_TRY(result, Result<uint64_t>(next(number)));
        number = result;
      }
      made += calls;
      return watch.seconds() / static_cast<double>(calls);
    };
    COTERIE_TRY(time, real::repeat(once));
    wrong += number == made ? 0 : 1;
    if (table.lines.empty()) first_s = time.median;
    table.lines.push_back(times_line(std::move(name), time, first_s));
    return {};
  }
};

Result<void> add_socket_calls(CallTimes& times) {
  for (const auto make : {real::unix_pair, real::tcp_pair}) {
    COTERIE_TRY(pair, make());
    COTERIE_TRY(server, real::Worker::start([&] { return serve(pair.server); }));
    COTERIE_CHECK(times.add(make == real::unix_pair ? "Unix socket" : "loopback TCP", 500,
                            [&](uint64_t number) { return call(pair.client, number); }));
  }
  COTERIE_TRY(listener, real::Listener::open());
  COTERIE_TRY(server, start_server(listener));
  return times.add("TCP, a new connection", 100, [&](uint64_t number) -> Result<uint64_t> {
    COTERIE_TRY(socket, listener.connect());
    return call(socket, number);
  });
}

Result<void> add_raft_calls(CallTimes& times) {
  COTERIE_TRY(cluster, real::Cluster::start());
  COTERIE_TRY(leader, cluster->leader());
  real::ClusterCounter counter(*cluster, leader);
  return times.add("INCR, 3 nodes with fsync", 20, [&](uint64_t) { return counter.increment(); });
}

// The sum of the successors of 0 to items - 1. All requests fit into the socket's buffer.
Result<uint64_t> fetch_sum(const Socket& socket, const Plan& plan) {
  std::string message(8 * static_cast<size_t>(plan.per_call), 0);
  uint64_t sum = 0;
  for (int64_t asked = 0, received = 0; received < plan.items; received += plan.per_call) {
    while (asked < std::min(plan.items, received + plan.in_flight * plan.per_call)) {
      for (size_t at = 0; at < message.size(); at += 8) store_le(&message[at], asked++);
      COTERIE_CHECK(socket.send(message));
    }
    COTERIE_CHECK(socket.receive(message));
    for (size_t at = 0; at < message.size(); at += 8) sum += load_le<uint64_t>(&message[at]);
  }
  return sum;
}

// Reads to the end of the stream, and answers how many bytes that were.
Result<void> count_bytes(const Socket& socket) {
  std::vector<char> buffer(1 << 18);
  COTERIE_CHECK(socket.send("!"));  // ready
  for (uint64_t bytes = 0;;) {
    COTERIE_TRY(size, socket.receive_some(buffer));
    if (size == 0) return socket.send_value(bytes);
    bytes += size;
  }
}

struct Streamed {
  double seconds = 0, processor_s = 0;  // of the sender, for each byte
  bool complete = false;
};

Result<Streamed> stream(const std::string& message) {
  const size_t messages = std::min<size_t>(3000, 50'000'000 / message.size());
  COTERIE_TRY(pair, real::tcp_pair());
  COTERIE_TRY(receiver, real::Worker::start([&] { return count_bytes(pair.server); }));
  COTERIE_CHECK(pair.client.receive_value<char>());
  const Duration before = real::usage().processor;
  const real::Stopwatch watch;
  for (size_t i = 0; i < messages; ++i) COTERIE_CHECK(pair.client.send(message));
  pair.client.finish_sending();
  COTERIE_TRY(received, pair.client.receive_value<uint64_t>());
  const auto bytes = static_cast<double>(received);
  return Streamed{watch.seconds() / bytes, (real::usage().processor - before).seconds() / bytes,
                  received == messages * message.size()};
}

}  // namespace

Result<void> measure_one_call(lab::Outcome& outcome) {
  CallTimes times;
  uint64_t (*volatile function)(uint64_t) = successor;  // not inlined, like a virtual function
  COTERIE_CHECK(
      times.add("function call", 1'000'000, [&](uint64_t number) { return function(number); }));
  COTERIE_CHECK(times.add("system call", 20'000,
                          [](uint64_t number) { return getppid() < 0 ? 0 : successor(number); }));
  COTERIE_CHECK(add_socket_calls(times));
  COTERIE_CHECK(add_raft_calls(times));
  outcome.tables.push_back(std::move(times.table));
  outcome.rows.push_back(
      real::none_row("real calls with a wrong result", times.wrong, "each adds one"));
  return {};
}

Result<void> measure_thousand(lab::Outcome& outcome) {
  constexpr int64_t items = 1000;
  COTERIE_TRY(pair, real::tcp_pair());
  COTERIE_TRY(server, real::Worker::start([&] { return serve(pair.server); }));
  lab::Table table{"Measured: 1,000 items over loopback TCP",
                   {"", "median", "least", "most", "times one call"}};
  uint64_t wrong = 0;
  double first_s = 0;
  for (const Plan& plan : {Plan{"one call", items, items}, Plan{"pipelined", items, 1, items},
                           Plan{"10 at a time", items, 1, 10}, Plan{"a loop", items}}) {
    const auto once = [&]() -> Result<double> {
      const real::Stopwatch watch;
      COTERIE_TRY(sum, fetch_sum(pair.client, plan));
      wrong += sum == items * (items + 1) / 2 ? 0 : 1;
      return watch.seconds();
    };
    COTERIE_TRY(time, real::repeat(once));
    if (table.lines.empty()) first_s = time.median;
    table.lines.push_back(times_line(plan.name, time, first_s));
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(real::none_row("real fetches with a wrong sum", wrong, "n (n + 1) / 2"));
  return {};
}

Result<void> measure_sizes(lab::Outcome& outcome) {
  lab::Table table{"Measured: a stream over loopback TCP, scaled to 1 GB",
                   {"message", "calls of send()", "time", "sender's processor", "MB/s"}};
  picture::Curve curve{"loopback TCP"};
  uint64_t incomplete = 0;
  for (size_t size = 1; size <= 10'000'000; size *= 10) {
    const std::string message(size, 'x');
    std::vector<double> processor_s;
    const auto once = [&]() -> Result<double> {
      COTERIE_TRY(streamed, stream(message));
      incomplete += streamed.complete ? 0 : 1;
      processor_s.push_back(1e9 * streamed.processor_s);
      return 1e9 * streamed.seconds;
    };
    COTERIE_TRY(time, real::repeat(once));
    processor_s.erase(processor_s.begin());  // the warm-up
    const auto bytes = static_cast<double>(size);
    curve.points.push_back({bytes, 1e3 / time.median});
    table.lines.push_back(
        {lab::rounded_size(bytes), lab::number_text(1e9 / bytes), rounded_time(time.median),
         rounded_time(real::summarize(processor_s).median), rounded_number(1e3 / time.median)});
  }
  outcome.plots.push_back(
      {fmt::format("On this machine messages of 1 MB carry {} times as much as those of 100 B",
                   rounded_number(curve.points[6].y / curve.points[2].y)),
       {"size of a message", "bytes", true},
       {"throughput", "MB/s", true},
       {curve},
       {}});
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(
      real::none_row("real streams that lack bytes", incomplete, "the receiver counts them"));
  return {};
}

void measure(const lab::Setup& setup, lab::Outcome& outcome) {
  const std::array parts = {measure_one_call, measure_thousand, measure_sizes, measure_encodings,
                            measure_servers};
  for (size_t i = 0; i < parts.size(); ++i) {
    setup.at(static_cast<double>(i) / parts.size());
    if (const auto done = parts[i](outcome); !done)
      outcome.rows.push_back(real::failure_row(done.error()));
  }
}

}  // namespace coterie::labs::remote_calls
