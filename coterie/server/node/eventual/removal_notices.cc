// See removal_notices.h.
#include "coterie/server/node/eventual/removal_notices.h"

#include "coterie/server/node/eventual/eventual_writes.h"

namespace coterie::node {

namespace {
// In multiples of the patience. The pause outlasts the answer, so that the removal has time to commit.
constexpr int64_t notice_answer_lifetime = 4;
constexpr int64_t notice_pause_length = 10;
}  // namespace

void RemovalNotices::on_message(NodeId from, const RemovalNotice& message) {
  using enum RemovalNotice::Kind;
  if (message.kind == notice) {
    eventual_.pause_until(world_.now().monotonic + patience_ * notice_pause_length);
    const RemovalNotice answer{eventual_.backlog().empty() ? ready : delivering, message.given_ns};
    world_.network().send(from, encode_frame(NodeMessage{answer}));
    return;
  }
  const auto given = given_.find(from);
  if (given != given_.end() && given->second.at.ns == message.given_ns)
    given->second.ready = message.kind == ready;
}

bool RemovalNotices::is_ready_to_leave(NodeId node) {
  if (!world_.network().connected(node)) return true;
  const Instant now = world_.now().monotonic;
  Given& given = given_.try_emplace(node, Given{now}).first->second;
  if (now - given.at >= patience_ * notice_answer_lifetime) given = {now};
  if (given.ready.value_or(now - given.at >= patience_)) {
    given_.erase(node);
    return true;
  }
  const RemovalNotice notice{RemovalNotice::Kind::notice, given.at.ns};
  world_.network().send(node, encode_frame(NodeMessage{notice}));
  return false;
}

}  // namespace coterie::node
