// Finds the prefixes that deserve a prefix rule (docs/operate/prefix-rules.md): those whose keys the
// transactions of clients keep using together. Each node samples the requests of its own clients.
// Nothing of this is replicated or stored.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::server {

// Estimated numbers of transactions with several keys. They halve every hour. Nodes send this to each
// other in wire form, so fields are only appended.
struct PrefixCounts {
  struct Prefix {
    std::string prefix = {};
    uint64_t transactions = 0;  // for whose keys this is the longest common prefix
    uint64_t repeating = 0;     // of those, with a key that one shortly before had too
  };

  uint64_t transactions = 0;
  std::vector<Prefix> prefixes = {};
};

struct ProposedPrefix {
  std::string prefix;
  uint64_t transactions = 0;
  double share = 0;  // of all transactions with several keys
};

class PrefixFinder {
 public:
  using Words = std::span<const std::string_view>;
  static constexpr size_t prefixes_max = 512;  // beyond that, the rarer half is forgotten

  // Due for each request that writes. For a command with one key it costs a few comparisons.
  void note(const state::CommandDefinition& command, Words args, Instant now) {
    if (may_lock_several_keys(command) && ++unsampled_ >= gap_) sample(command, args, now);
  }
  PrefixCounts counts(Instant now);

 private:
  struct Tally {
    uint64_t transactions = 0, repeating = 0;
    std::array<uint32_t, 32> recent_keys = {};  // a ring of their checksums
    size_t next_key = 0;
  };

  // DEL and MSET need no value from another group, so a rule would gain them little.
  static bool may_lock_several_keys(const state::CommandDefinition& command) {
    if (command.reach != state::Reach::keys)
      return command.reach == state::Reach::script || command.reach == state::Reach::wrapper;
    if (command.keys.empty() || command.split == state::Split::sum ||
        command.split == state::Split::pairs)
      return false;
    return command.keys.size() > 1 || command.keys[0].last != 0 || command.keys[0].counted;
  }

  void sample(const state::CommandDefinition& command, Words args, Instant now);
  void choose_gap(Instant now);
  void count(std::string_view prefix, Words keys, uint64_t weight);
  void forget_rare_prefixes();
  void age(Instant now);

  std::map<std::string, Tally, std::less<>> tallies_;
  uint64_t transactions_ = 0;
  Instant aged_at_;
  uint64_t unsampled_ = 0, gap_ = 1;
  Instant second_began_;
  uint64_t samples_in_second_ = 0;
  Random random_{1};
};

// From the counts of all nodes, the most used first. Each could be added beside `rules` and beside the
// others, and is printable text.
std::vector<ProposedPrefix> propose_prefixes(std::span<const PrefixCounts> of_nodes,
                                             std::span<const std::string> rules);

}  // namespace coterie::server
