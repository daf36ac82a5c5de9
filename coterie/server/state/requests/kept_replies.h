// The replies that a session keeps until they are acknowledged (sessions.h): a queue, run-length
// encoded, since most writes are answered as the one before them was. A copy costs a reference for
// each run; the session's window bounds them.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "coterie/base/reply.h"

namespace coterie::state {

class KeptReplies {
 public:
  uint64_t size() const { return end_ - begin_; }
  // Returns an equal reply, valid until it is dropped.
  const Reply& push_back(Reply&& reply);
  // Returns the sum of their sizes. REQUIRES: count <= size()
  uint64_t drop_front(uint64_t count);
  // REQUIRES: rank < size()
  const Reply& at(uint64_t rank) const;
  // Calls visit(const Reply&) -> bool in order from a rank on, until it returns false.
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {
    while (first < size() && visit(at(first))) ++first;
  }
  // That of the sequence (tree_digest.h), whatever its runs. The bytes of a run are read once.
  uint64_t digest() const;

 private:
  struct Run {
    Reply reply;
    uint64_t end = 0;  // the position behind its last
    mutable std::optional<uint64_t> hash = {};
  };

  std::deque<Run> runs_;
  uint64_t begin_ = 0, end_ = 0;  // positions count all replies that were ever appended
};

}  // namespace coterie::state
