// What a job is, and the records through which its driver and its tasks talk. They share nothing but a
// folder (docs/formats/mapreduce.md).
//
// Source: Dean and Ghemawat, "MapReduce: Simplified Data Processing on Large Clusters", section 3.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::map_reduce {

inline constexpr uint32_t reducers_max = 10'000;
inline constexpr uint32_t maps_max = 1'000'000;
inline constexpr size_t counters_max = 1'000;

// How the bytes of a file become lines.
enum class TextForm : uint8_t {
  raw,      // unchanged
  plain,    // without a byte order mark, and with LF for CR LF
  returns,  // lines end with CR alone
  decoded,  // converted to UTF-8, by its byte order mark or the split's encoding
};

// The lines of a file that begin at an offset in [begin, end).
struct Split {
  std::string path;  // absolute, or else within the run's folder
  uint64_t begin = 0, end = 0;
  TextForm form = TextForm::plain;
  bool is_gzip = false;
  // The file as it was when the job was planned.
  uint64_t file_bytes = 0;
  int64_t modified_ns = 0;
  uint64_t sample = 0;        // a hash of its first and last bytes
  std::string encoding = {};  // as the user has named it, if the form is `decoded`
};

struct Job {
  std::string mapper, combiner, reducer;  // shell commands; only the mapper is required
  uint32_t maps = 0;
  uint32_t reducers = 0;  // 0: the mappers' output is the job's
  uint64_t memory_bytes = 128u << 20;
  uint64_t line_bytes_max = 16u << 20;
  std::string directory;                 // in which the programs run
  std::string output;                    // absolute
  std::vector<std::string> environment;  // NAME=VALUE
};

// Tasks are numbered from 0: first the map tasks, then the reduce tasks.
std::string task_name(const Job& job, uint32_t task);  // "map-00003", "reduce-00000"
// The file that a task makes, within the run's folder: "maps/map-00003", "output/part-00000".
std::string task_output(const Job& job, uint32_t task);

// What one attempt at a task is to do.
struct Ticket {
  Job job;
  uint32_t task = 0;
  uint32_t attempt = 0;  // unique among those of one driver
  Split split;           // of a map task
};

struct Counter {
  std::string group, name;
  int64_t value = 0;

  bool operator==(const Counter&) const = default;
};

// Adds to the counter of that name, and keeps `counters` sorted. A sum that overflows stays at its limit.
// Fault::invalid: it would be one more than counters_max.
Result<void> add_counter(std::vector<Counter>& counters, std::string_view group,
                         std::string_view name, int64_t amount);

// What a running attempt shows of itself.
struct Pulse {
  uint64_t activity = 0;  // grows while the task or its program does anything
  std::string status;     // the last reporter:status: line
};

// How an attempt has ended.
struct Report {
  enum class End : uint8_t { done, failed, bad_input, no_space, lost_maps };

  End end = End::failed;
  std::string message;              // why it has failed
  std::string standard_error;       // the end of it, without the reporter's lines
  std::vector<uint32_t> lost_maps;  // whose output is missing or damaged
  std::vector<Counter> counters;
  uint64_t lines_in = 0, lines_out = 0;
  uint64_t output_bytes = 0;
  uint32_t output_crc = 0;  // only of a part of the job's output
};

// A record with a version and a checksum, for Ticket, Pulse and Report. Bytes after its end are ignored.
// Fault::corrupt: it is damaged, incomplete, or of another version.
template <class Record>
std::string seal(const Record& record);
template <class Record>
Result<Record> unseal(std::string_view bytes);

}  // namespace coterie::map_reduce
