// A log in a folder: numbered parts of JSON lines or CSV, and a manifest (docs/formats/pipe.md).
//
// A transaction writes its parts under hidden names. It commits by replacing the manifest, which names them, and
// then renames them; after a crash the next load() does that. So a visible part has only committed records.
//
// A part ends with the record that fills it, wherever commits fall. The last part is replaced by a longer copy
// until it is full. So there are no tiny parts, and the files do not depend on when the pipe was killed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "coterie/data/pipe/sink.h"

namespace coterie::pipe {

struct FolderOptions {
  std::string path;
  // "jsonl" or "csv". Empty: that of the folder, or "jsonl" for a new one.
  std::string format = {};
  // Of CSV: members of a record or of its value. Empty: those of the folder, or else csv_columns_of().
  std::vector<std::string> columns = {};
  uint64_t part_bytes = uint64_t{4} << 20;
  bool keeps_formulas = false;  // in CSV: see FormulaGuard
  std::function<void(const std::string&)> say = {};
  // Read from the first begin() on, so the source may be opened after the sink was made.
  std::shared_ptr<const RowShape> shape = std::make_shared<RowShape>();
  // Called before each change to the disk. An error takes the place of the change, as a crash would.
  std::function<Result<void>()> before_change = {};
};

std::unique_ptr<Sink> make_folder_sink(FolderOptions folder, SinkOptions options);

}  // namespace coterie::pipe
