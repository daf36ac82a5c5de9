// See watches.h.
#include "coterie/server/connection/clients/watches.h"

#include <vector>

#include "coterie/server/state/data/transaction.h"

namespace coterie::server {

void Watches::add(WatchedKey key, uint64_t revision) {
  if (contains(key.first, key.second)) return;
  const auto shared = of_node_.try_emplace(std::move(key), 0).first;
  ++shared->second;
  const auto& [db, name] = shared->first;
  keys_.insert({{db, name}, {shared, revision}});
  bytes_ += name.size();
}

void Watches::clear() {
  for (const auto& [key, watch] : keys_) {
    if (--watch.shared->second == 0) of_node_.erase(watch.shared);
  }
  keys_.clear();
  bytes_ = 0;
  failed_ = false;
}

std::string Watches::encoded_guards() const {
  std::vector<state::Guard> guards;
  guards.reserve(keys_.size());
  for (const auto& [key, watch] : keys_)
    guards.push_back({key.first, std::string(key.second), watch.revision});
  return state::encode_guards(guards);
}

}  // namespace coterie::server
