// A history of transactions that append unique items to lists and read whole lists, in a compact
// form. Successive reads of a list repeat most of its items, so the reads of each key share a tree
// of prefixes, and a read is one node of that tree. Memory grows with the number of calls, and not
// with the length of the lists that they return.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "coterie/base/result.h"
#include "coterie/tools/checker/history.h"

namespace coterie::checker {

// Keys, items, prefixes and transactions are numbered from 0, in the order in which they appear.
class ListHistory {
 public:
  static constexpr uint32_t absent = UINT32_MAX;

  struct Key {
    std::string_view name;
    uint32_t empty = 0;  // the root of its prefixes
  };
  struct Item {
    std::string_view text;
    uint32_t key = 0;
    uint32_t writer = absent;  // a failed transaction only if no other has appended the item
  };
  // A list that was read, or the beginning of one.
  struct Prefix {
    uint32_t parent = absent, item = absent;  // the last item, and the prefix before it
    uint32_t length = 0;
    uint32_t reader = absent;  // the first transaction that read it
    uint32_t first_child = absent;
  };
  // An rpush, or an lrange if there is no item.
  struct Access {
    uint32_t key = 0, item = absent;
    uint32_t result = absent;  // if it is known: the new length, or the prefix that was read
    bool appends() const { return item != absent; }
  };
  struct Transaction {
    int64_t called_ns = 0, returned_ns = 0;
    uint32_t client = 0, pipeline = absent;
    uint32_t first_access = 0, accesses = 0;
    Outcome outcome = Outcome::ok;
  };

  ListHistory() = default;
  ListHistory(ListHistory&&) noexcept = default;
  ListHistory& operator=(ListHistory&&) noexcept = default;

  // Operations may come in any order. Fault::invalid, and nothing is added: a call is neither rpush
  // nor lrange, has the wrong arguments or result, or appends an item that the key was given before.
  Result<void> add(const Operation& operation);
  size_t size() const { return transactions_.size(); }
  // As it was added, but without Operation::order.
  Operation operation(size_t index) const;

  const std::vector<Key>& keys() const { return keys_; }
  const std::vector<Item>& items() const { return items_; }
  const std::vector<Prefix>& prefixes() const { return prefixes_; }  // parents before children
  const std::vector<Transaction>& transactions() const { return transactions_; }
  std::span<const Access> accesses(uint32_t transaction) const;

 private:
  Result<void> check_items_are_new(const Operation& operation) const;
  uint32_t key_of(std::string_view name);
  uint32_t item_of(uint32_t key, std::string_view text);
  uint32_t prefix_of(uint32_t key, const Value& list);
  Value result_of(const Access& access) const;

  std::deque<std::string> texts_;  // of keys and items; they do not move
  std::vector<Key> keys_;
  std::vector<Item> items_;
  std::vector<Prefix> prefixes_;
  std::vector<Access> accesses_;
  std::vector<Transaction> transactions_;
  boost::unordered_flat_map<std::string_view, uint32_t> key_numbers_;
  boost::unordered_flat_map<std::pair<uint32_t, std::string_view>, uint32_t> item_numbers_;
  // By parent and item. In a correct history every prefix has one child at most, and this is empty.
  boost::unordered_flat_map<std::pair<uint32_t, uint32_t>, uint32_t> later_children_;
};

}  // namespace coterie::checker
