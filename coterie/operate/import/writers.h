// What a server can tell of its writers when an import is about to end. Its replication stream is not enough:
// there a deletion looks like an expiry, and a writer that pauses looks like one that has stopped.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/operate/import/source.h"

namespace coterie::importer {

inline constexpr std::string_view still_written =
    "the source is still being written, and its later writes are not copied";

class WriterWatch {
 public:
  Result<void> begin(Source& source);
  // Why the source may get further writes, with what to do. Empty: no client has written since
  // begin(), and none that is connected looks like a writer or could write.
  Result<std::string> finding(Source& source) const;

 private:
  uint64_t calls_ = 0;  // of commands that write
};

}  // namespace coterie::importer
