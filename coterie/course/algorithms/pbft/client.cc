// See client.h.
#include "coterie/course/algorithms/pbft/client.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/course/algorithms/pbft/verify.h"

namespace coterie::pbft {

Client::Client(const ClientOptions& options, Key key)
    : options_(options), key_(key), timestamp_(options.timestamp) {
  COTERIE_ASSERT(options.group.is_client(key.owner()) && options.timeout.ns > 0);
}

void Client::step(Input&& input, Now now, Effects& out) {
  const Group& group = options_.group;
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    const auto* reply = std::get_if<Signed<Reply>>(&received->message);
    if (reply != nullptr && verify(group, received->message)) count(*reply, out);
  } else if (auto* invoke = std::get_if<Invoke>(&input)) {
    if (request_) return out.refused.push_back(std::move(invoke->operation));
    request_ = key_.sign(Request{++timestamp_, std::move(invoke->operation)});
    repeat_at_ = now.monotonic + options_.timeout;
    out.messages.push_back({group.primary(view_), *request_});
  } else if (next_deadline() <= now.monotonic) {
    repeat_at_ = now.monotonic + options_.timeout;
    for (NodeId to(1); group.is_replica(to); to = to.next())
      out.messages.push_back({to, *request_});
  }
}

void Client::count(const Signed<Reply>& reply, Effects& out) {
  if (!request_ || reply->client != key_.owner() || reply->timestamp != timestamp_) return;
  replies_[reply.sender()] = *reply;
  size_t equal = 0;
  uint64_t view = reply->view;  // the lowest: a correct replica has reached it
  for (const auto& [sender, other] : replies_)
    if (other.result == reply->result) {
      equal += 1;
      view = std::min(view, other.view);
    }
  if (equal <= options_.group.faulty) return;
  view_ = std::max(view_, view);
  out.accepted.push_back({view_, key_.owner(), timestamp_, reply->result});
  request_.reset();
  replies_.clear();
}

}  // namespace coterie::pbft
