// The keys of one database in the order of their deadlines. A slot that a hash tag has crowded can be
// *set apart*: its keys then have a tree of their own, which leaves or enters the index whole when the slot
// moves. The earliest of them is also in the common tree, so finding the next deadline costs no more.
//
// An entry takes 16 bytes: the deadline, and a pointer to the record, which is not counted. Equal deadlines
// are in the order of their keys, so any search may read other entries' records. The owner therefore erases
// an entry before its record is freed, and calls follow() as soon as a record has another address.
//
// Replicas may set different slots apart. Only at() shows that.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/values/record.h"

namespace coterie::state {

class DeadlineIndex {
 public:
  // Where a record is or was. It is only compared, so the record may be gone.
  enum class Address : uintptr_t {};
  static Address address_of(const Record* record) {
    return Address{reinterpret_cast<uintptr_t>(record)};
  }

  void insert(int64_t deadline_ms, const Record& record);
  // These two do nothing if there is no such entry.
  void erase(int64_t deadline_ms, const Record& record);
  void follow(int64_t deadline_ms, const Record& record, Address before);

  bool empty() const { return common_.empty(); }
  const Record& first() const { return **common_.at(0); }  // REQUIRES: !empty()
  int64_t first_ms() const { return Traits::deadline_of(common_.place_at(0)); }  // likewise
  uint64_t size() const { return passed(INT64_MAX); }
  uint64_t passed(int64_t now_ms) const;  // how many deadlines are not after now
  struct Entry {
    int64_t deadline_ms = 0;
    const Record* record = nullptr;
  };
  // The first that is not before this deadline and key.
  std::optional<Entry> first_from(int64_t deadline_ms, std::string_view key) const;
  // For drawing a key at random. REQUIRES: rank < size()
  const Record& at(uint64_t rank) const;

  bool is_apart(uint16_t slot) const { return apart_ != nullptr && apart_->trees.contains(slot); }
  // Each key of the slot must then be given to move_apart(), once. REQUIRES: !is_apart(slot)
  void set_apart(uint16_t slot, const SharedPrefixRules& rules = {});
  void move_apart(int64_t deadline_ms, const Record& record);
  // Erases all keys of the slot at once. REQUIRES: is_apart(slot)
  void drop(uint16_t slot);
  void set_prefix_rules(const SharedPrefixRules& rules);  // due when those of the keyspace change
  // Inserts all keys of `other`. REQUIRES: the slots that it has set apart have no keys here
  void merge(const DeadlineIndex& other);

  bool defragment(Mover& mover);  // its own nodes

 private:
  struct Traits {
    using Element = const Record*;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 127;  // a leaf takes 2 KiB, one of the allocator's sizes
    static constexpr uint64_t sign = uint64_t{1} << 63;
    // The tree compares only probes of one place. The entry at `address` is never read.
    struct Probe {
      int64_t deadline_ms;
      const Record* record;
      Address address = address_of(record);

      bool is_of(Element entry) const { return address_of(entry) == address; }
      bool operator==(const Probe& other) const {
        return address == other.address || record->key() == other.record->key();
      }
      bool operator<(const Probe& other) const {
        return address != other.address && record->key() < other.record->key();
      }
    };
    static Probe probe(Element entry) { return {0, entry}; }  // only its place has the deadline
    static uint64_t place(const Probe& probe) { return place_of(probe.deadline_ms); }
    static uint64_t place_of(int64_t ms) { return static_cast<uint64_t>(ms) ^ sign; }
    static int64_t deadline_of(uint64_t place) { return static_cast<int64_t>(place ^ sign); }
  };
  using Probe = Traits::Probe;
  using Tree = CowTree<Traits>;
  struct Apart {
    std::map<uint16_t, Tree> trees;
    SharedPrefixRules rules;
  };

  static Probe entry_at(const Tree& tree, uint64_t rank);
  Apart& apart_for_write();
  Tree* own_tree_of(std::string_view key);  // nullptr: its slot is not apart

  Tree common_;
  std::shared_ptr<Apart> apart_;  // shared with copies until it changes
};

}  // namespace coterie::state
