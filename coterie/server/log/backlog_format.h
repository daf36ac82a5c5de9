// The files in which a node keeps the writes of EVENTUAL until they are applied
// (docs/formats/backlog.md): a header, then batches. Each batch is one synced write, and the next is
// begun only when it has completed. So only the last batch can be torn, and a bad one with a good one
// behind it is damage.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/server/log/keyring.h"

namespace coterie::store {

// What a file is renamed to when all its writes are applied. Unlike a removal, that is durable.
inline constexpr std::string_view finished_backlog_file = "eventual.done";
inline constexpr size_t backlog_header_bytes_max = 32 + wrapped_key_bytes + 4;

struct BacklogName {
  uint64_t sequence = 0;  // orders the files of a directory
  uint64_t stream = 0;    // random, for each run of the process

  std::string text() const;
  static std::optional<BacklogName> parse(std::string_view name);  // none: another kind of file
};

struct BacklogHeader {
  NodeId node;
  uint64_t stream = 0;
  DataKey key = {};
  bool wide = false;  // the header and each batch are padded to whole physical sectors
};

// With a new data key under the current one of `keys`, if there is one.
BacklogHeader make_backlog_header(NodeId node, uint64_t stream, const Keyring* keys);
Payload encode_backlog_header(const BacklogHeader& header);
// The key stays wrapped. Fault::corrupt, or Fault::invalid if it is of another format version.
Result<BacklogHeader> decode_backlog_header(std::string_view file);
// The batch that holds `body` at this offset of the file. REQUIRES: `body` is not empty
Payload encode_backlog_batch(const BacklogHeader& header, uint64_t offset, std::string_view body);

struct BacklogScan {
  BacklogHeader header;          // empty in a file whose creation was not finished
  std::vector<Payload> batches;  // their bodies, decrypted
  uint64_t damaged_bytes = 0;    // between good batches
  uint64_t torn_bytes = 0;       // behind the last good batch
};

// Takes any bytes. `stream` is that of the file's name. Fault::corrupt: the header is damaged, and
// there are batches behind it. Fault::invalid: another format, or its master key is not in `keys`.
Result<BacklogScan> scan_backlog(const Payload& file, uint64_t stream, const Keyring* keys);

}  // namespace coterie::store
