// The stored data of one replica: the versions of its keys, and hints. A hint says that a node
// which should hold a key has not confirmed its newest versions. It names only the key: what is
// handed over later is what is held then. Two stores with the same digest hold the same.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/course/algorithms/replicate/versions.h"

namespace coterie::replicate {

class Store {
 public:
  struct Record {
    Versions versions;
    uint64_t digest = 0;  // of them
  };

  const std::map<std::string, Record, std::less<>>& records() const { return records_; }
  size_t size() const { return records_.size(); }
  // Empty ones for a key that is not held. Valid until the next set() or forget().
  const Versions& versions(std::string_view key) const;
  uint64_t digest(std::string_view key) const;  // 0 when it is not held
  uint64_t digest() const { return digest_; }   // of all keys and versions; hints do not count
  size_t conflicts() const;                     // keys with more than one value

  void set(const std::string& key, Versions versions);  // REQUIRES: !versions.empty()
  void forget(const std::string& key);

  const std::map<NodeId, std::set<std::string>>& hints() const { return hints_; }  // by owner
  size_t hint_count() const { return hint_count_; }
  bool hinted(NodeId owner, const std::string& key) const;
  bool hinted(const std::string& key) const;  // for anybody
  void hint(NodeId owner, const std::string& key);
  void remove_hint(NodeId owner, const std::string& key);  // REQUIRES: hinted(owner, key)

  // The keys whose versions or hints have changed since this was last asked.
  std::set<std::string> take_changes() { return std::exchange(changes_, {}); }

  // The name under which this replica's own writes are counted; 0: none yet. When it forgets a key
  // that others still hold, it needs another one: else its next write would be counted like an old.
  NodeId writer;
  // The highest count among removed keys that were forgotten everywhere: there the next one goes
  // on.
  uint64_t writes_forgotten = 0;

 private:
  std::map<std::string, Record, std::less<>> records_;
  uint64_t digest_ = 0;  // a sum, so that the order of changes does not matter
  std::map<NodeId, std::set<std::string>> hints_;
  size_t hint_count_ = 0;
  std::set<std::string> changes_;
};

}  // namespace coterie::replicate
