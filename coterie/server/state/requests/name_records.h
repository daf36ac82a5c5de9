// Parts of the tables of ONCE and FENCE, on their way from one group of a sharded cluster into the tables
// of another (docs/decisions/0087-names-and-channels-in-groups.md). They stand in the log, so their wire
// form is format.
//
// Merging a record only adds knowledge: it never makes a used number fresh, or a stale token valid. So
// records may be merged at any time and any number of times.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/requests/fence.h"
#include "coterie/server/state/requests/once.h"

namespace coterie::state {

// A *seal* uses a number up with one of two commands that can only fail. These are their replies.
inline constexpr std::string_view reply_of_onerror_seal =
    "-ERR ONERROR ROLLBACK must be the first command after MULTI\r\n";
inline constexpr std::string_view reply_of_fcall_seal = "-ERR Function not found\r\n";

inline bool is_reply_of_seal(const Reply& reply) {
  return reply.view() == reply_of_onerror_seal || reply.view() == reply_of_fcall_seal;
}

// A client of ONCE, with some of its replies.
struct ClientRecord {
  std::string name = {};
  uint64_t expired_below = 0;
  int64_t used_ms = 0;
  std::vector<OnceReply> replies = {};
};

struct FamilyRecord {
  uint32_t id = 0;
  uint64_t floor = 0;
  std::vector<FenceFamily::Dropped> highest = {};
  // Of the floor that families share when there are too many: those that have their own, ascending.
  std::vector<uint32_t> except = {};
};

struct NameRecords {
  int64_t steady_ms = 0;  // of the sender, so that the records keep their age
  std::vector<ClientRecord> clients = {};
  std::vector<FingerprintRecord> retired = {};
  std::vector<FingerprintRecord> fences = {};
  std::vector<FamilyRecord> families = {};
};

}  // namespace coterie::state
