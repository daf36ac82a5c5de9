// See repair.h.
#include "coterie/course/labs/03-replication/repair.h"

#include "coterie/base/random.h"

namespace coterie::labs {

namespace {

// The chain: how many are whole, and whether the common cause is there.
struct State {
  size_t whole = 0;
  bool cause = false;
};

struct Rates {  // in an hour
  double fails = 0, causes = 0, mends = 0, ends = 0;
  double failing() const { return fails + causes; }
  double mending() const { return mends + ends; }
  double all() const { return failing() + mending(); }
};

class Chain {
 public:
  explicit Chain(const Group& group) : group_(group), mend_(1 / group.repair_h) {
    const double down = group.repair_h / (group.failure_h + group.repair_h);
    // That a thing which comes and goes is there for this share of the time.
    const auto coming = [&](double share) { return mend_ * share / (1 - share); };
    const double cause = group.common * down;
    cause_ = coming(cause);
    // Without the cause a machine is down for the rest of its share, of the rest of the time.
    fail_ = coming((down - cause) / (1 - cause));
  }

  bool is_down(const State& state) const { return state.cause || state.whole < group_.needed; }
  Rates rates(const State& state) const {
    const auto whole = static_cast<double>(state.whole);
    const size_t broken = group_.copies - state.whole;
    const double mended = group_.in_turn ? (broken > 0 ? 1 : 0) : static_cast<double>(broken);
    return {whole * fail_, state.cause ? 0 : cause_, mended * mend_, state.cause ? mend_ : 0};
  }

 private:
  Group group_;
  double mend_, fail_ = 0, cause_ = 0;
};

// Where the chain goes next, with a change of odds: `failing` is the share of steps that are
// failures, and of these each kind gets the same. Returns how much less such a step counts.
double take_step(State& state, const Rates& rates, bool biased, Random& random) {
  const double kinds = (rates.fails > 0 ? 1 : 0) + (rates.causes > 0 ? 1 : 0);
  const double failing = !biased || kinds == 0 ? rates.failing() / rates.all()
                         : rates.mending() > 0 ? 0.5
                                               : 1;
  double weight = 0;
  if (random.chance(failing)) {
    const double alone = !biased ? rates.fails / rates.failing() : rates.fails > 0 ? 1 / kinds : 0;
    const bool is_alone = random.chance(alone);
    const double odds = failing * (is_alone ? alone : 1 - alone);
    weight = (is_alone ? rates.fails : rates.causes) / rates.all() / odds;
    state.whole -= is_alone ? 1 : 0;
    state.cause |= !is_alone;
  } else {
    weight = rates.mending() / rates.all() / (1 - failing);
    const bool mends = random.chance(rates.mends / rates.mending());
    state.whole += mends ? 1 : 0;
    state.cause &= mends;
  }
  return weight;
}

}  // namespace

Outages observe_outages(const Group& group, uint64_t cycles, uint64_t seed) {
  const Chain chain(group);
  Random random(seed);
  // From all whole to all whole again: what is down in such a cycle, by the mean length of cycles.
  std::vector<std::pair<double, double>> found;
  lab::Sample length_h;
  for (uint64_t cycle = 0; cycle < cycles; ++cycle) {
    State state{group.copies};
    double weight = 1, all_h = 0, down_h = 0, outages = 0;
    bool was_down = false, is_down = false;
    do {
      const Rates rates = chain.rates(state);
      const double stay_h = weight / rates.all();
      all_h += stay_h;
      down_h += is_down ? stay_h : 0;
      weight *= take_step(state, rates, !was_down, random);
      outages += chain.is_down(state) && !is_down ? weight : 0;
      is_down = chain.is_down(state);
      was_down |= is_down;
    } while (state.whole < group.copies || state.cause);
    length_h.add(all_h);
    found.emplace_back(down_h, outages);
  }
  Outages result;
  for (const auto& [down_h, outages] : found) {
    result.down.add(down_h / length_h.mean());
    result.hourly.add(outages / length_h.mean());
  }
  return result;
}

lab::Sample observe_life(const Group& group, uint64_t lives, uint64_t seed) {
  Random random(seed);
  lab::Sample sample;
  for (uint64_t life = 0; life < lives; ++life) {
    double hours = 0;
    for (size_t whole = group.copies; whole >= group.needed;) {
      const double failing = static_cast<double>(whole) / group.failure_h;
      const double mending = whole < group.copies ? 1 / group.repair_h : 0;
      hours += random.exponential(1 / (failing + mending));
      whole = random.chance(failing / (failing + mending)) ? whole - 1 : whole + 1;
    }
    sample.add(hours);
  }
  return sample;
}

double expect_life_h(const Group& group) {
  // The mean time from k whole copies to k - 1: a failure, or a repair and all that follows it.
  double down = 0, life = 0;
  for (size_t whole = group.copies; whole >= group.needed; --whole) {
    const double failing = static_cast<double>(whole) / group.failure_h;
    const double mending = whole < group.copies ? 1 / group.repair_h : 0;
    down = (1 + mending * down) / failing;
    life += down;
  }
  return life;
}

}  // namespace coterie::labs
