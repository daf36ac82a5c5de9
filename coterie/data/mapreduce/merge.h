// Merges runs. The number that are open at a time is bounded by the memory and by the limit on open files.
// If there are more, some are first merged into longer runs.
//
// Source: Knuth, The Art of Computer Programming, volume 3, section 5.4.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/data/mapreduce/run_file.h"

namespace coterie::map_reduce {

// What sorting and merging may use.
struct Workspace {
  std::string folder;  // for temporary files
  uint64_t memory_bytes = 0;
  uint64_t line_bytes_max = 0;
  Activity* activity = nullptr;
  uint32_t files_made = 0;

  std::string new_path() { return folder + "/spill-" + std::to_string(files_made++); }
};

// The lines of one partition of several runs, in order.
class Merge {
 public:
  // Each of `runs` has `partitions` partitions.
  Merge(Workspace& workspace, std::vector<std::string> runs, uint32_t partition,
        uint32_t partitions);
  ~Merge();
  Merge(const Merge&) = delete;
  Merge& operator=(const Merge&) = delete;

  // To be called once, first.
  Result<void> open();
  // Moves to the next line; false at the end. A line that several runs have comes once for each.
  Result<bool> advance();
  std::string_view line() const { return readers_[heap_.front()].line().text; }
  uint64_t count() const { return readers_[heap_.front()].count(); }
  // Adds all lines to that partition of `writer`.
  Result<void> copy_to(RunWriter& writer, uint32_t partition);

  // After an error: the indexes of those of `runs` that are missing or damaged.
  const std::vector<uint32_t>& lost() const { return lost_; }

 private:
  struct Input {
    uint32_t run;  // in paths_
    Segment segment;
  };

  Result<std::vector<Input>> find_inputs();
  Result<void> start(std::vector<Input> inputs);
  Result<Input> merge_to_file(std::vector<Input> inputs);
  std::unexpected<Error> blame(uint32_t run, const Error& error);
  bool is_before(uint32_t a, uint32_t b) const;

  Workspace& workspace_;
  std::vector<std::string> paths_;  // the given runs, and then the temporary ones
  size_t given_;
  uint32_t partition_, partitions_;
  std::vector<Input> inputs_;  // that are open
  std::vector<SegmentReader> readers_;
  std::vector<uint32_t> heap_;  // of indexes into readers_, with the least line first
  bool has_line_ = false;
  std::vector<uint32_t> lost_;
};

// The lines of an open merge as text, each as often as it occurs.
class MergedText : public Source {
 public:
  explicit MergedText(Merge& merge) : merge_(merge) {}

  Result<std::string_view> next() override;
  uint64_t lines() const override { return lines_; }

 private:
  Merge& merge_;
  std::string text_;
  uint64_t repeats_left_ = 0;  // of the merge's present line
  uint64_t lines_ = 0;
};

}  // namespace coterie::map_reduce
