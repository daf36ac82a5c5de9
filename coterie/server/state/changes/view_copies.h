// This node's copies of the data of the open views, and an estimate of the memory that they pin: the old
// versions that only they keep alive. Above a limit, the oldest copy is dropped
// (docs/decisions/0060-views.md).
//
// Nodes differ in the copies that they have. Nothing that an entry does or answers may depend on them.
//
// A version lives from its writing until its replacement, so the copies that hold it are neighbours in the
// order of their opening. It is charged to the newest of them when it is replaced. When that copy is
// dropped, the charge passes to the one before, if that holds the version too.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/view_leases.h"

namespace coterie::state {

class ViewCopies final : public KeyspaceWatcher {
 public:
  // nullptr: this node has no copy. Valid until the next entry.
  const Keyspace* find(std::string_view id) const;
  bool empty() const { return copies_.empty(); }
  size_t size() const { return copies_.size(); }
  uint64_t pinned_bytes() const { return pinned_bytes_; }
  uint64_t lost() const { return lost_; }  // copies that were dropped for their memory

  // Freezes the database of the lease, without the streams of its feeds.
  void add(const StateData& state, const ViewLease& lease);
  // The state is now one from a snapshot, which shares nothing with the copies.
  void note_new_state();
  // Notes the changes of the state's keys until settle(). Meanwhile the state must not be copied or moved.
  void watch(StateData& state);
  bool is_watching() const { return state_ != nullptr; }
  // Drops the copies whose lease has ended, and then those that pin more than view-memory or `bytes_max`.
  // REQUIRES: is_watching()
  void settle(uint64_t bytes_max = UINT64_MAX);

  void changing(const KeyPlace& place, const Record* stored) override;
  void flushing(uint8_t db) override;

 private:
  // The copies of one line were made of the same keys: no SWAPDB has come between them.
  struct Line {
    uint8_t db = 0;
    Revision last_swap;
    bool operator==(const Line&) const = default;
  };
  struct LargeValue {
    uint64_t pinned_bytes = 0;
    bool is_queued = false;
  };
  struct Copy {
    std::string id;
    uint32_t user = 0;
    Line line;
    Revision revision;
    Keyspace keys;
    // What this copy does not share with the next one of the line, or else with the live data:
    bool pins_all = false;
    uint64_t changes = 0;  // each has copied a part of the keyspace's tables
    std::map<Revision, uint64_t>
        small_values;  // by the revision of the oldest copy that holds them
    std::map<std::string, LargeValue, std::less<>> large_values;
    uint64_t value_bytes = 0;        // of both kinds
    std::deque<std::string> queued;  // large values that have changed since they were measured

    uint64_t pinned_bytes() const;
    void queue(std::string_view key);
  };

  Copy* neighbour(size_t of, int step);  // in its line; nullptr: there is none
  void drop(size_t index);
  void find_newest();
  void measure_queued(const StateData& state);
  size_t next_to_lose() const;  // REQUIRES: there are copies
  void keep_to_limit(uint64_t limit_bytes);

  StateData* state_ = nullptr;                // that is being watched
  std::vector<Copy> copies_;                  // the oldest first
  std::vector<size_t> newest_;                // of each line
  std::shared_ptr<const ViewLeases> leases_;  // as settle() last saw them
  int64_t steps_ = 0;                         // that measuring may take now; below 0 it is in debt
  uint64_t pinned_bytes_ = 0;
  uint64_t lost_ = 0;
};

// The setting view-memory. Its default is a quarter of the memory ceiling, or 1 GiB if none is known.
uint64_t view_memory_limit(const StateData& state);

// The state's copies, which are made if there are none, shared with no other state, and watching.
ViewCopies& watch_for_views(StateData& state);

}  // namespace coterie::state
