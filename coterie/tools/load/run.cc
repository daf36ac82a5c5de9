// See run.h.
#include "coterie/tools/load/run.h"

#include <chrono>
#include <future>
#include <list>
#include <mutex>
#include <utility>

#include "coterie/client/redis_link.h"
#include "coterie/client/stream.h"
#include "coterie/os/process.h"
#include "coterie/os/unix_address.h"
#include "coterie/tools/load/worker.h"

namespace coterie::load {

namespace {

class SharedTally {
 public:
  void add(const Tally& more) {
    const std::scoped_lock lock(mutex_);
    tally_.merge(more);
  }

  Tally take() {
    const std::scoped_lock lock(mutex_);
    return std::exchange(tally_, {});
  }

 private:
  std::mutex mutex_;
  Tally tally_;
};

Result<Tally> run_at(const Endpoint& endpoint, const Plan& plan, const std::atomic<bool>& stop,
                     const OnProgress& on_progress) {
  std::list<Worker> workers;
  // All pollers get their descriptors before the connections can use them up.
  for (uint64_t i = 0; i < plan.threads; ++i)
    workers.emplace_back(plan, Share{i, plan.threads}, endpoint);
  for (Worker& worker : workers) COTERIE_CHECK(worker.connect());
  SharedTally shared;
  const auto publish = [&](const Tally& more) { shared.add(more); };
  const Instant start = os::monotonic_now();
  std::list<std::future<void>> threads;
  for (Worker& worker : workers)
    threads.push_back(std::async(std::launch::async, [&] { worker.run(start, stop, publish); }));

  Tally total;
  Instant reported = start;
  for (std::future<void>& thread : threads) {
    while (thread.wait_for(std::chrono::seconds(1)) != std::future_status::ready) {
      Tally recent = shared.take();
      total.merge(recent);
      const Instant now = os::monotonic_now();
      recent.elapsed = now - std::exchange(reported, now);
      on_progress(now - start, recent);
    }
    thread.get();
  }
  total.merge(shared.take());
  total.latency_by_template.resize(plan.mixture.templates.size());
  return total;
}

// Asked once, because a server slows down an address from which many logins fail. If the server
// cannot be reached, the workers say so.
Plan with_accepted_url(Plan plan) {
  client::RedisUrl& url = plan.target.url;
  if (plan.target.protocol == Target::Protocol::etcd) return plan;
  auto link = client::RedisLink::connect(url, {.connect = plan.patience, .reply = plan.patience});
  if (link && link->user_was_ignored()) url.user.clear();
  if (link && link->password_was_ignored()) url.password = url.password_file = "";
  if (link) url = client::at_ordinary_port(url, *link);
  return plan;
}

}  // namespace

Result<Tally> run(const Plan& given, const std::atomic<bool>& stop, const OnProgress& on_progress) {
  const Plan plan = with_accepted_url(given);
  const client::RedisUrl& url = plan.target.url;
  Endpoint endpoint{.host = url.host};
  if (url.is_unix()) {
    const UnixAddress socket(url.host);
    endpoint.address = &socket.info();
    return run_at(endpoint, plan, stop, on_progress);
  }
  if (url.use_tls) {
    COTERIE_TRY(context, client::tls_context_for(url));
    endpoint.tls_context = std::move(context);
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int code =
      ::getaddrinfo(url.host.c_str(), std::to_string(url.port).c_str(), &hints, &found);
  if (code != 0) return fail(Fault::io, ::gai_strerror(code));
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(found, freeaddrinfo);
  for (const addrinfo* address = found;; address = address->ai_next) {
    endpoint.address = address;
    Result<Tally> tally = run_at(endpoint, plan, stop, on_progress);
    if (tally || tally.error().fault == Fault::refused || address->ai_next == nullptr) return tally;
  }
}

}  // namespace coterie::load
