// See site.h.
#include "coterie/course/labs/09-clocks/site.h"

#include "coterie/base/assert.h"

namespace coterie::labs::order {

using clock::Event;

void Account::merge(const Account& other) {
  by_wall.merge(other.by_wall);
  by_lamport.merge(other.by_lamport);
  by_hybrid.merge(other.by_hybrid);
  versions.merge(other.versions);
}

void Site::tick(WallTime wall) {
  stamps_ = {wall, lamport_.tick(), hybrid_.tick(wall), vector_.tick()};
  if (options_.wall_only) stamps_.hybrid = clock::HybridClock().tick(wall);
}

void Site::receive(const Stamps& sent, WallTime wall) {
  const Result<clock::HybridStamp> hybrid = hybrid_.receive(sent.hybrid, wall);
  COTERIE_ASSERT(hybrid);
  stamps_ = {wall, lamport_.receive(sent.lamport), *hybrid, vector_.receive(sent.vector)};
  if (options_.wall_only) stamps_.hybrid = clock::HybridClock().tick(wall);
}

void Site::step(Input&& input, Now now, Effects& out) {
  if (const auto* received = std::get_if<Received<Message>>(&input)) {
    receive(received->message.stamps, now.wall);
    account_.merge(received->message.account);
    tell(Event::Kind::receive, received->message.number, out);
    return;
  }
  if (std::holds_alternative<Tick>(input)) return;
  tick(now.wall);
  if (std::holds_alternative<Think>(input)) return tell(Event::Kind::local, 0, out);

  const uint64_t number = (options_.self.value << 32) + ++sent_;
  tell(Event::Kind::send, number, out);
  if (const auto* say = std::get_if<Say>(&input)) {
    out.messages.push_back({say->to, {number, stamps_, account_}});
    return;
  }
  const std::string& value = std::get<Write>(input).value;
  account_.by_wall.set(options_.self, now.wall, value);
  account_.by_lamport.merge({stamps_.lamport, options_.self, value});
  account_.by_hybrid.merge({stamps_.hybrid, options_.self, value});
  account_.versions.set(options_.self, value);
  for (uint64_t site = 1; site <= options_.sites; ++site) {
    if (NodeId(site) != options_.self)
      out.messages.push_back({NodeId(site), {number, stamps_, account_}});
  }
}

}  // namespace coterie::labs::order
