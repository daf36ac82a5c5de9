// FENCE resource token COMMAND: the highest token that a resource has seen; commands with a lower
// one are refused. A lock holder that was stopped past its time and then goes on is thereby kept
// out (Kleppmann 2016, "How to do distributed locking").
//
// The table takes any number of resources in bounded memory, and never underestimates a token
// (docs/decisions/0032-once-and-fence-without-end.md). The resources that were used last are kept
// by their fingerprints. When one is dropped, its token raises the floor of its family, and from
// then on a resource of that family that is not in the table needs a token at or above the floor.
// A family is a prefix of the name, such as "order:", so that applications whose tokens have
// different magnitudes do not refuse each other. The few highest dropped tokens of a family stay
// with their fingerprints, so that a stray huge token does not become the floor.
//
// Up to feature level 4 resources are kept by name and never dropped, and a full table refuses new
// ones. Those stay where they are until level 19, or until tables are merged.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/requests/fingerprint_table.h"

namespace coterie::state {

struct FamilyRecord;  // name_records.h

struct Fence {
  Bytes resource;
  uint64_t token = 0;
};
struct FenceTraits {
  using Element = Fence;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 64;
  using Probe = std::string_view;
  static Probe probe(const Fence& fence) { return fence.resource.view(); }
  static uint64_t place(Probe resource) { return hash_of(resource); }
  static uint64_t digest(const Fence& fence) { return hash_of(fence.resource.view(), fence.token); }
};

// What is left of the dropped resources of one family.
struct FenceFamily {
  static constexpr uint32_t highest_max = 32;
  struct Dropped {
    uint64_t fingerprint = 0;
    uint64_t token = 0;
  };
  uint32_t id = 0;
  uint32_t count = 0;  // of `highest`
  uint64_t floor = 0;  // no dropped resource outside `highest` has seen a higher token
  std::array<Dropped, highest_max> highest{};  // none is below the floor
  // The highest floor of another group. It also holds for the resources that are kept here, because that
  // group may have raised and dropped any of them. It is not above `floor`.
  uint64_t merged_floor = 0;
};
struct FenceFamilyTraits {
  using Element = FenceFamily;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 8;
  using Probe = uint32_t;
  static Probe probe(const FenceFamily& family) { return family.id; }
  static uint64_t place(Probe id) { return id; }
  static uint64_t digest(const FenceFamily& family);
};

// The name up to its last separator before the first digit: "lock:order:" of "lock:order:17:paid".
// A separator is any ASCII character other than a letter or a digit.
std::string_view fence_family_name(std::string_view resource);

class FenceTable {
 public:
  static constexpr uint64_t families_max = 4'096;  // all further ones share one floor
  static constexpr uint32_t shared_family = 0;     // of those; no name has this id

  // The lowest token that a resource accepts.
  struct Threshold {
    uint64_t token = 0;
    bool seen = false;  // true: the resource itself has seen it; false: it is the family's floor
  };
  Threshold threshold(std::string_view resource) const;

  // Both note that a resource has seen a token. REQUIRES: it is not below the threshold
  // `table_bytes` bounds the fingerprints.
  void raise(std::string_view resource, uint64_t token, uint64_t table_bytes);
  // Up to level 4. REQUIRES: !full(), or the resource has seen a token
  void raise_by_name(std::string_view resource, uint64_t token);
  bool full() const;
  void forget_names(uint64_t table_bytes);  // those resources are kept by fingerprint from now on

  // Once for each entry, with its index: see FingerprintTable::shrink.
  void shrink(uint64_t step, uint64_t table_bytes);

  // For the groups of a sharded cluster, whose tables are merged (name_records.h).
  void merge(std::span<const FingerprintRecord> records, uint64_t table_bytes);
  void merge(const FamilyRecord& record, uint64_t table_bytes);
  void assume(std::string_view resource, Threshold least);  // what another table has said
  static FingerprintRecord record_of(std::string_view resource, uint64_t token);
  const CowTree<FenceTraits>& named() const { return named_; }
  const FingerprintTable& recent() const { return recent_; }
  const CowTree<FenceFamilyTraits>& families() const { return families_; }

  uint64_t size() const { return named_.size() + recent_.size(); }  // resources that are kept
  uint64_t memory_bytes() const;  // an estimate that is the same on every replica
  void add_to(Digest& digest) const;
  bool defragment(Mover& mover);

  // For a snapshot: whole frames, by rank.
  uint64_t frames() const { return named_.size() + recent_.buckets() + families_.size(); }
  void write(uint64_t rank, snapshot::FrameWriter& frame) const;
  // Each takes the fields of one frame. False: they are malformed, or repeat an earlier frame.
  bool read_named(snapshot::FrameReader& in);
  bool read_bucket(snapshot::FrameReader& in) { return recent_.read(in); }
  bool read_family(snapshot::FrameReader& in);

 private:
  static uint32_t family_of(std::string_view resource);
  Threshold threshold(uint64_t fingerprint, uint32_t id) const;
  FenceFamily& raise_floor(uint32_t id, uint64_t floor);
  uint32_t family_in_use(uint32_t id) const;
  void drop(const FingerprintRecord& record);

  CowTree<FenceTraits> named_;
  uint64_t name_bytes_ = 0;
  FingerprintTable recent_;  // the tag is the family's id
  CowTree<FenceFamilyTraits> families_;
};

}  // namespace coterie::state
