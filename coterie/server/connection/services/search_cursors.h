// The pages of FT.AGGREGATE that clients of this node have not read yet. Any connection of the same user can go on
// with a cursor. It holds a result of one moment, or one portion of a result that exceeds the working memory.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/reply.h"
#include "coterie/base/time.h"

namespace coterie::server {

class SearchCursors {
 public:
  static constexpr size_t count_max = 1'024;

  // `pages`: the state's answer to `request`, which has search::pages_option. Returns the first, with its cursor.
  // The id is derived from `chance`, so that one of another node or process is not taken for it.
  Reply open(const std::vector<std::string>& request, Reply pages, uint32_t user, uint64_t chance,
             uint64_t bytes_max, Instant now);
  // The arguments that ask for the next portion, if that is due. The last is the key after which it begins.
  std::optional<std::vector<std::string>> next_request(uint64_t id, uint32_t user, Instant now);
  // Takes the answer to that, and returns the next page.
  Reply refill(uint64_t id, uint32_t user, std::string_view after, Reply pages, uint64_t bytes_max,
               Instant now);
  Reply read(uint64_t id, uint32_t user, Instant now);  // REQUIRES: no portion is due
  bool close(uint64_t id, uint32_t user);
  void close_idle(Instant now);

 private:
  struct Cursor {
    uint32_t user = 0;
    std::vector<std::string> request = {};  // only if there are portions
    std::optional<std::string> cut_at = {};
    Reply rest = {};
    uint64_t bytes = 0;
    Duration idle_max = {};
    Instant used_at = {};
  };

  Cursor* find(uint64_t id, uint32_t user, Instant now);
  bool fill(Cursor& cursor, Reply pages, uint64_t bytes_max) const;

  std::map<uint64_t, Cursor> cursors_;
};

}  // namespace coterie::server
