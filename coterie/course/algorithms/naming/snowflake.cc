// See snowflake.h.
#include "coterie/course/algorithms/naming/snowflake.h"

#include "coterie/base/assert.h"

namespace coterie::naming {

Snowflake::Parts Snowflake::parts_of(uint64_t identifier) {
  return {{epoch.ms + static_cast<int64_t>(identifier >> (worker_bits + counter_bits))},
          static_cast<uint32_t>(identifier >> counter_bits) % (1u << worker_bits),
          static_cast<uint32_t>(identifier) % (1u << counter_bits)};
}

Snowflake::Snowflake(uint32_t worker, WallTime used_until) : worker_(worker), last_(used_until) {
  COTERIE_ASSERT(worker < 1u << worker_bits);
}

Result<uint64_t> Snowflake::next(WallTime now) {
  if (now < epoch || now.ms - epoch.ms >= int64_t{1} << time_bits)
    return fail(Fault::invalid, "the clock is not between 2010 and 2080: set it");
  if (now < last_) return fail(Fault::refused, "the clock has gone back: wait until it catches up");
  if (now > last_) {
    last_ = now;
    used_ = 0;
  }
  if (used_ == 1u << counter_bits)
    return fail(Fault::refused, "this millisecond has no identifier left: wait for the next");
  const auto time = static_cast<uint64_t>(now.ms - epoch.ms);
  return (time << worker_bits | worker_) << counter_bits | used_++;
}

}  // namespace coterie::naming
