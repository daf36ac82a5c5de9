// See liar.h.
#include "coterie/course/algorithms/pbft/cluster/liar.h"

#include <algorithm>
#include <utility>

namespace coterie::pbft {

namespace {

constexpr const char* million = "1000000";  // as an operation, a result and a state
constexpr size_t heard_max = 64;

RequestOrNull request_in(const Message& message) {
  if (const auto* request = std::get_if<Signed<Request>>(&message)) return *request;
  if (const auto* pre_prepare = body_of<PrePrepare>(message)) return pre_prepare->request;
  return std::nullopt;
}

}  // namespace

Liar::Liar(LiarOptions options, const Group& group, const Replica& correct, Key key, uint64_t seed)
    : options_(std::move(options)),
      group_(group),
      key_(key),
      random_(seed),
      twins_(options_.lie == Lie::equivocation ? 2 : 1, correct) {}

void Liar::receive(NodeId from, const Envelope& envelope, Now now, Sent& out) {
  const RequestOrNull request = request_in(envelope.message);
  const NodeId last_client = group_.client(group_.clients - 1);
  if (options_.lie == Lie::censorship && request && request->sender() == last_client) return;
  if (request && (*request)->operation != million) react_to(*request, out);
  const bool from_liar = options_.liars.contains(from);
  if (options_.lie == Lie::replay && !from_liar) replay(envelope.message, out);
  step_twin(from_liar ? envelope.side : side_of(from), Received<Message>{from, envelope.message},
            now, out);
}

void Liar::tick(Now now, Sent& out) {
  for (size_t side = 0; side < twins_.size(); ++side) step_twin(side, Tick{}, now, out);
}

Instant Liar::next_deadline() const {
  return std::min(twins_.front().next_deadline(), twins_.back().next_deadline());
}

size_t Liar::side_of(NodeId node) const {
  return options_.second_side.contains(node) ? twins_.size() - 1 : 0;
}

void Liar::step_twin(size_t side, Replica::Input input, Now now, Sent& out) {
  Replica::Effects effects;
  twins_[side].step(std::move(input), now, effects);
  for (auto& [to, message] : effects.messages) {
    if (withholds(message) || (!options_.liars.contains(to) && side_of(to) != side)) continue;
    if (options_.lie == Lie::corruption) message = corrupt(message);
    if (options_.lie == Lie::false_history) message = falsify_history(message);
    out.push_back({to, {std::move(message), side}});
  }
}

bool Liar::withholds(const Message& message) const {
  if (options_.lie == Lie::wrong_result) return body_of<Reply>(message) != nullptr;
  if (options_.lie != Lie::false_history) return options_.lie == Lie::silence;
  // A gap at 2 stops the group, with prepared requests on both sides of it.
  const auto* pre_prepare = body_of<PrePrepare>(message);
  return pre_prepare != nullptr && pre_prepare->sequence == 2;
}

Message Liar::corrupt(const Message& message) const {
  if (const auto* body = body_of<PrePrepare>(message); body != nullptr && body->request) {
    const Request changed{(*body->request)->timestamp, million};
    return key_.sign(assign(body->view, body->sequence, forge(body->request->sender(), changed)));
  }
  if (const auto* body = body_of<Prepare>(message))
    return key_.sign(Prepare{{body->view, body->sequence, ~body->digest}});
  if (const auto* body = body_of<Commit>(message))
    return key_.sign(Commit{{body->view, body->sequence, ~body->digest}});
  if (const auto* body = body_of<Checkpoint>(message))
    return key_.sign(Checkpoint{body->sequence, ~body->digest});
  if (const auto* body = body_of<StateTransfer>(message))
    return key_.sign(StateTransfer{body->stable, State{million}});
  return message;
}

Message Liar::falsify_history(const Message& message) const {
  if (const auto* body = body_of<ViewChange>(message)) return key_.sign(ViewChange{body->view});
  const auto* body = body_of<NewView>(message);
  if (body == nullptr) return message;
  NewView erased = *body;
  for (Signed<PrePrepare>& pre_prepare : erased.pre_prepares)
    pre_prepare = key_.sign(assign(body->view, pre_prepare->sequence, std::nullopt));
  return key_.sign(std::move(erased));
}

void Liar::react_to(const Signed<Request>& request, Sent& out) {
  const NodeId client = request.sender();
  if (options_.lie == Lie::wrong_result)
    out.push_back({client, {key_.sign(Reply{0, client, request->timestamp, million})}});
  if (options_.lie == Lie::accusation) broadcast(key_.sign(ViewChange{++demanded_view_}), out);
  if (options_.lie == Lie::impersonation) impersonate(request, out);
}

void Liar::impersonate(const Signed<Request>& request, Sent& out) const {
  const Status status = twins_.front().status();
  const NodeId client = request.sender();
  const PrePrepare invented =
      assign(status.view, status.executed + 1, forge(client, Request{request->timestamp, million}));
  const Assignment& assignment = invented;
  CommittedCertificate certificate{forge(group_.primary(status.view), invented), {}};
  for (NodeId other(1); group_.is_replica(other); other = other.next()) {
    certificate.commits.push_back(forge(other, Commit{assignment}));
    out.push_back(
        {client, {forge(other, Reply{status.view, client, request->timestamp, million})}});
  }
  broadcast(key_.sign(std::move(certificate)), out);
}

void Liar::replay(const Message& message, Sent& out) {
  if (heard_.size() < heard_max) heard_.push_back(message);
  Message& old = heard_[static_cast<size_t>(random_.below(heard_.size()))];
  const NodeId to(1 + random_.below(group_.replicas + group_.clients));
  if (to != key_.owner()) out.push_back({to, {old}});
  if (heard_.size() == heard_max) old = message;
}

void Liar::broadcast(const Message& message, Sent& out) const {
  for (NodeId to(1); group_.is_replica(to); to = to.next())
    if (to != key_.owner()) out.push_back({to, {message}});
}

}  // namespace coterie::pbft
