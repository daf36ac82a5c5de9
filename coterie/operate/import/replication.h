// What a primary sends to a replica: an RDB file unless it can continue, and then its stream of writes
// (https://redis.io/docs/latest/operate/oss_and_stack/management/replication/). A primary drops a
// replica that reads too slowly, so a thread receives everything into spool files, however far the
// import lags. It also reconnects, as long as the primary can continue.
#pragma once

#include <atomic>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <thread>

#include "coterie/operate/import/source.h"

namespace coterie::importer {

class Replication {
 public:
  Replication(client::RedisUrl url, const Options& options)
      : url_(std::move(url)), options_(options) {}
  ~Replication();

  // Asks to continue behind a place, or for a full copy. A primary may delay its answer for seconds,
  // to serve several replicas at once, so await_answer() is a call of its own.
  Result<void> request(const std::optional<StreamPlace>& behind);
  // Starts the thread. Fault::refused: the server forbids PSYNC.
  Result<void> await_answer();

  // REQUIRES of the following: await_answer() has succeeded
  bool has_full_copy() const { return has_full_copy_; }
  int64_t first_offset() const { return first_offset_; }  // of the stream
  std::string history();  // changes when the primary has been a replica before

  // Waits for the whole file. REQUIRES: has_full_copy(), and it was not taken before
  Result<MappedFile> take_copy();
  // The next bytes of the stream. Empty: none came within `wait`. An error comes only after all bytes.
  Result<std::string_view> read(std::span<char> buffer, Duration wait);
  // The primary is told that this replica has got so far.
  void acknowledge(int64_t offset) { acknowledged_ = offset; }

 private:
  Result<std::optional<StreamPlace>> read_answer();
  Result<void> receive();
  Result<std::string> receive_copy();  // returns what has come behind it
  Result<void> receive_stream();
  Result<std::string_view> next_bytes();
  Result<void> keep(std::string_view bytes);
  bool reconnect();

  const client::RedisUrl url_;
  const Options& options_;
  bool has_full_copy_ = false;
  int64_t first_offset_ = 0;
  std::atomic<int64_t> acknowledged_ = 0;
  std::atomic<bool> stopping_ = false;

  // The thread's own.
  std::optional<Connection> connection_;
  int64_t received_offset_ = 0;
  Instant heard_at_;

  std::mutex mutex_;  // for all below
  std::condition_variable changed_;
  std::string history_;
  uint64_t copy_bytes_ = 0;
  std::unique_ptr<SpoolFile> copy_;                  // set when it is complete
  std::deque<std::unique_ptr<SpoolFile>> segments_;  // of the stream
  uint64_t read_bytes_ = 0;                          // of the first of them
  std::optional<Error> ended_;
  std::thread thread_;
};

}  // namespace coterie::importer
