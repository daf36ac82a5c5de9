// Explains the reply of a read across groups, which leaves no trace in any log. While the read is under
// way, the keys of all groups are kept as they are after each entry. A single server with the keys of one
// such moment must give the same reply.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::trial {

struct Moment {
  uint64_t position = 0;  // as in oracle.h. It lasts until that of the next one
  std::vector<std::shared_ptr<const state::StateData>> groups;  // the control group is the first
};
using Moments = std::vector<std::shared_ptr<const Moment>>;

// The first position, from `least` on, at which the request (batch.h) gets this reply and changes nothing.
// nullptr stands for any reply. DBSIZE and KEYS may see each group at another moment.
std::optional<uint64_t> explain_read(const Moments& moments, const Payload& request,
                                     const resp::Value* reply, resp::Protocol protocol,
                                     uint64_t least);

}  // namespace coterie::trial
