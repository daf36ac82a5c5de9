// See catalogue.h.
#include "coterie/course/algorithm_runner/adapters/catalogue.h"

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"

namespace coterie::algorithm_runner {

const std::vector<Algorithm>& all_algorithms() {
  static const std::vector<Algorithm> all = [] {
    std::vector<Algorithm> joined;
    for (const auto& some : {consensus_algorithms(), byzantine_algorithms(),
                             coordination_algorithms(), swarm_algorithms(), gossip_algorithms()})
      joined.insert(joined.end(), some.begin(), some.end());
    return joined;
  }();
  return all;
}

Result<const Algorithm*> find_algorithm(std::string_view name) {
  std::vector<std::string> names;
  for (const Algorithm& algorithm : all_algorithms()) {
    if (algorithm.name == name) return &algorithm;
    names.emplace_back(algorithm.name);
  }
  return fail(Fault::invalid,
              fmt::format("there is no algorithm '{}'{} (see coterie algorithm list)",
                          readable(name), did_you_mean(name, names)));
}

}  // namespace coterie::algorithm_runner
