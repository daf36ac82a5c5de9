// The pages of FT.AGGREGATE that clients of this node have not read yet. A cursor is a result of one moment,
// and any connection of the same user can go on with it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/base/reply.h"
#include "coterie/base/time.h"

namespace coterie::server {

class SearchCursors {
 public:
  static constexpr size_t count_max = 1'024;

  // `pages`: the state's answer to a request with search::pages_option. Returns the first, with its cursor.
  // The id is derived from `chance`, so that one of another node or process is not taken for it.
  Reply open(Reply pages, uint32_t user, uint64_t chance, uint64_t bytes_max, Instant now);
  // None: there is no such cursor.
  std::optional<Reply> read(uint64_t id, uint32_t user, Instant now);
  bool close(uint64_t id, uint32_t user);
  void close_idle(Instant now);

 private:
  struct Cursor {
    Reply rest;
    uint64_t bytes = 0;
    uint32_t user = 0;
    Duration idle_max;
    Instant used_at;
  };

  std::map<uint64_t, Cursor> cursors_;
};

}  // namespace coterie::server
