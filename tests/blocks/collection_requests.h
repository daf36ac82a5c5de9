// Random requests on a few collections of every type, of which most make the collections grow.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::state::blocks {

class CollectionRequests {
 public:
  // A collection has up to about `names` elements.
  CollectionRequests(uint64_t seed, int64_t names) : random_(seed), names_(names) {}

  std::vector<std::string> next();

 private:
  void expand(const std::string& word, std::vector<std::string>& out);
  std::string name();

  Random random_;
  const int64_t names_;
};

}  // namespace coterie::state::blocks
