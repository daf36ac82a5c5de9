// The stored values of one replica (stored_value.h), by name. They are the node's own business: nothing that
// is replicated depends on them. A value exists while a state refers to it, or a checkpoint that the node
// may still need names it. The table stays alive as long as any of its values does.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/loss_trap.h"
#include "coterie/base/payload.h"
#include "coterie/server/state/values/value_cache.h"

namespace coterie::state {

class Salvage;  // state/salvage.h
struct StreamBlock;

// Where the contents are. No function may change a state.
class ValueStorage {
 public:
  virtual ~ValueStorage() = default;

  // Gives the value a place, so that it is not missing any more. False: there is no room.
  virtual bool write(StoredValue& value, std::string_view content) = 0;
  // These two put the content into the cache. A command cannot go on without it, so load() ends the process
  // where try_load() returns false.
  virtual bool try_load(StoredValue& value) = 0;
  virtual void load(StoredValue& value) = 0;
  virtual void fetch(StoredValue& value) { load(value); }  // the same, but it need not wait
  virtual void forget(const StoredValue& /*value*/) {}
};

class StoredValues : public std::enable_shared_from_this<StoredValues> {
 public:
  static constexpr uint32_t read_ahead_bytes_max = 8u << 20;
  static constexpr size_t recent_blocks = 4;  // that make_room_for() spares

  struct Limits {
    uint64_t cache_bytes = 0;
    // Beyond these, values leave memory even in the middle of an entry.
    uint64_t cache_bytes_max = 0;
    uint64_t unstored_bytes_max = UINT64_MAX;
    // For changes that no sweep can reach yet, since their command or transaction is still running.
    uint64_t changing_bytes_max = UINT64_MAX;
    uint64_t unstored_bytes_beside_cache = UINT64_MAX;  // the cache shrinks as they grow further
    uint64_t directory_bytes_max = 0;                   // of Footprint::directory
  };

  // Without a storage it only keeps names. With one that it does not own, close() is due before that ends.
  explicit StoredValues(ValueStorage* storage = nullptr) : storage_(storage) {}
  explicit StoredValues(std::unique_ptr<ValueStorage> storage)
      : owned_(std::move(storage)), storage_(owned_.get()) {}
  void close();
  ValueStorage* storage() const { return storage_; }

  uint64_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  bool are_all_cached() const { return cache.size() == size_; }
  StoredValue* find(const ValueName& name) const;
  void visit(
      const std::function<void(StoredValue&)>& visit) const;  // it must not add or remove any

  // The content stays in the cache. None: there is no room. REQUIRES: value.can_be_stored()
  StoredRef store(const Value& value);
  StoredRef store(const StreamBlock& block);
  StoredRef store(ValueSummary summary,
                  std::string_view content);  // but the caller fills the cache
  // For a checkpoint that is being read. A new value is missing. None: the name has another summary.
  StoredRef adopt(const ValueSummary& summary, uint32_t checkpoint);
  StoredRef unknown();  // it is missing for ever
  bool has_unknown() const { return has_unknown_; }
  // Not only a checkpoint names it. A deleted key counts until it is freed.
  bool is_unknown_in_use() const {
    return has_unknown_ && find(unknown_value_name)->references > 0;
  }
  bool fill(StoredValue& value, std::string_view content);  // of the cache. False: it is malformed
  // REQUIRES: nobody refers to a content without a pin, as between commands
  void trim();
  // Trims if so many more bytes would overfill the cache. The value and the blocks that were used last stay.
  void make_room_for(uint64_t bytes);

  // Checkpoints are numbered from 1 in the order in which they are begun. Those before this one are gone.
  void keep_checkpoints_from(uint32_t oldest);
  // Frees some of the values that only those have named. False: there is no more to do.
  bool free_retired(uint64_t most);
  uint64_t retired() const { return retired_.size(); }
  uint64_t retired_bytes() const { return to_review_ > 0 ? 0 : retired_bytes_; }

  // All values are in doubt until this checkpoint or a later one names them, or they are stored again. The
  // others stay in doubt until they are freed: they were deleted before this call.
  void doubt_all(uint32_t next_checkpoint);
  uint64_t doubted() const { return doubted_; }

  Limits limits;
  ValueCache cache;
  LossTrap trap;               // while it is set, a value that cannot be read springs it
  Salvage* salvage = nullptr;  // while an entry is replayed with it
  uint64_t block_bytes = storable::block_bytes;  // only tests choose less. REQUIRES: at least 2
  uint64_t changing_bytes = 0;                   // in blocks, by the running command
  uint64_t gathered_bytes = 0;    // in that command's result, for which the cache gives way
  bool is_beyond_repair = false;  // no peer has the missing values, so nobody should wait for them
  bool has_no_peers = false;
  bool ignores_tiering = false;  // a loader stores the values of a state without tiering too
  uint32_t read_ahead_bytes = read_ahead_bytes_max;  // further values are read when they are used

 private:
  friend class StoredRef;
  friend struct StoredValue;
  // The table is divided, so that growing it never takes long.
  struct Part {
    std::vector<StoredValue*> buckets = std::vector<StoredValue*>(1);
    uint64_t size = 0;
  };
  static constexpr size_t parts = 1'024;

  StoredRef store(ValueSummary summary, const Value& value);
  CachedValue& use(StoredValue& value);
  StoredValue*& link_to(const ValueName& name) const;  // REQUIRES: there are parts
  static void resize(Part& part, size_t buckets);
  void release(StoredValue& value);

  std::unique_ptr<ValueStorage> owned_;
  ValueStorage* storage_;
  std::shared_ptr<StoredValues> self_;  // while there are values
  mutable std::vector<Part> parts_;
  uint64_t size_ = 0;
  bool has_unknown_ = false;
  ValueName last_used_;
  std::array<ValueName, recent_blocks> last_blocks_;  // the latest first
  uint32_t oldest_checkpoint_ = 1;
  uint32_t doubted_below_ = 0;  // in StoredValue::checkpoint
  uint64_t doubted_ = 0;
  std::deque<StoredValue*> retired_;
  uint64_t retired_bytes_ = 0;
  uint64_t to_review_ = 0;  // at the front of `retired_`
};

// False: the work has met a value of this table that cannot be read (base/loss_trap.h). The table may be null.
template <class Work>
bool completes_without_loss(const std::shared_ptr<StoredValues>& table, const Work& work) {
  if (table == nullptr) return work(), true;
  return std::shared_ptr(table)->trap.completes(work);  // the work may drop all other references
}

inline bool is_breaking_off(const std::shared_ptr<StoredValues>& table) {
  return table != nullptr && table->trap.has_sprung();
}

// Values that a request is about to use. They are fetched in the background, and stay in the cache until
// this is cleared.
class WantedValues {
 public:
  WantedValues() = default;
  WantedValues(WantedValues&& other) noexcept { swap(other); }
  WantedValues& operator=(WantedValues&& other) noexcept { return swap(other), *this; }
  ~WantedValues() { clear(); }

  void add(StoredValue& value);  // without fetching it yet
  // Begins to read a value that a later request is likely to use, as far as `read_ahead_bytes` allows. Nobody
  // waits for it.
  void read_ahead(StoredValue& value);
  // For a request whose further values follow from these. Once they are ready, take_second_look() is true once.
  // That look may ask for a last one.
  void ask_for_second_look() { wants_second_look_ = true; }
  bool take_second_look();
  // For requests that pop from one collection in a row. Returns how many elements the earlier ones take.
  uint64_t count_taken(const void* collection, uint64_t elements);
  void fetch();
  bool try_load();  // the same, but it waits. False: one of them cannot be read
  bool are_ready();
  bool are_beyond_repair() const;  // at least one of them
  bool is_full() const {
    return !values_.empty() && bytes_ >= values_.front()->table->read_ahead_bytes;
  }
  uint64_t bytes() const { return bytes_ + ahead_bytes_; }
  void clear();

 private:
  void swap(WantedValues& other);

  std::vector<StoredRef> values_;
  size_t ready_ = 0;  // at the front
  uint64_t bytes_ = 0, ahead_bytes_ = 0;
  std::vector<std::pair<const void*, uint64_t>> taken_;
  bool wants_second_look_ = false;
  uint8_t further_looks_ = 0;
};

// Fetches the values of each piece for a reader that has want_values(bytes, WantedValues&).
class ReadAhead {
 public:
  template <class Reader>
  bool is_ready(const Reader& reader, size_t bytes) {
    if (!std::exchange(has_asked_, true)) {
      WantedValues next;  // the last piece's stay until here, since this one may need them too
      reader.want_values(bytes, next);
      next.fetch();
      values_ = std::move(next);
    }
    return values_.are_ready();
  }
  void go_on() { has_asked_ = false; }  // after each piece
  bool is_damaged() const { return values_.are_beyond_repair(); }

 private:
  WantedValues values_;
  bool has_asked_ = false;
};

}  // namespace coterie::state
