// Sorts a program's output into one run, within the workspace's memory. What does not fit is spilled to
// temporary runs, which are merged at the end.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/data/mapreduce/line_table.h"
#include "coterie/data/mapreduce/merge.h"

namespace coterie::map_reduce {

class Sorter : public Sink {
 public:
  // `who` names the text in errors: "the mapper's output".
  Sorter(Workspace& workspace, uint32_t partitions, std::string who);

  // Fault::invalid: a line is too long.
  Result<void> take(std::string_view piece) override;
  // Writes the run, and frees the memory. The last line need not have ended with a newline.
  Result<void> finish(const std::string& path);

  uint64_t lines() const { return lines_; }

 private:
  Result<void> add(std::span<const std::string_view> lines);
  Result<void> spill();

  Workspace& workspace_;
  uint32_t partitions_;
  std::string who_;
  std::optional<LineTable> table_;
  std::string partial_;  // the beginning of a line whose end has not come yet
  std::vector<std::string> spills_;
  uint64_t lines_ = 0;
};

}  // namespace coterie::map_reduce
