// See virtual_time.h.
#include "coterie/course/exercise_runner/host/virtual_time.h"

#if defined(__x86_64__)
#include "coterie/course/exercise_runner/host/scheduler.h"
#endif

namespace coterie::exercise {

#if defined(__x86_64__)
Result<std::unique_ptr<VirtualTime>> VirtualTime::start(const Command& command, Now now,
                                                        uint64_t seed) {
  auto scheduler = std::make_unique<Scheduler>(now, seed);
  COTERIE_CHECK(scheduler->launch(command));
  return std::unique_ptr<VirtualTime>(std::move(scheduler));
}
#else
Result<std::unique_ptr<VirtualTime>> VirtualTime::start(const Command&, Now, uint64_t) {
  return fail(Fault::io, "cannot be traced: --protocol maelstrom needs an x86-64 processor");
}
#endif

}  // namespace coterie::exercise
