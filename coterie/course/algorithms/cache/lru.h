// A table of bounded size that evicts the least recently used entry. Each operation takes
// logarithmic time.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <utility>

namespace coterie::cache {

// REQUIRES: Key has an order.
template <class Key, class Value>
class Lru {
 public:
  explicit Lru(size_t capacity) : capacity_(capacity) {}
  // Not copied: the index points into the list.
  Lru(Lru&&) noexcept = default;
  Lru& operator=(Lru&&) noexcept = default;

  // Null: absent. Valid until the entry is replaced, erased or evicted. Only use() counts as a use.
  const Value* peek(const Key& key) const {
    const auto found = index_.find(key);
    return found == index_.end() ? nullptr : &found->second->second;
  }
  const Value* use(const Key& key) {
    const auto found = index_.find(key);
    if (found == index_.end()) return nullptr;
    entries_.splice(entries_.begin(), entries_, found->second);
    return &found->second->second;
  }

  void put(const Key& key, Value value) {
    entries_.emplace_front(key, std::move(value));
    const auto [place, added] = index_.try_emplace(key, entries_.begin());
    if (!added) entries_.erase(std::exchange(place->second, entries_.begin()));
    if (size() > capacity_) erase(entries_.back().first);
  }
  void erase(const Key& key) {
    const auto found = index_.find(key);
    if (found == index_.end()) return;
    entries_.erase(found->second);
    index_.erase(found);
  }

  size_t size() const { return index_.size(); }

 private:
  using Entries = std::list<std::pair<Key, Value>>;

  size_t capacity_;
  Entries entries_;  // the most recently used first
  std::map<Key, typename Entries::iterator> index_;
};

}  // namespace coterie::cache
