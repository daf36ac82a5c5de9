// A work queue whose jobs are leased, so that they outlive their workers. The rules are in
// functions/lua/queue.lua. queue_worker.h has a worker, queue_json.h handles JSON, and queue_list.h
// finds all queues. See docs/recipes/queue.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/recipes/object.h"

namespace coterie::recipes {

inline constexpr size_t job_bytes_max = 16u << 20;  // of a payload, and of a result
inline constexpr size_t job_batch_max = 1000;
inline constexpr size_t job_links_max = 10'000;  // the parents of all jobs of one call
inline constexpr size_t job_progress_bytes_max = 4096;

// An option without a value follows the queue's setting.
struct NewJob {
  std::string payload = {};
  // A job is not added while the queue has a job or a result with its id. Empty: the queue chooses one.
  std::string id = {};
  int32_t priority = 0;  // higher ones are taken first
  Duration delay = {};
  std::optional<uint32_t> attempts = {};
  std::optional<Duration> backoff = {};
  std::optional<Duration> timeout = {};
  bool keep_result = true;  // without a result, the id is free again as soon as the job is done
  // The ids of its parents, which are in the queue or earlier in the same call. It is blocked until all
  // are done, and becomes a dead letter if one of them does, or is removed.
  std::vector<std::string> after = {};
};

struct PutJob {
  std::string id;
  bool added = false;  // false: it is a duplicate
};

enum class WhenFull { refuse, wait };

// They are stored in the cluster. configure() leaves those without a value as they are.
struct QueueSettings {
  std::optional<uint64_t> max_length = {};  // of jobs that are neither done nor dead; 0: no limit
  std::optional<uint64_t> attempts = {};
  std::optional<Duration> backoff = {};  // before the second attempt; it doubles up to max_backoff
  std::optional<Duration> max_backoff = {};
  std::optional<Duration> timeout = {};    // of one attempt; 0: none
  std::optional<Duration> retention = {};  // of results
  std::optional<uint64_t> max_results = {};
};

struct QueueState {
  uint64_t waiting = 0;
  uint64_t delayed = 0;
  uint64_t running = 0;
  uint64_t dead = 0;
  uint64_t done = 0;       // results that are kept
  QueueSettings settings;  // all have values
  WallTime now;
  uint64_t blocked = 0;  // jobs that wait for others
};

struct JobInfo {
  std::string id;
  std::string state;  // waiting, delayed, blocked, running, dead or done
  int32_t priority = 0;
  uint32_t attempt = 0;  // how many were started
  WallTime put_at;
  WallTime at;  // when it is due, when its lease ends, when it died, or when it was done
  std::string worker;
  std::string error;  // of the last attempt that failed
  uint64_t size = 0;
  std::string data;  // the payload, or the result if it is done. list() leaves it out beyond 1 KiB
  std::string progress = {};            // what its latest attempt has reported
  uint64_t waits_for = 0;               // how many of its parents are not done
  std::vector<std::string> after = {};  // all its parents. list() leaves them out
};

// One attempt at a job. It renews its lease until the attempt ends.
class Job {
 public:
  Job(Job&&) noexcept;
  Job& operator=(Job&&) noexcept;
  // An attempt that has not ended fails. If the cluster does not answer within two seconds, the lease
  // is left to end.
  ~Job();

  const std::string& id() const;
  const std::string& payload() const;
  uint64_t token() const;    // higher than that of every earlier attempt
  uint32_t attempt() const;  // from 1

  // See Lease. The lease is also lost some time after the job's timeout; in a QueueWorker, at once.
  bool valid() const;
  Instant valid_until() const;
  std::stop_token lost() const;

  // Stores a text such as "40" or JSON, for JobInfo::progress. The code LOST: the attempt has ended.
  Result<void> report_progress(std::string progress, const client::Limit& limit = {}) const;

  // Each of these ends the attempt. Fault::refused with the code LOST: it had already ended, and nothing
  // was changed.
  //
  // The job is done. `writes` are executed in the same transaction. If one of them fails, nothing is
  // changed and the attempt goes on.
  Result<void> ack(std::string result = {}, std::span<const client::Command> writes = {},
                   const client::Limit& limit = {});
  // It is retried after its backoff, or becomes a dead letter if this was its last attempt.
  Result<void> fail(std::string_view error, const client::Limit& limit = {});
  // It becomes a dead letter at once.
  Result<void> reject(std::string_view error, const client::Limit& limit = {});
  // It returns to its place in the queue, and this attempt does not count.
  Result<void> release(const client::Limit& limit = {});

 private:
  friend class Queue;
  friend class QueueWorker;
  struct State;

  explicit Job(std::unique_ptr<State> state);
  Result<void> end(std::string_view verb, std::string text, std::span<const client::Command> writes,
                   const client::Limit& limit);
  void drop();

  std::unique_ptr<State> state_;  // null: moved from
};

// Any number of threads may use a queue. Its waits last for as long as it takes unless their limit has
// a deadline. A request that is under way at the limit gets up to a few seconds more, so that its outcome
// is known.
class Queue {
 public:
  Queue(client::Client client, std::string_view name);

  // The code FULL, with Fault::refused or, after waiting, Fault::timed_out: there is no room.
  // Fault::not_found: a parent is unknown.
  Result<PutJob> put(const NewJob& job, WhenFull when_full = WhenFull::refuse,
                     const client::Limit& limit = {}) const;
  // Up to job_batch_max jobs: all or none.
  Result<std::vector<PutJob>> put_many(std::span<const NewJob> jobs,
                                       WhenFull when_full = WhenFull::refuse,
                                       const client::Limit& limit = {}) const;

  // Waits for a job. If the taker dies, the job is retried after `ttl`. Fault::timed_out with the code
  // EMPTY: there was none until the limit.
  Result<Job> take(const client::Limit& limit = {}, Duration ttl = seconds(15)) const;

  // Waits until the job is done.
  //   refused, code DEAD        it is a dead letter; the message has its last error
  //   timed_out, code PENDING   the limit was reached
  //   not_found                 there is no such job, or its result is no longer kept
  Result<std::string> result(std::string_view id, const client::Limit& limit = {}) const;

  // Gives dead letters all their attempts again, or deletes them: those with these ids, or all that
  // are dead now. Returns how many it has changed: a job whose parent was removed cannot be retried.
  // The limit holds for each batch.
  Result<uint64_t> retry(std::span<const std::string> ids, const client::Limit& limit = {}) const;
  Result<uint64_t> retry_all(const client::Limit& limit = {}) const;
  Result<uint64_t> purge(std::span<const std::string> ids, const client::Limit& limit = {}) const;
  Result<uint64_t> purge_all(const client::Limit& limit = {}) const;
  // Deletes a job in any state, or its result. A worker that runs it loses its lease.
  Result<bool> remove(std::string_view id, const client::Limit& limit = {}) const;

  Result<QueueState> configure(const QueueSettings& settings,
                               const client::Limit& limit = {}) const;
  Result<QueueState> inspect(const client::Limit& limit = {}) const;
  Result<JobInfo> job(std::string_view id, const client::Limit& limit = {}) const;
  // `state` is waiting, delayed, blocked, running or dead. `count` is at most job_batch_max.
  Result<std::vector<JobInfo>> list(std::string_view state, uint64_t offset = 0,
                                    uint64_t count = 100, const client::Limit& limit = {}) const;

 private:
  friend class QueueWorker;
  struct Taken;

  // One call of the function `take`, with `options` after its count. It also advances the schedules.
  Result<Taken> exchange(const std::string& worker, Duration ttl, size_t count,
                         client::Command options, const client::Limit& limit) const;
  // Blocks on the list KEY:`suffix`. Fails only if trying again would not help.
  Result<void> await(std::string_view suffix, Duration time, const client::Limit& limit) const;
  Result<uint64_t> change_dead(std::string_view verb, std::span<const std::string> ids,
                               const client::Limit& limit) const;
  Result<uint64_t> change_all_dead(std::string_view verb, const client::Limit& limit) const;

  std::shared_ptr<const Object> object_;
};

}  // namespace coterie::recipes
