// A run is a file of sorted lines, with a segment for each partition: a spill, or the output of a map task.
// Equal lines are stored once with their number, and a line omits the prefix that it shares with the one
// before. Every block has a checksum. See docs/formats/mapreduce.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/data/mapreduce/file.h"
#include "coterie/data/mapreduce/lines.h"

namespace coterie::map_reduce {

inline constexpr size_t run_block_bytes = 32u << 10;

// The lines of one partition in a run.
struct Segment {
  uint64_t offset = 0, bytes = 0;
  uint32_t longest_line = 0;
};

class RunWriter {
 public:
  static Result<RunWriter> create(const std::string& path, uint32_t partitions, Activity& activity);

  // REQUIRES: partitions do not decrease, lines increase within a partition, and count > 0
  Result<void> add(uint32_t partition, std::string_view line, uint64_t count);
  // Writes the index, and closes the file.
  Result<void> finish();

 private:
  RunWriter(File file, uint32_t partitions, Activity& activity);
  Result<void> append(std::string_view bytes);
  Result<void> end_block();

  File file_;
  Activity* activity_;
  std::vector<Segment> segments_;
  uint32_t partition_ = 0;
  std::string previous_;
  std::string buffer_;   // finished blocks that are not written yet, and the open block
  size_t block_at_ = 0;  // where the open block begins in buffer_
  uint64_t written_ = 0;
};

// Reads the index. Fault::corrupt: the file is damaged or cut short.
Result<Segment> find_segment(const File& run, uint32_t partition, uint32_t partitions);

class SegmentReader {
 public:
  SegmentReader(File run, const Segment& segment);

  // Moves to the next line; false at the end. Fault::corrupt as above.
  Result<bool> advance();
  Line line() const { return {line_, key_size_}; }
  uint64_t count() const { return count_; }

 private:
  bool read_block();
  bool read_number(uint64_t& number);
  bool read_record();

  File file_;
  Segment rest_;  // that is not read yet
  std::string block_;
  size_t at_ = 0;  // in block_
  std::string line_;
  size_t key_size_ = 0;
  uint64_t count_ = 0;
  Error error_;  // of a read that has failed
};

}  // namespace coterie::map_reduce
