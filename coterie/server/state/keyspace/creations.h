// Recent creations of keys. A WATCH of a key that is not there must notice that it was made and
// removed again before EXEC, when nothing of it is left in the keyspace. So the creation of each
// key is noted: its removal, by DEL, expiry or FLUSHALL, then costs nothing.
//
// The table is bounded like a cache of several ways: a key belongs to one of 8192 buckets by its
// hash, and a bucket names the keys that it saw created last, and the newest revision among those
// that it has forgotten. Of a forgotten key it is not known whether it was created, and its EXEC gets
// an error. It takes nine other creations in the key's bucket between WATCH and EXEC: with 8,000
// creations of any keys in between that befalls one EXEC in a million, with 20,000 one in a
// thousand.
//
// SWAPDB creates all keys of a database at once: only its revision is noted, and counts for any key.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "coterie/base/digest.h"
#include "coterie/base/ids.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/keyspace/keyspace.h"

namespace coterie::state {

struct Creation {
  uint64_t hash = 0;  // of database and key
  Revision revision;
};

// What a group passes on with its slots.
struct RecentCreations {
  static constexpr size_t count_max = 1'024;  // format
  Revision complete_after;                    // it names every key that was created later
  std::vector<Creation> newest = {};
};

struct CreationBucket {
  static constexpr unsigned named_max = 8;
  uint32_t number = 0;
  uint32_t named = 0;
  Revision forgotten;                         // the newest creation that is not named any more
  std::array<Creation, named_max> creations;  // in the order in which they were noted
};

struct CreationTraits {
  using Element = CreationBucket;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 16;
  using Probe = uint64_t;
  static Probe probe(const CreationBucket& bucket) { return bucket.number; }
  static constexpr bool uniform_places = true;
  static uint64_t place(Probe number);
  static uint64_t digest(const CreationBucket& bucket);
};

class Creations {
 public:
  static constexpr unsigned bucket_bits = 13;

  // Of the creations up to this revision, any may be missing. REQUIRES: now >= begun()
  void begin(Revision now) { begun_ = now; }
  void note(uint8_t db, const KeyPlace& place, Revision revision);
  // Whether the key was created after `revision`, or may have been.
  bool since(uint8_t db, const KeyPlace& place, Revision revision) const;
  bool certainly_since(uint8_t db, const KeyPlace& place, Revision revision) const;

  RecentCreations recent() const;
  // REQUIRES: the revisions of each key have risen from one group to the next
  void adopt(const RecentCreations& arrived);

  // SWAPDB has brought keys into the database.
  void note_swap(uint8_t db, Revision revision);
  Revision last_swap(uint8_t db) const { return swaps_[db]; }  // 0: there was none
  Revision last_swap() const { return last_swap_; }            // of any database

  void add_to(Digest& digest) const;
  bool defragment(Mover& mover);

  // For a snapshot.
  Revision begun() const { return begun_; }
  uint64_t buckets() const { return buckets_.size(); }
  template <class Visit>
  void visit(uint64_t first, Visit&& visit) const {  // in order of numbers, until it returns false
    buckets_.visit(first, visit);
  }
  bool restore(const CreationBucket& bucket);  // false: it cannot be, or is there already

 private:
  void note(const Creation& creation);

  Revision begun_;
  Revision last_swap_;
  std::array<Revision, databases> swaps_;
  CowTree<CreationTraits> buckets_;
};

}  // namespace coterie::state
