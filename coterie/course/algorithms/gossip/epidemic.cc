// See epidemic.h.
#include "coterie/course/algorithms/gossip/epidemic.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::gossip {

using Kind = Message::Kind;

Epidemic::Epidemic(Options options, Now now)
    : options_(std::move(options)),
      random_(mix_seed(mix_seed(options_.seed, options_.self.value),
                       static_cast<uint64_t>(now.monotonic.ns))),
      started_(now.monotonic) {
  COTERIE_ASSERT(options_.self && options_.self.value <= options_.nodes);
  COTERIE_ASSERT(options_.round > Duration{});
}

void Epidemic::step(Input&& input, Now now, Effects& out) {
  // Whatever the input is: a message may come at the very instant of the round's Tick.
  const bool due = now.monotonic >= next_deadline();
  round_ = (now.monotonic - started_).ns / options_.round.ns;
  if (due) call(out);
  if (auto* rumour = std::get_if<Rumour>(&input)) learn(std::move(*rumour), out);
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    if (received->message.kind == Kind::reply) return take_reply(received->message, out);
    answer(received->from, received->message, out);
  }
}

Instant Epidemic::next_deadline() const {
  const bool idle = options_.style == Style::push && spreading_ == 0;
  const int64_t every = idle ? options_.anti_entropy_every : 1;
  if (every == 0 || options_.nodes == 1) return Instant::never();
  return started_ + options_.round * ((round_ / every + 1) * every);
}

void Epidemic::call(Effects& out) {
  Message message{options_.style == Style::push ? Kind::tell : Kind::ask};
  if (options_.anti_entropy_every > 0 && round_ % options_.anti_entropy_every == 0)
    message.kind = Kind::ask_all;
  for (auto& [id, rumour] : rumours_) {
    if (rumour.pull_needed) count_contact(rumour, *std::exchange(rumour.pull_needed, std::nullopt));
    if (message.kind != Kind::tell) message.known.push_back(id);
    if (options_.style == Style::pull || !passes_on(rumour)) continue;
    message.rumours.push_back({id, rumour.text});
    if (options_.interest.blind) count_contact(rumour, false);
  }
  out.messages.push_back({draw_partner(), std::move(message)});
}

void Epidemic::answer(NodeId caller, Message& message, Effects& out) {
  Message reply{Kind::reply};
  if (message.kind != Kind::tell) {
    for (auto& [id, rumour] : rumours_) {
      const bool news = !std::binary_search(message.known.begin(), message.known.end(), id);
      const bool offered = options_.style != Style::push && passes_on(rumour);
      if (news && (offered || message.kind == Kind::ask_all))
        reply.rumours.push_back({id, rumour.text});
      if (offered) rumour.pull_needed = news || rumour.pull_needed.value_or(false);
    }
  }
  const bool feedback = options_.interest.k > 0 && !options_.interest.blind;
  for (Rumour& rumour : message.rumours) {
    const uint64_t id = rumour.id;
    const size_t before = rumours_.size();
    learn(std::move(rumour), out);
    // Also of one that was refused: else its teller would never stop.
    if (feedback && rumours_.size() == before) reply.known.push_back(id);
    if (feedback && rumours_.size() > before && options_.interest.counter)
      reply.needed.push_back(id);
  }
  if (!reply.rumours.empty() || !reply.known.empty() || !reply.needed.empty())
    out.messages.push_back({caller, std::move(reply)});
}

void Epidemic::take_reply(Message& message, Effects& out) {
  for (const bool needed : {false, true}) {
    for (const uint64_t id : needed ? message.needed : message.known) {
      if (knows(id)) count_contact(rumours_.at(id), needed);  // not if it has crashed since
    }
  }
  for (Rumour& rumour : message.rumours) learn(std::move(rumour), out);
}

void Epidemic::learn(Rumour&& rumour, Effects& out) {
  if (knows(rumour.id)) return;
  if (rumours_.size() >= options_.rumours_most || rumour.text.size() > options_.bytes_most) {
    COTERIE_COVERAGE_MARK("no room for a rumour");
    return out.refused.push_back(rumour.id);
  }
  rumours_[rumour.id] = {rumour.text, round_};
  spreading_ += 1;
  out.delivered.push_back(std::move(rumour));
}

void Epidemic::count_contact(Known& rumour, bool needed) {
  const Interest& interest = options_.interest;
  if (interest.k == 0 || !rumour.spread) return;
  rumour.in_vain = needed && !interest.blind ? 0 : rumour.in_vain + 1;
  if (rumour.in_vain == 0) return;
  rumour.spread = interest.counter ? rumour.in_vain < interest.k : random_.below(interest.k) != 0;
  if (!rumour.spread) spreading_ -= 1;
}

NodeId Epidemic::draw_partner() {
  if (!options_.view.empty())
    return options_.view[static_cast<size_t>(random_.below(options_.view.size()))];
  return NodeId((options_.self.value + random_.below(options_.nodes - 1)) % options_.nodes + 1);
}

}  // namespace coterie::gossip
