// A FingerprintTable remembers one number for each of many millions of names, in 11 to 19 bytes a
// name. It does not store the name, only its 64-bit hash. ONCE and FENCE use it for numbers where
// too high a value causes an error and never a wrong result, so two names with the same hash are
// safe.
//
// The upper 16 bits of a fingerprint choose one of 65,536 buckets. A bucket is one byte string with
// its records in the order in which they were last put. The owner bounds each bucket and drops its
// oldest records, so every operation costs one pass over a few KiB, and nothing is ever rehashed.
// Copies share their memory.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {

namespace snapshot {
class FrameReader;
class FrameWriter;
}  // namespace snapshot

struct FingerprintRecord {
  uint64_t fingerprint = 0;
  uint32_t tag = 0;  // its meaning is up to the owner of the table
  uint64_t number = 0;

  auto operator<=>(const FingerprintRecord&) const = default;
};

class FingerprintTable {
 public:
  static constexpr uint64_t buckets_max = 65'536;
  static constexpr uint64_t record_bytes_least = 11;  // with a number below 128

  static uint64_t fingerprint_of(std::string_view name);
  static uint16_t bucket_of(uint64_t fingerprint) {
    return static_cast<uint16_t>(fingerprint >> 48);
  }
  // The size of each bucket in a table of `table_bytes`. There is always room for a few records.
  static uint64_t bucket_share(uint64_t table_bytes);

  std::optional<FingerprintRecord> find(uint64_t fingerprint) const;
  // Makes `record` the newest of its bucket. Returns the record that it replaces, if any.
  std::optional<FingerprintRecord> put(const FingerprintRecord& record);

  uint64_t bucket_bytes(uint16_t bucket) const;
  std::optional<FingerprintRecord> oldest(uint16_t bucket) const;
  // Drops the oldest records of a bucket until it fits its share of `table_bytes`, or until
  // `may_drop` returns false for the next one.
  using MayDrop = std::function<bool(const FingerprintRecord&)>;
  void trim(uint16_t bucket, uint64_t table_bytes, const MayDrop& may_drop);
  // If the table is larger than `table_bytes`, as it is after a limit was lowered, trims a few
  // buckets. Consecutive values of `step` visit all of them in turn.
  void shrink(uint64_t step, uint64_t table_bytes, const MayDrop& may_drop);

  // Adds the records whose numbers are higher than those here. Each bucket that changes is sorted by
  // `rank`, the lowest counting as the oldest, and then trimmed. Records of one bucket should be adjacent.
  void merge(std::span<const FingerprintRecord> records, uint64_t (*rank)(const FingerprintRecord&),
             uint64_t table_bytes, const MayDrop& may_drop);
  std::vector<FingerprintRecord> records_in(uint16_t bucket) const;

  uint64_t size() const { return records_; }
  bool empty() const { return records_ == 0; }
  uint64_t memory_bytes() const;  // an estimate that is the same on every replica
  uint64_t digest() const { return digest_; }
  bool defragment(Mover& mover);

  // For a snapshot: the fields of one frame for each bucket in use.
  uint64_t buckets() const { return buckets_.size(); }
  void write(uint64_t rank, snapshot::FrameWriter& frame) const;
  bool read(snapshot::FrameReader& in);  // false: malformed, or out of order

  // For comparing two copies.
  struct Bucket {
    uint16_t number = 0;
    Bytes records;
  };
  struct BucketTraits {
    using Element = Bucket;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 64;
    using Probe = uint16_t;
    static Probe probe(const Bucket& bucket) { return bucket.number; }
    static uint64_t place(Probe number) { return number; }
    static uint64_t digest(const Bucket&) { return 0; }
  };

  const CowTree<BucketTraits>& all_buckets() const { return buckets_; }

 private:
  std::string_view records_of(uint16_t bucket) const;
  void replace(uint16_t bucket, std::span<const FingerprintRecord> records);

  CowTree<BucketTraits> buckets_;
  uint64_t records_ = 0;
  uint64_t record_bytes_ = 0;
  uint64_t digest_ = 0;  // the sum of the digests of all records
};

}  // namespace coterie::state
