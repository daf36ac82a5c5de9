// See own_replies.h.
#include "coterie/server/shard/groups/own_replies.h"

namespace coterie::shard {

void OwnReplyCollector::follow(SessionId session, const state::State& state) {
  if (std::exchange(session_, session) == session) return;
  const auto view = state.session(session);
  last_applied_ = view ? view->last_applied : 0;
}

std::optional<OwnReplies> OwnReplyCollector::applied(const state::State& state,
                                                     const state::ApplyEffects& effects) {
  const bool follows_snapshot = std::exchange(index_, state.applied()).next() != state.applied();
  if (!effects.published.empty()) published_ = index_;
  OwnReplies own{index_, published_, session_, last_applied_, 0, std::exchange(traces_, {})};
  const auto view = session_ ? state.session(session_) : std::nullopt;
  if (!view) return std::nullopt;
  own.last_applied = last_applied_ = view->last_applied;
  for (const state::SessionReply& reply : effects.replies) {
    if (reply.session == session_) own.replies.push_back(reply);
  }
  if (follows_snapshot || (own.replies.empty() && own.applied_before == own.last_applied))
    return std::nullopt;
  return own;
}

}  // namespace coterie::shard
