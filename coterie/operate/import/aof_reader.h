// Reads the commands of one append-only file (docs/formats/aof.md) without copying them. The bytes may
// be anything. Errors are Fault::corrupt, and continue the sentence "The file ...".
#pragma once

#include <cstdint>
#include <string_view>

#include "coterie/operate/import/values.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::importer {

class AofReader {
 public:
  // `file` outlives the reader. REQUIRES: begin <= file.size()
  AofReader(std::string_view file, uint64_t begin) : file_(file) { go_to(begin); }

  // The next command, valid until the next call. Empty: no whole command is left.
  Result<Words> next();
  // Behind the last whole command or annotation.
  uint64_t offset() const { return file_.size() - parser_.waiting_bytes(); }

 private:
  void go_to(uint64_t offset);

  std::string_view file_;
  resp::RequestParser parser_;
};

struct AofEnd {
  uint64_t offset = 0;    // behind the last command that counts
  std::string_view torn;  // what follows there, such as "half a command". Empty: nothing
};
// Checks all commands from `begin` on. REQUIRES: begin <= file.size()
Result<AofEnd> find_aof_end(std::string_view file, uint64_t begin);

}  // namespace coterie::importer
