// See late_reply.h.
#include "coterie/course/labs/12-locks/late_reply.h"

#include <string>

#include "coterie/course/lab_runner/store.h"

namespace coterie::labs {

int64_t charge_with_late_reply(bool numbered) {
  lab::Store store;
  // Both requests wait in the same server, and are done when it goes on.
  for (int request = 0; request < 2; ++request) {
    if (numbered) {
      store.run(10'000, {"ONCE", "shop", "1", "INCRBY", "charged", "100"});
    } else {
      store.run(10'000, {"INCRBY", "charged", "100"});
    }
  }
  return std::stoll(store.run(10'000, {"GET", "charged"}));
}

int64_t wait_after_lost_reply_ms(int64_t lease_ms, bool knows_itself) {
  constexpr int64_t began_ms = 1'000, retry_ms = 100;
  lab::Store store;
  const std::string lease = std::to_string(lease_ms);
  store.run(began_ms, {"SET", "lock", "owner-7", "NX", "PX", lease});  // done; nobody hears of it
  for (int64_t now = began_ms + retry_ms;; now += retry_ms) {
    if (store.run(now, {"SET", "lock", "owner-7", "NX", "PX", lease}) == "OK")
      return now - began_ms;
    if (knows_itself && store.run(now, {"GET", "lock"}) == "owner-7") return now - began_ms;
  }
}

bool acquire_after_death(int64_t lease_ms) {
  constexpr int64_t began_ms = 1'000, retry_ms = 100;
  lab::Store store;
  const std::string lease = std::to_string(lease_ms);
  store.run(began_ms, {"SET", "lock", "dead", "NX", "PX", lease});
  for (int64_t after = 0; after <= last_try_ms; after += retry_ms) {
    if (store.run(began_ms + after, {"SET", "lock", "next", "NX", "PX", lease}) == "OK")
      return true;
  }
  return false;
}

}  // namespace coterie::labs
