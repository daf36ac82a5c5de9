// See diverge.h.
#include "coterie/course/labs/06-cap/diverge.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/random.h"
#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::split {

namespace {

constexpr NodeId alone{1}, others[] = {NodeId(2), NodeId(3)};
constexpr Duration one_way = milliseconds(1);
constexpr Duration pause = microseconds(1'500);  // between writes: the last has reached its side
constexpr Duration patience = seconds(1'000);

class Cut {
 public:
  explicit Cut(const DivergeOptions& options)
      : options_(options),
        random_(mix_seed(options.seed, 1)),
        simulator_({.seed = options.seed, .path = {.delay = sim::Delay::constant(one_way)}}) {
    lab::add_nodes(simulator_, 3, [this](NodeId self, Now now) {
      return replicate::Replica({.self = self,
                                 .nodes = {alone, others[0], others[1]},
                                 .quorums = {3, 1, 1},
                                 .conflicts = options_.conflicts,
                                 .retry_every = options_.retry},
                                now);
    });
    simulator_.on_effects([this](NodeId, const replicate::Replica::Effects& effects) {
      for (const replicate::Answer& answer : effects.answers) answer_ = answer;
    });
    keys_.reserve(options.keys);
    for (uint64_t key = 0; key < options.keys; ++key) keys_.push_back(std::to_string(key));
    for (auto& side : newest_) side.resize(options.keys);
  }

  Diverged run() {
    Diverged diverged;
    simulator_.partition({alone});
    uint64_t next_look = 1, looks = 0;
    for (uint64_t written = 1; written <= options_.writes; ++written) {
      write(0, alone);
      write(1, others[random_.below(2)]);
      const bool last = written == options_.writes;
      if (!last && (!options_.watched || written < next_look)) continue;
      next_look = looks++ % 3 == 1 ? next_look * 5 / 2 : next_look * 2;  // 1, 2, 5, 10 ...
      diverged.moments.push_back(look(written));
    }
    // It ends at any moment between two questions whether the others are back.
    simulator_.run_for(options_.retry + nanoseconds(random_.between(0, options_.retry.ns)));
    heal(diverged);
    return diverged;
  }

 private:
  const replicate::Store& store(NodeId id) const { return simulator_.machine(id).store(); }

  // Reads a random key there and replaces what it found.
  void write(size_t side, NodeId at) {
    const uint64_t key = random_.below(options_.popular > 0 ? options_.popular : options_.keys);
    simulator_.input(at, replicate::Get{0, keys_[key], replicate::Level::one});
    std::string value = std::to_string(++values_);
    newest_[side][key] = value;
    simulator_.input(at, replicate::Put{0, keys_[key], std::move(value), answer_.context,
                                        replicate::Level::one});
    COTERIE_ASSERT(answer_.outcome == replicate::Outcome::done);
    simulator_.run_for(pause);
  }

  Apart look(uint64_t written) const {
    Apart apart{written};
    const replicate::Store &here = store(alone), &there = store(others[0]);
    for (uint64_t key = 0; key < options_.keys; ++key) {
      const bool changed_here = !newest_[0][key].empty(), changed_there = !newest_[1][key].empty();
      if (!changed_here && !changed_there) continue;
      apart.differ += here.digest(keys_[key]) != there.digest(keys_[key]) ? 1 : 0;
      if (!options_.watched || !changed_here || !changed_there) continue;
      // What a heal at this moment would make of it.
      replicate::Versions merged = here.versions(keys_[key]);
      merged.merge(there.versions(keys_[key]));
      apart.conflict += merged.size() > 1 ? 1 : 0;
    }
    return apart;
  }

  void heal(Diverged& diverged) {
    const Instant healed = simulator_.now();
    simulator_.heal();
    const bool alike = simulator_.run_until(
        [this] {
          const uint64_t digest = store(alone).digest();
          return digest == store(others[0]).digest() && digest == store(others[1]).digest();
        },
        patience);
    COTERIE_ASSERT(alike);
    diverged.alike = simulator_.now() - healed;
    diverged.conflicts = store(alone).conflicts();
    for (const std::vector<std::string>& side : newest_) {
      for (uint64_t key = 0; key < options_.keys; ++key) {
        if (side[key].empty()) continue;
        const std::vector<std::string> values = store(alone).versions(keys_[key]).values();
        const bool there = std::find(values.begin(), values.end(), side[key]) != values.end();
        diverged.lost += there ? 0 : 1;
      }
    }
  }

  DivergeOptions options_;
  Random random_;
  sim::MessageSimulator<replicate::Replica> simulator_;
  replicate::Answer answer_;
  std::vector<std::string> keys_;
  std::array<std::vector<std::string>, 2> newest_;  // by side and key; empty: not written there
  uint64_t values_ = 0;
};

}  // namespace

Diverged diverge(const DivergeOptions& options) { return Cut(options).run(); }

Duration alike_within(const DivergeOptions& options) {
  constexpr uint64_t under_way = 32;
  const uint64_t missed = std::min(options.keys, options.writes);
  const auto rounds = static_cast<int64_t>(missed / under_way + 2);
  return options.retry + one_way * 2 * rounds;
}

}  // namespace coterie::labs::split
