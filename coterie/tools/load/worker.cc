// See worker.h.
#include "coterie/tools/load/worker.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "coterie/client/stream.h"
#include "coterie/os/process.h"

namespace coterie::load {

namespace {

// So often the tally is published, and broken connections are opened again.
constexpr Duration tick = milliseconds(20);
// More could overflow the server's backlog, which costs a second.
constexpr size_t connecting_max = 64;
constexpr size_t buffer_bytes = 256u << 10;

Duration thread_processor_time() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return seconds(time.tv_sec) + nanoseconds(time.tv_nsec);
}

}  // namespace

Worker::Worker(const Plan& plan, Share share, const Endpoint& endpoint)
    : plan_(plan),
      share_(share),
      endpoint_(endpoint),
      source_(plan.mixture, share),
      clients_(share.of(plan.clients)),
      buffer_(buffer_bytes) {}

Result<void> Worker::connect() {
  size_t opened = 0;
  Instant deadline;
  while (!last_failure_ && free_.size() < clients_.size()) {
    if (opened < std::min(clients_.size(), free_.size() + connecting_max)) {
      open(opened++);
      deadline = os::monotonic_now() + plan_.patience;
    } else if (now_ < deadline) {
      turn(deadline);
    } else {
      return fail(
          Fault::timed_out,
          fmt::format("no answer in time{}", endpoint_.tls_context ? client::maybe_plaintext : ""));
    }
  }
  if (last_failure_) return std::unexpected(*last_failure_);
  return {};
}

void Worker::run(Instant start, const std::atomic<bool>& stop,
                 const std::function<void(const Tally&)>& publish) {
  schedule_.emplace(plan_, share_, start);
  now_ = last_answer_ = start;
  Instant next_tick = start;
  std::optional<Duration> processor_time_before;
  while (!is_done() && now_ < give_up_time()) {
    if (!processor_time_before && now_ >= schedule_->measured_from())
      processor_time_before = thread_processor_time();
    Instant until =
        std::min(next_tick, now_ < schedule_->end() ? schedule_->end() : give_up_time());
    if (!free_.empty()) until = std::min(until, schedule_->next_due(now_));
    turn(until);
    if (now_ < next_tick) continue;
    next_tick = now_ + tick;
    if (stop) schedule_->stop(now_);
    for (const size_t index : std::exchange(closed_, {})) open(index);
    publish(std::exchange(tally_, {}));
  }
  for (const Client& client : clients_) tally_.unanswered += abandon(client);
  schedule_->count_unsent(now_, tally_);
  tally_.elapsed = std::max(Duration{}, now_ - schedule_->measured_from());
  if (processor_time_before)
    tally_.processor_time = thread_processor_time() - *processor_time_before;
  publish(tally_);
}

bool Worker::is_done() const {
  if (under_way_ > 0 || schedule_->next_due(now_) != Instant::never()) return false;
  return !plan_.is_open_loop() || now_ >= schedule_->end();
}

Instant Worker::give_up_time() const {
  return (schedule_->end() == Instant::never() ? last_answer_ : schedule_->end()) + plan_.patience;
}

void Worker::turn(Instant until) {
  // The kernel may sleep a thousandth longer than asked, which an open loop would count as latency.
  const Duration left = until - os::monotonic_now();
  poller_.wait(left - left / 1'000);
  ready_.clear();
  while (poller_.dispatch_one()) {
  }
  now_ = os::monotonic_now();
  if (schedule_) send_what_is_due();
  // What did not fit before, and what a protocol says by itself.
  for (const size_t index : ready_) flush(index);
}

void Worker::open(size_t index) {
  const OnAnswer answered = std::bind_front(&Worker::on_answer, this);
  const Target& target = plan_.target;
  std::unique_ptr<Codec> codec = target.protocol == Target::Protocol::etcd
                                     ? make_etcd_codec(target.url.address(), answered)
                                     : make_redis_codec(target.url, answered);
  const auto on_ready = [this, index](world::Readiness ready) {
    ready_.push_back(index);
    if (ready.read) receive(index);
  };
  Connection& connection = clients_[index].connection.emplace(poller_, on_ready, std::move(codec));
  if (const Result<void> opened = connection.open(endpoint_); !opened) close(index, opened.error());
}

void Worker::receive(size_t index) {
  Client& client = clients_[index];
  const Result<std::string_view> bytes = client.connection->read(buffer_);
  now_ = os::monotonic_now();
  if (!bytes) return close(index, bytes.error());
  Codec& codec = client.connection->codec();
  if (const Result<void> taken = codec.receive(*bytes); !taken) return close(index, taken.error());
  if (!client.greeted && codec.is_ready()) {
    client.greeted = true;
    if (schedule_) ++tally_.reconnects;
  }
  queue_if_free(index);
}

void Worker::flush(size_t index) {
  if (!clients_[index].connection) return;
  if (const Result<void> sent = clients_[index].connection->flush(); !sent)
    close(index, sent.error());
}

// What was under way is not sent again: it may have been executed.
void Worker::close(size_t index, const Error& error) {
  Client& client = clients_[index];
  tally_.lost += abandon(client);
  if (std::exchange(client.greeted, false)) {
    ++tally_.disconnects;
    tally_.disconnect_reason = error.message;
  }
  client.connection.reset();
  closed_.push_back(index);
  last_failure_ = error;
}

// Each client at most once: at a high rate something is always due, and answers wait to be read.
void Worker::send_what_is_due() {
  const auto is_due = [this] { return schedule_->next_due(now_) <= now_; };
  for (size_t clients = free_.size(); clients > 0 && is_due(); --clients) {
    const size_t index = free_.front();
    free_.pop_front();
    Client& client = clients_[index];
    client.queued = false;
    for (uint64_t requests = room(client); requests > 0 && is_due(); --requests) {
      ++under_way_;
      client.connection->codec().add(source_.next(), schedule_->take(now_));
    }
    flush(index);
    queue_if_free(index);
    now_ = os::monotonic_now();
  }
}

// In a closed loop a client waits for its whole pipeline, as client libraries do.
uint64_t Worker::room(const Client& client) const {
  if (!client.connection || !client.connection->codec().is_ready()) return 0;
  const size_t pending = client.connection->codec().pending_count();
  return plan_.is_open_loop() || pending == 0 ? plan_.pipeline - pending : 0;
}

void Worker::queue_if_free(size_t index) {
  Client& client = clients_[index];
  if (client.queued || room(client) == 0) return;
  client.queued = true;
  free_.push_back(index);
}

// Whether the request counts, not being of the warm-up.
bool Worker::finish(const Pending& request) {
  --under_way_;
  if (request.due < schedule_->measured_from()) return false;
  tally_.record_latency(request.template_index, now_ - request.due);
  return true;
}

void Worker::on_answer(const Pending& request, std::string_view error) {
  last_answer_ = now_;
  if (!finish(request)) return;
  if (!error.empty()) return tally_.record_error(error);
  ++tally_.succeeded;
}

// Gives up what the client has under way. Returns how many of those count.
uint64_t Worker::abandon(const Client& client) {
  if (!client.connection) return 0;
  uint64_t count = 0;
  for (const Pending& request : client.connection->codec().pending())
    count += finish(request) ? 1 : 0;
  return count;
}

}  // namespace coterie::load
