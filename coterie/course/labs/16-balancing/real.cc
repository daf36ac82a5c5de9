// See real.h.
#include "coterie/course/labs/16-balancing/real.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cmath>
#include <thread>

#include <fmt/format.h>
#include <poll.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/course/lab_runner/real/worker.h"

namespace coterie::labs::fleet {

namespace {

using balance::Policy;

struct Job {  // sent to a server, and back when it is done
  Instant due;
  Duration work;
};

Result<void> serve(const real::Socket& socket) {
  while (true) {
    COTERIE_TRY(job, socket.receive_value<Job>());
    std::this_thread::sleep_for(std::chrono::nanoseconds(job.work.ns));
    COTERIE_CHECK(socket.send_value(job));
  }
}

struct Measured {
  guard::Histogram response_ns;
  lab::Share refused, to_slow_server;
};

class Balancer {
 public:
  Balancer(const Options& options, uint64_t seed)
      : options_(options), pool_(make_pool(options, mix_seed(seed, 1))), random_(seed) {}

  Result<Measured> run(uint64_t requests) {
    for (uint32_t i = 0; i < options_.servers; ++i) COTERIE_CHECK(start_server());
    Instant due = os::monotonic_now();
    for (uint64_t i = 0; i < requests; ++i) {
      due = due + draw_gap(options_, random_);
      do {
        COTERIE_CHECK(collect(due));
      } while (os::monotonic_now() < due);
      COTERIE_CHECK(send(due));
    }
    const Instant limit = os::monotonic_now() + real::patience;
    while (measured_.response_ns.count() + measured_.refused.hits < requests &&
           os::monotonic_now() < limit)
      COTERIE_CHECK(collect(limit));
    return measured_;
  }

 private:
  Result<void> start_server() {
    COTERIE_TRY(pair, real::tcp_pair());
    COTERIE_TRY(worker, real::Worker::start([&] { return serve(pair.server); }));
    workers_.push_back(std::move(worker));
    polled_.push_back({pair.client.descriptor(), POLLIN, 0});
    sockets_.push_back(std::move(pair.client));
    return {};
  }

  Result<void> send(Instant due) {
    const NodeId server = pool_.choose(due);
    const Job job{due, draw_work(options_, server, random_)};
    const bool full = pool_.outstanding(server) >= options_.room;
    measured_.to_slow_server.add(server == slow_server);
    measured_.refused.add(full);
    if (full) return {};
    pool_.sent(server);
    return sockets_[server.value - 1].send_value(job);
  }

  // Takes the answers that are there, or else waits for one, at most until then.
  Result<void> collect(Instant until) {
    const int64_t wait_ns = std::max<int64_t>(0, (until - os::monotonic_now()).ns);
    const timespec wait{wait_ns / seconds(1).ns, wait_ns % seconds(1).ns};
    if (ppoll(polled_.data(), polled_.size(), &wait, nullptr) < 0) {
      if (errno == EINTR) return {};
      return real::cannot("wait for answers");
    }
    for (size_t i = 0; i < polled_.size(); ++i) {
      if (polled_[i].revents == 0) continue;
      COTERIE_TRY(job, sockets_[i].receive_value<Job>());
      pool_.finished(NodeId(i + 1));
      measured_.response_ns.record((os::monotonic_now() - job.due).ns);
    }
    return {};
  }

  Options options_;
  balance::Pool pool_;
  Random random_;
  std::vector<real::Socket> sockets_;
  std::vector<pollfd> polled_;
  std::vector<real::Worker> workers_;
  Measured measured_;
};

}  // namespace

void measure_processes(Options options, Duration length, uint64_t seed, lab::Outcome& outcome) {
  const auto requests =
      static_cast<uint64_t>(std::ceil(1e3 * length.seconds() / mean_gap_ms(options)));
  lab::Table table{fmt::format("{} real processes, {} requests for each policy ({})",
                               options.servers, requests, real::machine_text()),
                   {"", "mean", "99th percentile", "refused", "to the slow one"}};
  uint64_t unanswered = 0;
  for (const Policy policy : {Policy::round_robin, Policy::weighted_round_robin,
                              Policy::least_connections, Policy::random_two}) {
    options.pool.policy = policy;
    const Result<Measured> seen = Balancer(options, seed).run(requests);
    if (!seen) return outcome.rows.push_back(real::failure_row(seen.error()));
    unanswered += requests - seen->refused.hits - seen->response_ns.count();
    table.lines.push_back({policy_name(policy), lab::spoken(seen->response_ns.mean() / 1e6, "ms"),
                           fmt::format("{} ms", nanoseconds(seen->response_ns.quantile(0.99)).ms()),
                           fmt::format("{:.2f} %", 100 * seen->refused.share()),
                           fmt::format("{:.1f} %", 100 * seen->to_slow_server.share())});
  }
  outcome.tables.push_back(std::move(table));
  outcome.rows.push_back(real::row(lab::counted("real processes: accepted and never answered",
                                                unanswered, 0, "requests", "none crashes")));
}

}  // namespace coterie::labs::fleet
