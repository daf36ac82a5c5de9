// What a transfer of data cannot bring over as it is. Import, export, pipe, backup and restore share one rule:
// exit code 0 means that everything arrived. They name each loss, and fail unless `accept_loss_flag` is given.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace coterie {

inline constexpr const char* accept_loss_flag = "--accept-loss";

// Things of one kind, such as keys of a type that Coterie lacks.
struct Finding {
  static constexpr size_t examples_max = 5;

  void add(std::string_view name, uint64_t db = 0);  // `name` may hold any bytes
  void add(const Finding& other);

  uint64_t count = 0;
  std::vector<std::string> examples;  // fit to be shown
};
using Findings = std::map<std::string, Finding>;  // by what they are, in the plural

// "Bloom filters: 7 ('a', 'b', 'c', 'd', 'e', ...)"
std::string describe(const Findings::value_type& finding);

// The line with which a transfer fails: `why`, and then the flag that accepts it.
std::string refusal_of_loss(std::string_view why);

}  // namespace coterie
