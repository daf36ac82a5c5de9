// See theory.h.
#include "coterie/course/labs/34-gossip/theory.h"

#include <algorithm>
#include <utility>

#include "coterie/base/random.h"

namespace coterie::labs::rumours {

namespace {

constexpr double negligible = 1e-16;

// The distribution of a count of successes, without its negligible tails.
struct Successes {
  size_t least = 0;
  std::vector<double> probability = {1};  // of least, least + 1 ...

  // One more trial, whose chance is `chance` less `decline` for each success so far.
  void add_trial(double chance, double decline) {
    double carried = 0;
    chance -= decline * static_cast<double>(least);
    for (double& one : probability) {
      const double moved = one * chance;
      one += carried - moved;
      carried = moved;
      chance -= decline;
    }
    if (carried > negligible) probability.push_back(carried);
    if (probability.front() < negligible) {
      probability.erase(probability.begin());
      least += 1;
    }
  }
};

// How many learn it in a round that `informed` nodes begin.
Successes learners(size_t nodes, size_t informed, bool push, bool pull, double loss) {
  const size_t ignorant = nodes - informed;
  const double reach = (1 - loss) / static_cast<double>(nodes - 1);  // a call, a given node
  Successes learnt;
  for (size_t i = 0; pull && i < ignorant; ++i)
    learnt.add_trial(reach * static_cast<double>(informed) * (1 - loss), 0);
  for (size_t i = 0; push && i < informed; ++i)
    learnt.add_trial(reach * static_cast<double>(ignorant), reach);
  learnt.probability.resize(std::min(learnt.probability.size(), ignorant + 1 - learnt.least));
  return learnt;
}

}  // namespace

Spreading spreading(size_t nodes, bool push, bool pull, double loss) {
  std::vector<Successes> transitions(nodes);
  for (size_t informed = 1; informed < nodes; ++informed)
    transitions[informed] = learners(nodes, informed, push, pull, loss);

  Spreading result;
  std::vector<double> state(nodes + 1);  // the probability that so many know
  state[1] = 1;
  double square = 0, unfinished = 1;
  for (int round = 0; unfinished > 1e-12; ++round) {
    std::vector<double> next(nodes + 1);
    double ignorant = 0;
    unfinished = 0;
    for (size_t informed = 1; informed < nodes; ++informed) {
      if (state[informed] < negligible) continue;
      unfinished += state[informed];
      ignorant += state[informed] * static_cast<double>(nodes - informed);
      size_t after = informed + transitions[informed].least;
      for (const double one : transitions[informed].probability)
        next[after++] += state[informed] * one;
    }
    // E[T] is the sum of P(T > t), and E[T^2] that of (2t + 1) P(T > t).
    result.rounds.mean += unfinished;
    square += (2 * round + 1) * unfinished;
    result.informed.push_back(1 - ignorant / static_cast<double>(nodes));
    state = std::move(next);
  }
  result.rounds.variance = square - result.rounds.mean * result.rounds.mean;
  return result;
}

// The order of the calls does not matter, so the chain takes them one by one: the next that changes
// anything either wins a spreader or loses one.
lab::Moments residue(size_t nodes, double stop) {
  std::vector<double> spreaders(nodes + 2);  // the probability of so many, with `ignorant` left
  spreaders[1] = 1;
  double mean = 0, square = 0;
  for (size_t ignorant = nodes - 1; ignorant > 0; --ignorant) {
    const auto useful = static_cast<double>(ignorant);
    const double wins = useful / (useful + stop * static_cast<double>(nodes - 1 - ignorant));
    for (size_t count = nodes - ignorant; count > 0; --count) {
      const double here = std::exchange(spreaders[count], 0);
      if (here < negligible) continue;
      spreaders[count + 1] = here * wins;
      spreaders[count - 1] += here * (1 - wins);
    }
    const double ends = std::exchange(spreaders[0], 0), share = useful / static_cast<double>(nodes);
    mean += ends * share;
    square += ends * share * share;
  }
  return {mean, square - mean * mean};
}

Comparison comparison(double keys, double changed, size_t branches, size_t depth) {
  const auto differs = [&](double width) { return 1 - portable_pow(1 - 1 / width, changed); };
  auto width = static_cast<double>(branches);
  double hashes = width;
  for (size_t level = 1; level < depth; ++level) {
    const double share = differs(width);
    width *= static_cast<double>(branches);
    hashes += width * share;
  }
  return {hashes, changed + (keys - changed) * differs(width)};
}

}  // namespace coterie::labs::rumours
