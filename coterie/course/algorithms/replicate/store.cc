// See store.h.
#include "coterie/course/algorithms/replicate/store.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"

namespace coterie::replicate {

const Versions& Store::versions(std::string_view key) const {
  static const Versions none;
  const auto at = records_.find(key);
  return at == records_.end() ? none : at->second.versions;
}

uint64_t Store::digest(std::string_view key) const {
  const auto at = records_.find(key);
  return at == records_.end() ? 0 : at->second.digest;
}

size_t Store::conflicts() const {
  return static_cast<size_t>(
      std::count_if(records_.begin(), records_.end(),
                    [](const auto& record) { return record.second.versions.size() > 1; }));
}

void Store::set(const std::string& key, Versions versions) {
  COTERIE_ASSERT(!versions.empty());
  Record& record = records_[key];
  if (record.digest != 0) digest_ -= hash_of(key, record.digest);
  record.digest = versions.digest();
  record.versions = std::move(versions);
  digest_ += hash_of(key, record.digest);
  changes_.insert(key);
}

void Store::forget(const std::string& key) {
  const auto at = records_.find(key);
  if (at == records_.end()) return;
  digest_ -= hash_of(key, at->second.digest);
  records_.erase(at);
  changes_.insert(key);
}

bool Store::hinted(NodeId owner, const std::string& key) const {
  const auto at = hints_.find(owner);
  return at != hints_.end() && at->second.contains(key);
}

bool Store::hinted(const std::string& key) const {
  return std::any_of(hints_.begin(), hints_.end(),
                     [&](const auto& hints) { return hints.second.contains(key); });
}

void Store::hint(NodeId owner, const std::string& key) {
  if (!hints_[owner].insert(key).second) return;
  ++hint_count_;
  changes_.insert(key);
}

void Store::remove_hint(NodeId owner, const std::string& key) {
  const auto at = hints_.find(owner);
  COTERIE_ASSERT(at != hints_.end() && at->second.contains(key));
  at->second.erase(key);
  --hint_count_;
  changes_.insert(key);
  if (at->second.empty()) hints_.erase(at);
}

}  // namespace coterie::replicate
