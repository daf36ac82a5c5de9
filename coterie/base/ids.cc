// See ids.h.
#include "coterie/base/ids.h"

namespace coterie {

fmt::format_context::iterator format_id(const fmt::formatter<uint64_t>& formatter, uint64_t value,
                                        fmt::format_context& context) {
  return formatter.format(value, context);
}

}  // namespace coterie
