// What a replica has applied always includes the causes of all of it. So a session needs to name
// only the writes that its client has seen, not their causes. See replica.h.
#include "coterie/course/algorithms/causal/replica.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::causal {

namespace {

bool covers(const clock::VersionVector& whole, const clock::VersionVector& part) {
  const clock::Order order = part.compare(whole);
  return order == clock::Order::before || order == clock::Order::equal;
}

void answer(Request&& request, Outcome outcome, Replica::Effects& out,
            std::optional<std::string> value = {}) {
  out.answers.push_back({request.number, outcome, std::move(value), std::move(request.session)});
}

}  // namespace

Replica::Replica(Options options, Now now, Stored stored)
    : options_(std::move(options)), stored_(std::move(stored)), ask_at_(now.monotonic) {
  for (const NodeId node : options_.nodes) {
    if (node != options_.self) peers_[node] = stored_.stable;
  }
  COTERIE_ASSERT(peers_.size() + 1 == options_.nodes.size());
  COTERIE_ASSERT(options_.ask_every > Duration{} && options_.batch_most > 0);
}

void Replica::step(Input&& input, Now now, Effects& out) {
  if (stored_.log.empty()) ask_at_ = now.monotonic + options_.ask_every;
  std::visit([&](auto& one) { on(std::move(one), now.monotonic, out); }, input);
}

Instant Replica::next_deadline() const {
  return std::min(stored_.log.empty() ? Instant::never() : ask_at_,
                  waiting_.empty() ? Instant::never() : waiting_.front().deadline);
}

void Replica::on(Tick, Instant now, Effects& out) {
  for (; !waiting_.empty() && waiting_.front().deadline <= now; waiting_.pop_front())
    answer(std::move(waiting_.front().request), Outcome::behind, out);
  if (now < ask_at_) return;
  ask_at_ = now + options_.ask_every;
  for (const auto& [peer, applied] : peers_) {
    if (!covers(applied, stored_.applied)) send(peer, Message::Kind::question, {}, out);
  }
  truncate_log({});
}

void Replica::on(Request&& request, Instant now, Effects& out) {
  if (covers(stored_.applied, request.session)) return serve(std::move(request), out);
  if (waiting_.size() >= options_.waiting_most)
    return answer(std::move(request), Outcome::refused, out);
  waiting_.push_back({std::move(request), now + options_.timeout});
}

void Replica::serve(Request&& request, Effects& out) {
  if (!request.value) {
    const auto found = stored_.newest.find(request.key);
    if (found == stored_.newest.end()) return answer(std::move(request), Outcome::done, out);
    request.session.include(found->second.id);
    return answer(std::move(request), Outcome::done, out, found->second.value);
  }
  if (!has_room(request)) return answer(std::move(request), Outcome::refused, out);
  const clock::Dot id{options_.self, stored_.applied.counter(options_.self) + 1};
  apply({id, request.session, stored_.time + 1, request.key, *request.value}, out);
  for (const auto& [peer, applied] : peers_)
    send(peer, Message::Kind::updates, {stored_.log.back()}, out);
  request.session = {id};  // it depends on all else that the session has seen
  answer(std::move(request), Outcome::done, out);
}

bool Replica::has_room(const Request& write) const {
  const uint64_t unstable =
      stored_.applied.counter(options_.self) - stored_.stable.counter(options_.self);
  return unstable < options_.unstable_most &&
         write.key.size() + write.value->size() <= options_.bytes_most &&
         (stored_.newest.size() < options_.keys_most || stored_.newest.contains(write.key));
}

void Replica::serve_waiting(Effects& out) {
  if (waiting_.empty()) return;
  for (Waiting& one : std::exchange(waiting_, {})) {
    if (covers(stored_.applied, one.request.session)) {
      serve(std::move(one.request), out);
    } else {
      waiting_.push_back(std::move(one));
    }
  }
}

void Replica::on(Received<Message>&& input, Instant, Effects& out) {
  const auto peer = peers_.find(input.from);
  if (peer == peers_.end()) return;
  Message& message = input.message;
  peer->second.merge(message.applied);
  for (Update& update : message.updates) receive(std::move(update), out);
  apply_held(out);
  truncate_log(std::move(message.stable));
  serve_waiting(out);
  if (message.kind == Message::Kind::question) send(input.from, Message::Kind::status, {}, out);
  if (message.kind == Message::Kind::status) send_missing(input.from, out);
}

void Replica::receive(Update&& update, Effects& out) {
  const clock::Dot id = update.id;
  if (stored_.applied.includes(id)) return;
  if (ready(update)) return apply(std::move(update), out);
  if (held_.size() >= options_.held_most) {
    COTERIE_COVERAGE_MARK("no room for a write that came before its causes");
    return;
  }
  held_.emplace(id, std::move(update));
}

bool Replica::ready(const Update& update) const {
  return update.id.counter == stored_.applied.counter(update.id.node) + 1 &&
         covers(stored_.applied, update.dependencies);
}

void Replica::apply(Update update, Effects& out) {
  held_.erase(update.id);
  stored_.applied.include(update.id);
  stored_.time = std::max(stored_.time, update.time);
  Update& newest = stored_.newest[update.key];
  if (newest.stamp() < update.stamp()) newest = update;
  stored_.log.push_back(std::move(update));
  out.changed = true;
}

void Replica::apply_held(Effects& out) {
  for (size_t before = 0; before != held_.size();) {
    before = held_.size();
    for (const NodeId origin : options_.nodes) {
      const auto next = held_.find({origin, stored_.applied.counter(origin) + 1});
      if (next != held_.end() && ready(next->second)) apply(std::move(next->second), out);
    }
  }
}

// `stable` is what another replica knows: it may hear from one that this one does not.
void Replica::truncate_log(clock::VersionVector stable) {
  for (clock::Dot everywhere : stored_.applied.entries()) {
    for (const auto& [peer, applied] : peers_)
      everywhere.counter = std::min(everywhere.counter, applied.counter(everywhere.node));
    if (everywhere.counter > 0) stable.include(everywhere);
  }
  if (covers(stored_.stable, stable)) return;
  stored_.stable.merge(stable);
  std::erase_if(stored_.log, [&](const Update& one) { return stable.includes(one.id); });
}

// In the order of the log, so that the receiver can apply each at once.
void Replica::send_missing(NodeId to, Effects& out) const {
  const clock::VersionVector& applied = peers_.at(to);
  std::vector<Update> missing;
  for (const Update& update : stored_.log) {
    if (applied.includes(update.id)) continue;
    if (missing.size() == options_.batch_most) {
      COTERIE_COVERAGE_MARK("a replica lacks more writes than a message takes");
      break;
    }
    missing.push_back(update);
  }
  if (!missing.empty()) send(to, Message::Kind::updates, std::move(missing), out);
}

void Replica::send(NodeId to, Message::Kind kind, std::vector<Update> updates, Effects& out) const {
  out.messages.push_back({to, {kind, stored_.applied, stored_.stable, std::move(updates)}});
}

}  // namespace coterie::causal
