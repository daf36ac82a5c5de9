// Where a pipe reads. A source keeps nothing between runs: it names its place with a position, which
// the sink stores together with the records.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/data/pipe/record.h"

namespace coterie::pipe {

// A batch ends with the record that reaches one of these. Rejected records count too.
inline constexpr size_t batch_records_max = 10'000;
inline constexpr size_t batch_bytes_max = size_t{4} << 20;

// How far the source is ahead of a batch. What is not known is absent.
struct Lag {
  std::optional<uint64_t> entries = {};
  std::optional<uint64_t> bytes = {};  // of files
  std::optional<Duration> time = {};
};

struct Batch {
  std::vector<Record> records = {};
  std::vector<Rejected> rejected = {};  // what could not be made into a record
  // After these records: UTF-8 without NUL bytes, not empty, and of bounded size. It changes whenever
  // the batch has records.
  std::string position = {};
  // False: the data is not consistent here, so the pipe commits only if its sink can take no more.
  bool ends_transaction = true;
  bool caught_up = false;  // nothing more was there to read; implies ends_transaction
  bool is_last = false;    // and nothing more will come, so the pipe ends; implies caught_up
  bool backfills = false;
  Lag lag = {};
};

// One thread at a time uses a source. After Fault::timed_out or Fault::outcome_unknown, the pipe waits
// and goes on with seek(). Every other fault ends it, with the error's message.
class Source {
 public:
  virtual ~Source() = default;

  // The next batch begins after `position`, which an earlier batch had, perhaps in another process.
  // Empty: at the beginning. It is called first, and may be called again at any time.
  virtual Result<void> seek(const std::string& position) = 0;

  // Waits at most `wait` for something new, and returns an empty batch otherwise. A source whose data
  // does not change returns the same batch whenever it reads from the same position, so that a
  // program in the middle gets the same input after a restart.
  virtual Result<Batch> read(Duration wait) = 0;

  // The sink has committed `position`, so what was held for earlier ones can be released.
  virtual void committed(const std::string& /*position*/) {}
};

}  // namespace coterie::pipe
