// The commands with which people break the links between their nodes, and the faults that these add up to:
//
//   cut 3              delay 80ms            narrow 10mbit 3          heal
//   cut 1,2 3,4,5      delay 150ms 1 3       cut 1 2 one-way          heal 3
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/tools/relay/pipe.h"

namespace coterie::relay {

inline constexpr std::string_view link_rules_help =
    "  cut NODES [OTHERS]            let nothing pass between NODES and OTHERS\n"
    "  delay TIME [NODES [OTHERS]]   add TIME, such as 80ms, to a round trip\n"
    "  narrow RATE [NODES [OTHERS]]  limit each direction to RATE, such as 10mbit or 2MB\n"
    "  heal [NODES [OTHERS]]         end all faults of these links\n";

struct LinkRule {
  enum class Verb : uint8_t { cut, delay, narrow, heal };

  Verb verb = Verb::heal;
  std::set<uint64_t> nodes, others;
  bool one_way = false;  // only what `nodes` send to `others`
  Duration delay;
  uint64_t bytes_per_second = 0;
};

bool is_link_verb(std::string_view word);
// For the nodes 1 to `nodes`. Fault::invalid says what to type instead.
Result<LinkRule> parse_link_rule(std::string_view line, uint64_t nodes);

class LinkTable {
 public:
  // A later delay or rate replaces an earlier one. Faults of different kinds add up.
  void apply(const LinkRule& rule);
  DirectionFaults faults(uint64_t sender, uint64_t receiver) const;
  // A line for each link that has a fault, or one line that says that none has.
  std::vector<std::string> describe() const;

  bool operator==(const LinkTable&) const = default;

 private:
  std::map<std::pair<uint64_t, uint64_t>, DirectionFaults> faults_;  // by sender and receiver
};

}  // namespace coterie::relay
