// Lock requests whose reply is late or lost: the client gives up and asks again, and the server has
// done it both times (course row R89), or takes the lock for somebody else's (R104). And a holder
// that will never answer again.
#pragma once

#include <cstdint>

namespace coterie::labs {

// 100 is charged once. The server stands still for 10 s; the client gives up after 5 and asks
// again. Returns what was charged.
int64_t charge_with_late_reply(bool numbered);

// The reply to "take the lock" is lost, and the client asks every 100 ms until it has it. Returns
// how long that took.
int64_t wait_after_lost_reply_ms(int64_t lease_ms, bool knows_itself);

// A holder has crashed. The course's acquire() asks every 100 ms, for 10 s at most. Does it get
// the lock?
bool acquire_after_death(int64_t lease_ms);
inline constexpr int64_t last_try_ms = 9'900;

}  // namespace coterie::labs
