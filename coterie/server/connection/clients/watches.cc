// See watches.h.
#include "coterie/server/connection/clients/watches.h"

#include <vector>

#include "coterie/server/state/data/transaction.h"

namespace coterie::server {

namespace {
constexpr size_t bytes_of_any_watch = 192;  // its nodes in both maps
constexpr size_t few_watches_bytes_max = 4'096;
}  // namespace

bool Watches::has_room_for(std::span<const WatchedKey> keys, size_t of_node_bytes_max) const {
  size_t added = 0;
  for (const WatchedKey& key : keys) added += bytes_of_any_watch + key.second.size();
  return bytes_ + size() * bytes_of_any_watch + added <= few_watches_bytes_max ||
         of_node_.memory_bytes + added <= of_node_bytes_max;
}

void Watches::add(WatchedKey key, uint64_t revision) {
  if (contains(key.first, key.second)) return;
  const auto shared = of_node_.counts.try_emplace(std::move(key), 0).first;
  ++shared->second;
  const auto& [db, name] = shared->first;
  keys_.insert({{db, name}, {shared, revision}});
  bytes_ += name.size();
  of_node_.memory_bytes += bytes_of_any_watch + name.size();
}

void Watches::clear() {
  for (const auto& [key, watch] : keys_) {
    if (--watch.shared->second == 0) of_node_.counts.erase(watch.shared);
  }
  of_node_.memory_bytes -= bytes_ + size() * bytes_of_any_watch;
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
