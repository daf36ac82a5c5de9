// See swim.h. First periods, probes and suspicions, then what is received and learnt.
#include "coterie/course/algorithms/detect/swim.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::detect {

Swim::Swim(NodeId self, const std::vector<NodeId>& known, const SwimOptions& options, Now now)
    : options_(options),
      self_(self),
      random_(mix_seed(options.seed, self.value)),
      incarnation_(options.incarnation),
      members_(self, options.incarnation, known, options.members_max),
      joining_(options.join) {
  COTERIE_ASSERT(options.period.ns > 0 && options.ping_timeout.ns > 0);
  count_members();
  // Members do not begin their periods together.
  period_ends_at_ = now.monotonic + Duration{random_.between(0, options.period.ns - 1)};
}

void Swim::step(Input&& input, Now now, Effects& out) {
  if (left_) return;
  Turn turn{now.monotonic, out};
  if (auto* received = std::get_if<Received<SwimMessage>>(&input)) {
    receive(received->from, received->message, turn);
  } else if (std::holds_alternative<Leave>(input)) {
    leave(turn);
  } else {
    tick(turn);
  }
}

void Swim::tick(Turn& turn) {
  if (turn.now >= period_ends_at_) {
    const Duration late = turn.now - period_ends_at_;
    if (late > options_.ping_timeout) {
      // It was held up, and the answer may be among what has come meanwhile and was not read yet.
      COTERIE_COVERAGE_MARK("a swim member was held up");
      excuse(late);
    } else {
      end_probe(turn);
      end_suspicions(turn);
    }
    begin_period(turn);
  } else if (helpers_due() && turn.now >= ask_helpers_at_) {
    ask_helpers(turn);
  }
}

// As many hear of it as would from any piece of news. Should all of that be lost, they find out.
void Swim::leave(Turn& turn) {
  members_.learn({self_, incarnation_, Standing::dead}, random_);
  gossip_.add(self_);
  for (const NodeId member : members_.pick(times_, {}, random_))
    send(member, Kind::ping, 0, {}, turn);
  left_ = true;
  answered_ = true;
  period_ends_at_ = Instant::never();
}

void Swim::excuse(Duration own_pause) {
  period_ends_at_ = period_ends_at_ + own_pause;
  for (Suspicion& suspicion : suspicions_) suspicion.until = suspicion.until + own_pause;
}

void Swim::begin_period(Turn& turn) {
  period_ends_at_ = period_ends_at_ + options_.period;
  answered_ = true;
  target_ = {};
  if (options_.revisit > 0 && members_.dead() > 0 && random_.below(options_.revisit) == 0) {
    send(members_.any_dead(random_), Kind::ping, 0, {}, turn);
  }
  if (members_.others().empty()) return;
  if (joining_) send(members_.any(random_), Kind::join, 0, {}, turn);
  target_ = options_.in_turn ? members_.next(random_) : members_.any(random_);
  probe_ += 1;
  answered_ = false;
  helpers_asked_ = false;
  ask_helpers_at_ = turn.now + options_.ping_timeout;
  send(target_, Kind::ping, probe_, {}, turn);
}

void Swim::ask_helpers(Turn& turn) {
  helpers_asked_ = true;
  for (const NodeId helper : members_.pick(options_.helpers, target_, random_))
    send(helper, Kind::ping_request, probe_, target_, turn);
}

void Swim::end_probe(Turn& turn) {
  if (!target_) return;
  counters_.probes += 1;
  if (answered_) return;
  counters_.unanswered += 1;
  const Standing accused = options_.objection > 0 ? Standing::suspect : Standing::dead;
  const Claim* target = members_.find(target_);  // null: others found it dead, and it is forgotten
  if (target != nullptr) learn({target_, target->incarnation, accused}, Source::own, turn);
}

void Swim::end_suspicions(Turn& turn) {
  for (size_t i = 0; i < suspicions_.size();) {
    const Suspicion suspicion = suspicions_[i];
    if (suspicion.until > turn.now) {
      ++i;
    } else {  // learn() takes it out
      learn({suspicion.member, members_.find(suspicion.member)->incarnation, Standing::dead},
            Source::own, turn);
    }
  }
}

// What depends on ln(n), for as long as n stays the same.
void Swim::count_members() {
  const double log_members = portable_log(static_cast<double>(live() + 1));
  const double times = std::ceil(options_.lambda * log_members);
  times_ = static_cast<uint32_t>(std::clamp(times, 1.0, 1000.0));
  const double periods = std::ceil(options_.objection * log_members);
  objection_ = options_.period * static_cast<int64_t>(periods);
}

void Swim::receive(NodeId from, const SwimMessage& message, Turn& turn) {
  const Claim* known = members_.find(from);
  if (known != nullptr && known->incarnation > message.incarnation) turn.outdated = from;
  learn({from, message.incarnation, Standing::alive}, Source::told, turn);
  const Source source = message.kind == Kind::members ? Source::list : Source::told;
  for (const Claim& claim : message.news) learn(claim, source, turn);

  // Helpers keep no state: for whom an answer is travels with the question.
  switch (message.kind) {
    case Kind::ping:
      return send(from, Kind::ack, message.probe, message.party, turn);
    case Kind::ping_request:
      return send(message.party, Kind::ping, message.probe, from, turn);
    case Kind::ack:
      if (message.party) {
        send(message.party, Kind::ack, message.probe, {}, turn);
      } else if (message.probe == probe_) {
        answered_ = true;
      }
      return;
    case Kind::join:
      return send_members(from, turn);
    case Kind::members:
      // A part may have been lost: then it asks again.
      joining_ = members_.claims().size() < std::min<uint64_t>(message.probe, options_.members_max);
      return;
  }
}

void Swim::send(NodeId to, Kind kind, uint64_t probe, NodeId party, Turn& turn) {
  SwimMessage message{kind, incarnation_, probe, party, {}};
  const Claim* claim = members_.find(to);
  if (claim != nullptr && (claim->standing != Standing::alive || to == turn.outdated)) {
    // Whoever is suspected, or does not know its latest incarnation, is told so first, that it
    // can object.
    message.news.push_back(*claim);
  }
  gossip_.take(options_.news_max, times_, members_, message.news);
  counters_.sent += 1;
  turn.out.messages.push_back({to, std::move(message)});
}

void Swim::send_members(NodeId to, Turn& turn) {
  const std::vector<Claim>& all = members_.claims();
  for (size_t from = 0; from < all.size(); from += members_a_message) {
    const auto first = all.begin() + static_cast<ptrdiff_t>(from);
    const size_t count = std::min(members_a_message, all.size() - from);
    std::vector<Claim> part(first, first + static_cast<ptrdiff_t>(count));
    counters_.sent += 1;
    turn.out.messages.push_back(
        {to, {Kind::members, incarnation_, all.size(), {}, std::move(part)}});
  }
}

void Swim::learn(const Claim& claim, Source source, Turn& turn) {
  if (claim.member == self_) return object(claim);
  const size_t lived = live();
  if (!members_.learn(claim, random_)) return;
  if (live() != lived) count_members();
  std::erase_if(suspicions_, [&](const Suspicion& s) { return s.member == claim.member; });
  if (claim.standing == Standing::suspect) {
    suspicions_.push_back({claim.member, turn.now + objection_});
  }
  // A list is old knowledge that everybody else has.
  if (source != Source::list) gossip_.add(claim.member);
  turn.out.events.push_back(
      {claim.member, claim.standing, claim.incarnation, source == Source::own});
}

// Others speak of an earlier incarnation, or are wrong about this one. That it objects is said by
// the incarnation in every message it sends; whoever hears it passes it on.
void Swim::object(const Claim& claim) {
  const Claim own{self_, incarnation_, Standing::alive};
  if (!overrides(claim, own)) return;
  if (claim.standing != Standing::alive) counters_.objections += 1;
  incarnation_ = claim.incarnation + 1;
  members_.learn({self_, incarnation_, Standing::alive}, random_);
}

}  // namespace coterie::detect
