// Appends chained lines to the audit log's file. Its calls may wait for the disk, so after open()
// they belong to the writer's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <string>

#include "coterie/base/result.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::audit {

class ChainedFile {
 public:
  // Creates it with mode 0600, or continues its chain. A line that a crash has left unfinished is
  // removed. The path may also be a pipe or a device. Fault::refused: another process writes the
  // file. Fault::io otherwise.
  static Result<ChainedFile> open(std::string path);

  // Opens the path again if another file has taken its place, or none is there. The chain goes on
  // in the new file. After an error the old file stays in use.
  Result<void> follow_path();

  // Writes and syncs `lines` (unchained_line), and removes those that are written. After an error
  // the others are to be given again.
  Result<void> append(std::deque<std::string>& lines);

 private:
  ChainedFile() = default;
  Result<void> open_path();
  Result<void> continue_chain(int64_t size);
  Result<void> write_rest();
  std::unexpected<Error> failure(std::string_view what, int error) const;

  std::string path_;
  world::Descriptor file_;
  bool regular_ = false;
  std::string hash_;        // of the last whole line
  std::string rest_;        // of the line that is being written; empty: there is none
  std::string hash_after_;  // of that line
  size_t begun_bytes_ = 0;  // of that line, in the file
};

}  // namespace coterie::audit
