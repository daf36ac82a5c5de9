// See bully.h.
#include "coterie/course/algorithms/elect/bully.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::elect {

namespace {

using Kind = BullyMessage::Kind;

// How long a live leader can be silent; 0: nobody watches it.
Duration silence_max(const BullyOptions& options) {
  if (options.question_interval.ns > 0) return options.question_interval + options.delay_max * 2;
  if (options.heartbeat_interval.ns > 0) return options.heartbeat_interval + options.delay_max;
  return {};
}

// To and from one that is alive.
Duration answer_within(const BullyOptions& options) { return options.delay_max * 2; }

// From an OK on: the highest is asked within one delay, hears nothing from above within two, and
// its word takes one.
Duration announced_within(const BullyOptions& options) { return options.delay_max * 4; }

}  // namespace

const char* kind_name(BullyMessage::Kind kind) {
  static constexpr const char* names[] = {"ELECTION", "OK", "COORDINATOR", "HEARTBEAT", "QUESTION"};
  return names[static_cast<size_t>(kind)];
}

// The highest live node misses a dead leader after one silence, or waits for a dead winner, and
// then leads at the latest 7 delays or one silence and 3 delays after the last crash. A lesser
// leader's word, sent before it heard of that, may mislead others for 2 delays more; then they hear
// the higher one, or miss the lesser one and ask.
Duration settles_within(const BullyOptions& options) {
  COTERIE_ASSERT(silence_max(options).ns > 0);
  return silence_max(options) * 2 + options.delay_max * 9;
}

Bully::Bully(BullyOptions options, Now now)
    : options_(std::move(options)), newest_epoch_(options_.epoch) {
  std::vector<NodeId>& nodes = options_.nodes;
  std::sort(nodes.begin(), nodes.end());
  const auto self = std::lower_bound(nodes.begin(), nodes.end(), options_.self);
  COTERIE_ASSERT(self != nodes.end() && *self == options_.self);
  COTERIE_ASSERT(std::adjacent_find(nodes.begin(), nodes.end()) == nodes.end());
  COTERIE_ASSERT(options_.delay_max.ns > 0);
  place_ = static_cast<size_t>(self - nodes.begin());
  if (options_.stand_at_start) {
    wait_until_ = now.monotonic;
  } else if (const Duration silence = silence_max(options_); silence.ns > 0) {
    wait_until_ = now.monotonic + silence;
  }
}

void Bully::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now.monotonic, out};
  std::visit([&](const auto& what) { on(what, turn); }, input);
}

Instant Bully::next_deadline() const { return std::min(wait_until_, watch_at_); }

void Bully::on(Tick, const Turn& turn) {
  if (watch_at_ <= turn.now) watch(turn);
  if (wait_until_ > turn.now) return;
  if (phase_ == Phase::calm) return on(SuspectLeader{}, turn);
  if (phase_ == Phase::waiting) {
    COTERIE_COVERAGE_MARK("elect: the winner died while it was waited for");
    return stand({}, turn);
  }
  lead(turn);
}

void Bully::on(const Received<Message>& input, const Turn& turn) {
  const Message& message = input.message;
  const std::vector<NodeId>& nodes = options_.nodes;
  if (!std::binary_search(nodes.begin(), nodes.end(), input.from)) return;  // not a member
  const bool from_above = input.from > options_.self;
  switch (message.kind) {
    case Kind::election:
      if (from_above) return;
      send(input.from, Kind::ok, turn);
      if (phase_ == Phase::calm) stand({}, turn);
      return;
    case Kind::question:
      // Who does not lead is silent: then the one that asks misses its leader, as it should.
      if (leads() && !from_above) send(input.from, Kind::heartbeat, turn);
      return;
    case Kind::ok:
    case Kind::coordinator:
    case Kind::heartbeat:
      if (!from_above) return;
      if (message.epoch != 0) return hear_leader(input.from, message, turn);
      if (phase_ != Phase::asking) return;
      phase_ = Phase::waiting;
      wait_until_ = turn.now + announced_within(options_);
  }
}

void Bully::on(StandForElection, const Turn& turn) {
  if (phase_ == Phase::calm) stand({}, turn);
}

void Bully::on(SuspectLeader, const Turn& turn) {
  if (phase_ != Phase::calm || leads()) return;
  const NodeId dead = reign_.leader;
  enter({}, turn);
  stand(dead, turn);
}

// Asks all above whether they live. A leader that is asked to stand goes on leading meanwhile.
void Bully::stand(NodeId found_dead, const Turn& turn) {
  const size_t above = options_.nodes.size() - place_ - 1;
  if (above == 0 || (above == 1 && options_.nodes.back() == found_dead)) return lead(turn);
  phase_ = Phase::asking;
  wait_until_ = turn.now + answer_within(options_);
  send_above(Kind::election, turn);
}

// Nobody above is alive.
void Bully::lead(const Turn& turn) {
  phase_ = Phase::calm;
  wait_until_ = Instant::never();
  if (leads()) return;
  enter({options_.self, newest_epoch_ + 1}, turn);
  send_below(Kind::coordinator, turn);
}

void Bully::hear_leader(NodeId from, const Message& message, const Turn& turn) {
  // Two above claim to lead, after a cut or around a restart. The higher one is right, unless the
  // lower one has just found it dead.
  const bool lesser = phase_ == Phase::calm && from < reign_.leader;
  if (lesser && message.kind != Kind::coordinator) return;
  phase_ = Phase::calm;
  enter({from, message.epoch}, turn);
  const Duration silence = silence_max(options_);
  wait_until_ = silence.ns > 0 ? turn.now + silence : Instant::never();
}

// Every word of the leader comes here, so the watch on it begins anew.
void Bully::enter(Reign reign, const Turn& turn) {
  newest_epoch_ = std::max(newest_epoch_, reign.epoch);
  if (reign != reign_) turn.out.reigns.push_back(reign);
  reign_ = reign;
  const Duration interval = watch_interval();
  watch_at_ = reign.leader && interval.ns > 0 ? turn.now + interval : Instant::never();
}

bool Bully::beats() const { return leads() && options_.heartbeat_interval.ns > 0; }

Duration Bully::watch_interval() const {
  return beats() ? options_.heartbeat_interval : options_.question_interval;
}

void Bully::watch(const Turn& turn) {
  if (beats()) {
    send_below(Kind::heartbeat, turn);
  } else if (leads()) {  // after a cut there may be another leader above, and nothing else tells
    send_above(Kind::question, turn);
  } else {
    send(reign_.leader, Kind::question, turn);
  }
  watch_at_ = turn.now + watch_interval();
}

void Bully::send(NodeId to, Message::Kind kind, const Turn& turn) const {
  turn.out.messages.push_back({to, {kind, leads() ? reign_.epoch : 0}});
}

void Bully::send_above(Message::Kind kind, const Turn& turn) const {
  for (size_t i = place_ + 1; i < options_.nodes.size(); ++i) send(options_.nodes[i], kind, turn);
}

void Bully::send_below(Message::Kind kind, const Turn& turn) const {
  for (size_t i = 0; i < place_; ++i) send(options_.nodes[i], kind, turn);
}

}  // namespace coterie::elect
