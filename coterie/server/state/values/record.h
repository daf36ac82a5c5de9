// A Record is a key with all that belongs to it, in one allocation:
//
//   revision  usage  references  type and sizes | room for the value | key | deadline, if any
//      8        7        1             8        |     8 or more      |     |        8
//
// The room holds a string itself, up to embedded_bytes_max; of a longer one or a collection it holds
// a reference. It takes up what the allocator would leave unused, so a string of about the same
// size replaces another in place. Copies of a keyspace share records, and copy one to change it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>

#include "coterie/base/ids.h"
#include "coterie/server/state/values/deadlines.h"
#include "coterie/server/state/values/key_usage.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

class Record {
 public:
  // Longer strings are shared by those who copy them, as RENAME and EXPIRE may have to.
  static constexpr size_t embedded_bytes_max = 1'000;

  Record(const Record&) = delete;
  Record& operator=(const Record&) = delete;

  std::string_view key() const { return {value.room() + value.room_bytes_, value.key_bytes_}; }
  int64_t deadline_ms() const {
    int64_t ms = no_deadline;
    if (value.has_deadline_) std::memcpy(&ms, key().data() + key().size(), sizeof ms);
    return ms;
  }
  bool has_field_deadlines() const { return value.has_field_deadlines(); }
  bool has_expired_fields(int64_t now_ms) const {
    return has_field_deadlines() && value.field_deadlines().first_ms <= now_ms;
  }
  // From when on the key is absent.
  int64_t end_ms() const {
    return has_field_deadlines() ? std::min(deadline_ms(), value.field_deadlines().last_ms)
                                 : deadline_ms();
  }
  bool expired(int64_t now_ms) const { return end_ms() <= now_ms; }
  // False: the value has grown or shrunk, and a record of another size would serve it better.
  bool fits_value() const;
  Footprint footprint() const;  // with its value, once it fits. So its layout is format

  Revision revision;       // of the command that changed it last
  mutable KeyUsage usage;  // not replicated

 private:
  friend class SharedRecord;
  Record(std::string_view key, size_t room_bytes, int64_t deadline_ms);
  ~Record() = default;
  size_t room_bytes() const { return value.room_bytes_; }
  bool has_place_for(int64_t ms) const { return value.has_deadline_ == (ms != no_deadline); }
  void write_deadline(int64_t ms);  // REQUIRES: has_place_for(ms)

  mutable uint8_t references_ = 1;

 public:
  // The last member: its room goes on behind the object. Only assign() may change its type.
  Value value;
};

// A counted reference to a record, or to none. Not atomic; may be moved by memmove. A copy always
// refers to the same address, which the indexes of deadlines rely on.
class SharedRecord {
 public:
  SharedRecord() = default;
  explicit SharedRecord(const Record* record) : record_(const_cast<Record*>(record)) {
    if (record_ == nullptr) return;
    if (record_->references_ < UINT8_MAX) {
      ++record_->references_;
    } else {
      add_excess_reference(record_);
    }
  }
  SharedRecord(const SharedRecord& other) : SharedRecord(other.record_) {}
  SharedRecord(SharedRecord&& other) noexcept : record_(std::exchange(other.record_, nullptr)) {}
  SharedRecord& operator=(SharedRecord other) noexcept {
    std::swap(record_, other.record_);
    return *this;
  }
  ~SharedRecord() { release(record_); }

  const Record* get() const { return record_; }
  const Record& operator*() const { return *record_; }
  const Record* operator->() const { return record_; }
  // Asks for the cache lines that a small record can lie in. Inlined by force: g++ takes a function
  // that only prefetches for one without effect, and drops its calls.
  [[gnu::always_inline]] void prefetch() const {
    const auto address = reinterpret_cast<uintptr_t>(record_);
    __builtin_prefetch(record_);
    __builtin_prefetch(reinterpret_cast<const void*>(address + 64));
    __builtin_prefetch(reinterpret_cast<const void*>(address + 127));
  }

  // These return a record that nobody shares. If that is another one, it has the revision and usage
  // of the old. REQUIRES: there is a record; for assign(), one of that key or none.
  Record& for_write() { return record_->references_ == 1 ? *record_ : reallocate(); }
  Record& reallocate();  // afterwards fits_value()
  Record& set_deadline(int64_t deadline_ms);
  Record& assign(std::string_view key, std::string_view string, int64_t deadline_ms = no_deadline);
  Record& assign(std::string_view key, Value&& value, int64_t deadline_ms = no_deadline);

  bool defragment(Mover& mover);  // REQUIRES: there is a record

 private:
  template <class Content>
  Record& assign_content(std::string_view key, Content&& content, int64_t deadline_ms);
  static Record* allocate(std::string_view key, size_t room_bytes, int64_t deadline_ms,
                          const Record* old);
  static Record* copy_of(const Record& record, int64_t deadline_ms);
  static void release(Record* record) {
    if (record == nullptr) return;
    if (record->references_ == UINT8_MAX && drop_excess_reference(record)) return;
    if (--record->references_ == 0) destroy(record);
  }
  // Those that the record's own byte cannot count are in a table of the thread.
  static void add_excess_reference(const Record* record);
  static bool drop_excess_reference(const Record* record);  // false: it has none
  static void destroy(Record* record);

  Record* record_ = nullptr;
};

}  // namespace coterie::state
