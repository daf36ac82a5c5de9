// See siblings.h.
#include "coterie/course/labs/09-clocks/siblings.h"

#include <vector>

#include "coterie/course/algorithms/clock/dotted_version.h"

namespace coterie::labs::order {

using clock::VersionVector;

namespace {
constexpr NodeId replica{1};
}  // namespace

size_t versions_with_dots(size_t clients, size_t writes_each) {
  clock::Siblings<size_t> key;
  std::vector<VersionVector> seen(clients);  // what each client has read
  for (size_t write = 0; write < writes_each; ++write) {
    for (size_t client = 0; client < clients; ++client) {
      key.update(replica, seen[client], write);
      seen[client] = key.context();
    }
  }
  return key.size();
}

size_t versions_without_dots(size_t clients, size_t writes_each) {
  VersionVector key;
  size_t versions = 0;
  std::vector<VersionVector> seen(clients);
  for (size_t write = 0; write < writes_each; ++write) {
    for (VersionVector& mine : seen) {
      const clock::Order order = mine.compare(key);
      const bool saw_all = order == clock::Order::equal || order == clock::Order::after;
      versions = saw_all ? 1 : versions + 1;
      key.include({replica, key.counter(replica) + 1});
      mine = key;
    }
  }
  return versions;
}

}  // namespace coterie::labs::order
