// Divides the input into splits, and reads them. The splits depend only on the files and the split size,
// never on the workers. A line belongs to the split in which it begins.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/data/mapreduce/input_text.h"
#include "coterie/data/mapreduce/lines.h"

namespace coterie::map_reduce {

// The absolute paths of the files that `inputs` name, each once. An input is a file, a folder with all
// that is below it except names that begin with . or _, or else a pattern as in the shell.
// Fault::not_found: one of them names no file. Fault::invalid: it names a pipe or a device.
Result<std::vector<std::string>> find_input_files(const std::vector<std::string>& inputs);

// Appends the splits of a file. An empty file has none, and one that must be read from its beginning, such
// as a gzip file, has one. `raw`: its bytes are neither unpacked nor converted.
// `encoding`: that of the file, unless it has a byte order mark.
// Fault::invalid: it cannot be read as text, or there would be more than maps_max splits.
Result<void> split_file(const std::string& path, uint64_t split_bytes, bool raw,
                        std::vector<Split>& splits, std::string_view encoding = {});

// Fault::invalid: a line is too long, the file is damaged, or it has changed since it was split. It may
// have grown, as logs do: what was appended is not read.
class SplitReader : public Source {
 public:
  // `path` is where the split's file is now.
  static Result<std::unique_ptr<SplitReader>> open(const std::string& path, const Split& split,
                                                   uint64_t line_bytes_max);

  Result<std::string_view> next() override;
  uint64_t lines() const override { return lines_; }

 private:
  SplitReader(File file, const Split& split, uint64_t line_bytes_max);
  Result<void> check_unchanged() const;
  Result<uint64_t> line_start_from(uint64_t offset) const;
  Result<void> count_lines(std::string_view text);

  File file_;
  Split split_;
  uint64_t line_bytes_max_;
  std::optional<InputBytes> bytes_;
  TextFilter filter_;
  bool has_ended_ = false;
  uint64_t lines_ = 0;
  uint64_t line_bytes_ = 0;  // of the line that has not ended yet
};

}  // namespace coterie::map_reduce
