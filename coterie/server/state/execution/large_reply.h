// A reply that can be large is written by a LargeReply, which can stop and go on: short ones are
// written at once, where the command is executed; for long ones long_read.h gives it a slice at a
// time, so that no turn of the node takes long. Both are the same bytes.
#pragma once

#include <cstdint>
#include <memory>

#include "coterie/base/reply.h"

namespace coterie::state {

class LongScripts;

class LargeReply {
 public:
  struct Cost {
    uint64_t elements = 0;  // to be looked at
    uint64_t bytes = 0;     // an estimate
  };

  static constexpr uint64_t slice_bytes = 1u << 20;

  virtual ~LargeReply() = default;
  virtual Cost cost() const = 0;  // of the whole, before the first write()
  // Looks at up to `elements` more, at least one. True: the reply is complete. What it reads is its
  // own: copies of a Value or a Keyspace, which share their content and stay as they are. The
  // arguments of the command live as long as it does.
  virtual bool write(uint64_t elements, ReplyBuilder& reply) = 0;
  // True: it waits for stored values, and the disk will cause the next turn.
  virtual bool is_waiting() { return false; }
  // True: each string of more than slice_bytes that it writes stays valid as long as it lives, and
  // so can be copied a slice at a time.
  virtual bool keeps_long_strings() const { return false; }
  // If it is written in slices, it is given up after so long. 0: never.
  virtual uint64_t timeout_ms() const { return 0; }
};

// What becomes of the LargeReply that a handler makes, where it is not written at once.
struct LargeReplyUse {
  bool only_cost = false;  // nothing is written or kept
  LargeReply::Cost cost;
  std::unique_ptr<LargeReply> reply;
  LongScripts* long_scripts = nullptr;  // nullptr: a script runs in one piece
};

}  // namespace coterie::state
