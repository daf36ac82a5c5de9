// See limit_changes.h.
#include "coterie/server/state/commands/admin/limit_changes.h"

#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

void change_limits(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply) {
  const auto answer = [&](const Result<void>& done) {
    done ? reply.simple("OK") : reply.error(done.error().message);
  };
  if (same_word(args[0], "setquota")) return answer(set_quota(state, args.subspan(1)));
  if (same_word(args[0], "setlimits")) return answer(set_user_limits(state, args.subspan(1)));
  if (same_word(args[0], "delquota")) return reply.integer(delete_quota(state, args[1]) ? 1 : 0);
  if (same_word(args[0], "dellimits"))
    return reply.integer(delete_user_limits(state, args[1]) ? 1 : 0);
  reply.error(errors::syntax);
}

}  // namespace coterie::state
