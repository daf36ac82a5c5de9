// WATCH: the keys that each client watches, with the revisions that it has seen of them
// (server/state/data/transaction.h). A node keeps each watched key once, however many clients watch it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace coterie::server {

using WatchedKey = std::pair<uint8_t, std::string>;  // the database and the key

// Of all clients of a node.
struct WatchedKeys {
  using Counts = std::map<WatchedKey, size_t>;

  size_t size() const { return counts.size(); }

  Counts counts;            // of the clients that watch each
  size_t memory_bytes = 0;  // as if no two watched the same
};

// Of one client.
class Watches {
 public:
  explicit Watches(WatchedKeys& of_node) : of_node_(of_node) {}
  ~Watches() { clear(); }
  Watches(const Watches&) = delete;
  Watches& operator=(const Watches&) = delete;

  // A key that is already watched keeps its earlier revision.
  void add(WatchedKey key, uint64_t revision);
  // Whether they fit into what all clients may watch together. A client may always watch a few.
  bool has_room_for(std::span<const WatchedKey> keys, size_t of_node_bytes_max) const;
  // A WATCH was answered with an error: EXEC must not succeed unguarded.
  void fail() { failed_ = true; }
  void clear();

  bool contains(uint8_t db, std::string_view key) const { return keys_.contains({db, key}); }
  bool empty() const { return keys_.empty(); }
  size_t size() const { return keys_.size(); }
  size_t bytes() const { return bytes_; }  // of the keys
  bool failed() const { return failed_; }
  // The first argument of state::number::exec.
  std::string encoded_guards() const;

 private:
  struct Watch {
    WatchedKeys::Counts::iterator shared;
    uint64_t revision;
  };

  WatchedKeys& of_node_;
  std::map<std::pair<uint8_t, std::string_view>, Watch> keys_;  // views into of_node_
  size_t bytes_ = 0;
  bool failed_ = false;
};

}  // namespace coterie::server
