// See real_counters.h.
#include "coterie/course/labs/26-coupling/real_counters.h"

#include <atomic>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <mutex>

#include <poll.h>
#include <pthread.h>

#include "coterie/base/system_call.h"
#include "coterie/course/lab_runner/real/system_error.h"
#include "coterie/course/lab_runner/real/worker.h"

namespace coterie::labs::coupled {

namespace {

void die_if(bool dies) {
  if (dies) raise(SIGKILL);
}

class AtomicCounter : public Counter {
 public:
  explicit AtomicCounter(std::shared_ptr<std::atomic<uint64_t>> value) : value_(std::move(value)) {}

  Result<uint64_t> increment(size_t /*worker*/, bool dies) override {
    const uint64_t value = ++*value_;
    die_if(dies);
    return value;
  }

 private:
  std::shared_ptr<std::atomic<uint64_t>> value_;
};

class MutexCounter : public Counter {
 public:
  struct Shared {
    pthread_mutex_t mutex;
    uint64_t value;
  };

  MutexCounter(std::shared_ptr<Shared> shared, bool robust, Duration patience)
      : shared_(std::move(shared)) {
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setpshared(&attributes, PTHREAD_PROCESS_SHARED);
    if (robust) pthread_mutexattr_setrobust(&attributes, PTHREAD_MUTEX_ROBUST);
    pthread_mutex_init(&shared_->mutex, &attributes);
    pthread_mutexattr_destroy(&attributes);
    clock_gettime(CLOCK_REALTIME, &deadline_);
    const int64_t ns = deadline_.tv_nsec + patience.ns;
    deadline_ = {deadline_.tv_sec + ns / 1'000'000'000, ns % 1'000'000'000};
  }

  Result<uint64_t> increment(size_t /*worker*/, bool dies) override {
    int error = pthread_mutex_timedlock(&shared_->mutex, &deadline_);
    // Here a larger structure would have to be repaired; one number is never half written.
    if (error == EOWNERDEAD) error = pthread_mutex_consistent(&shared_->mutex);
    if (error != 0) return fail(Fault::timed_out, "the lock is not released");
    const uint64_t value = ++shared_->value;
    die_if(dies);
    pthread_mutex_unlock(&shared_->mutex);
    return value;
  }

 private:
  std::shared_ptr<Shared> shared_;
  timespec deadline_{};
};

class Queue {
 public:
  void push(uint64_t value) {
    std::unique_lock lock(mutex_);
    values_.push_back(value);
    lock.unlock();
    filled_.notify_one();
  }
  uint64_t pop() {
    std::unique_lock lock(mutex_);
    filled_.wait(lock, [&] { return !values_.empty(); });
    const uint64_t value = values_.front();
    values_.pop_front();
    return value;
  }

 private:
  std::mutex mutex_;
  std::condition_variable filled_;
  std::deque<uint64_t> values_;  // at most one for each worker
};

class QueueCounter : public Counter {
 public:
  explicit QueueCounter(size_t workers) : replies_(workers) {}

  Result<uint64_t> increment(size_t worker, bool dies) override {
    requests_.push(worker);
    die_if(dies);
    return replies_[worker].pop();
  }
  bool needs_threads() const override { return true; }
  void serve() override {
    for (uint64_t value = 1;; ++value) replies_[requests_.pop()].push(value);
  }

 private:
  Queue requests_;
  std::vector<Queue> replies_;
};

Result<void> serve_sockets(const std::vector<real::Socket>& sockets) {
  std::vector<pollfd> watched(sockets.size());
  for (size_t i = 0; i < sockets.size(); ++i) watched[i] = {sockets[i].descriptor(), POLLIN, 0};
  for (uint64_t value = 0;;) {
    if (system_call([&] { return poll(watched.data(), watched.size(), -1); }) < 0)
      return real::cannot("wait for requests");
    for (size_t i = 0; i < sockets.size(); ++i) {
      if (watched[i].revents == 0) continue;
      if (!sockets[i].receive_value<char>() || !sockets[i].send_value(++value)) watched[i].fd = -1;
    }
  }
}

class SocketCounter : public Counter {
 public:
  SocketCounter(std::vector<real::Socket> sockets, real::Worker server)
      : sockets_(std::move(sockets)), server_(std::move(server)) {}

  Result<uint64_t> increment(size_t worker, bool dies) override {
    COTERIE_CHECK(sockets_[worker].send("+"));
    die_if(dies);
    return sockets_[worker].receive_value<uint64_t>();
  }
  bool kill_server() override {
    server_.kill();
    return true;
  }

 private:
  std::vector<real::Socket> sockets_;
  real::Worker server_;
};

// Each worker has its own copy of this, and so its own connection.
class RaftCounter : public Counter {
 public:
  RaftCounter(real::Cluster& cluster, size_t leader)
      : cluster_(cluster), counter_(cluster, leader) {}

  Result<uint64_t> increment(size_t worker, bool dies) override {
    return counter_.increment(worker, [dies] { die_if(dies); });
  }

  bool kill_server() override {
    const Result<size_t> leader = cluster_.leader();
    if (leader) cluster_.kill(*leader);
    return leader.has_value();
  }

 private:
  real::Cluster& cluster_;
  real::ClusterCounter counter_;
};

}  // namespace

NewCounter atomic_counter() {
  COTERIE_TRY(value, real::shared_memory<std::atomic<uint64_t>>());
  return std::make_unique<AtomicCounter>(value);
}

NewCounter mutex_counter(bool robust, Duration patience) {
  COTERIE_TRY(shared, real::shared_memory<MutexCounter::Shared>());
  return std::make_unique<MutexCounter>(shared, robust, patience);
}

NewCounter queue_counter(size_t workers) { return std::make_unique<QueueCounter>(workers); }

NewCounter socket_counter(size_t workers, Result<real::SocketPair> (*connect)()) {
  std::vector<real::Socket> clients(workers), served(workers);
  for (size_t i = 0; i < workers; ++i) {
    COTERIE_TRY(pair, connect());
    clients[i] = std::move(pair.client);
    served[i] = std::move(pair.server);
  }
  COTERIE_TRY(server, real::Worker::start([&] { return serve_sockets(served); }));
  return std::make_unique<SocketCounter>(std::move(clients), std::move(server));
}

NewCounter raft_counter(real::Cluster& cluster) {
  COTERIE_TRY(leader, cluster.leader());
  return std::make_unique<RaftCounter>(cluster, leader);
}

}  // namespace coterie::labs::coupled
