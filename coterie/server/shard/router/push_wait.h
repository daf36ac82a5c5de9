// A blocking command that has found nothing waits without locks, and is tried again when a key is pushed to.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "coterie/server/shard/router/locked_work.h"

namespace coterie::shard {

struct PushWait {
  std::optional<Duration> timeout = {};  // from its first try. None: it waits for ever
  Payload request = {};                  // for the next try
  std::map<GroupId, state::Await> awaits = {};
};

// `work` has been committed at the log time `time_ms`. REQUIRES: plan.blocking
PushWait plan_push_wait(const Run::Plan& plan, LockedWork& work, int64_t time_ms);

}  // namespace coterie::shard
