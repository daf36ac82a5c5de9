// The messages between replicas, the requests of clients, and the answers to them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/machine.h"
#include "coterie/course/algorithms/replicate/merkle_tree.h"
#include "coterie/course/algorithms/replicate/options.h"
#include "coterie/course/algorithms/replicate/versions.h"

namespace coterie::replicate {

// Between replicas. `number` is the sender's for a request; the answer repeats it.
struct Read {
  uint64_t number = 0;
  std::string key;
};
struct ReadReply {
  uint64_t number = 0;
  Versions versions;
};
struct Write {
  uint64_t number = 0;  // 0: no answer is wanted
  std::string key;
  Versions versions;
  NodeId owner;  // for whom the receiver is to hold it; 0: itself
};
struct WriteReply {
  uint64_t number = 0;
  std::string key;
  uint64_t digest = 0;  // of the versions that were received
  bool kept = false;    // false: a limit was met
};
struct Ping {};
struct Pong {};
// Anti-entropy, in this order: RangeDigests for each level of the Merkle tree; for the leaves that
// differ the digest of each key; what the other lacks; what it had more.
struct KeyDigests {
  std::vector<size_t> ranges;
  std::map<std::string, uint64_t> digests;
};
struct Exchange {
  std::vector<std::pair<std::string, Versions>> records;  // empty versions: "I have none"
  bool answer = false;
};
using Message = std::variant<Read, ReadReply, Write, WriteReply, Ping, Pong, RangeDigests,
                             KeyDigests, Exchange>;

// From a client, to any node. `request` is the client's own number and comes back in the Answer.
struct Get {
  uint64_t request = 0;
  std::string key;
  Level level = Level::standard;
};
struct Put {
  uint64_t request = 0;
  std::string key;
  std::string value;
  Context context{};  // of the answer this value is based on; {}: nothing was read
  Level level = Level::standard;
};

// Takes away the values that `context` tells of. What was written without its sender's knowledge
// stays, except with last_writer_wins.
struct Remove {
  uint64_t request = 0;
  std::string key;
  Context context{};
  Level level = Level::standard;
};

enum class Outcome : uint8_t {
  done,
  failed,   // not executed, and it will not be
  unknown,  // a write that too few replicas have confirmed: it may be seen later, or never
};
const char* outcome_name(Outcome outcome);

struct Answer {
  uint64_t request = 0;
  Outcome outcome = Outcome::done;
  std::string reason;  // of one that is not done
  // Of a read: what was found, more than one after a conflict. Of a write: what its coordinator now
  // holds; when that is more than the new value, others have written too. Of a failed one: nothing.
  std::vector<std::string> values;
  Context context;  // for a write that replaces them all
  NodeId ask;       // a write failed because this node must coordinate it
};

}  // namespace coterie::replicate
