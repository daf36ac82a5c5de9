// See creations.h.
#include "coterie/server/state/keyspace/creations.h"

#include <algorithm>

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

namespace {

uint64_t hash_in(uint8_t db, const KeyPlace& place) {
  return place.hash + db * uint64_t{0x9e3779b97f4a7c15};
}

uint64_t bucket_of(uint64_t hash) { return hash >> (64 - Creations::bucket_bits); }

// nullptr: the bucket does not name it.
const Creation* named_in(const CreationBucket* bucket, uint64_t hash) {
  for (unsigned i = 0; bucket != nullptr && i < bucket->named; ++i) {
    if (bucket->creations[i].hash == hash) return &bucket->creations[i];
  }
  return nullptr;
}

// The key was not created after this revision, as far as its bucket can tell.
Revision latest_in(const CreationBucket* bucket, uint64_t hash) {
  if (const Creation* named = named_in(bucket, hash)) return named->revision;
  return bucket != nullptr ? bucket->forgotten : Revision();
}

}  // namespace

uint64_t CreationTraits::place(Probe number) { return number << (32 - Creations::bucket_bits); }

uint64_t CreationTraits::digest(const CreationBucket& bucket) {
  Digest digest;
  digest.add(bucket.number);
  digest.add(bucket.forgotten.value);
  for (unsigned i = 0; i < bucket.named; ++i) {
    digest.add(bucket.creations[i].hash);
    digest.add(bucket.creations[i].revision.value);
  }
  return digest.value();
}

void Creations::note(uint8_t db, const KeyPlace& place, Revision revision) {
  note({hash_in(db, place), revision});
}

void Creations::note(const Creation& creation) {
  const uint64_t hash = creation.hash;
  CreationBucket* bucket = buckets_.find_for_write(bucket_of(hash));
  if (bucket == nullptr) {
    CreationBucket fresh;
    fresh.number = static_cast<uint32_t>(bucket_of(hash));
    bucket = buckets_.insert(fresh).first;
  }
  const auto begin = bucket->creations.begin();
  auto end = begin + bucket->named;
  auto leaves = std::find_if(begin, end, [&](const Creation& one) { return one.hash == hash; });
  if (leaves == end && bucket->named == CreationBucket::named_max) {
    leaves = begin;
    // The step of a transaction across groups can have an older revision than those before it.
    bucket->forgotten = std::max(bucket->forgotten, begin->revision);
  }
  if (leaves != end) {
    std::move(leaves + 1, end, leaves);
    --end;
  }
  *end = creation;
  bucket->named = static_cast<uint32_t>(end - begin) + 1;
}

void Creations::note_swap(uint8_t db, Revision revision) {
  swaps_[db] = revision;
  last_swap_ = std::max(last_swap_, revision);
}

bool Creations::since(uint8_t db, const KeyPlace& place, Revision revision) const {
  if (revision < begun_ || revision < swaps_[db]) return true;
  const uint64_t hash = hash_in(db, place);
  return latest_in(buckets_.find(bucket_of(hash)), hash) > revision;
}

bool Creations::certainly_since(uint8_t db, const KeyPlace& place, Revision revision) const {
  const uint64_t hash = hash_in(db, place);
  const Creation* named = named_in(buckets_.find(bucket_of(hash)), hash);
  return named != nullptr && named->revision > revision;
}

RecentCreations Creations::recent() const {
  RecentCreations recent{std::max(begun_, last_swap_)};
  std::vector<Creation>& all = recent.newest;
  buckets_.visit(0, [&](const CreationBucket& bucket) {
    recent.complete_after = std::max(recent.complete_after, bucket.forgotten);
    all.insert(all.end(), bucket.creations.begin(), bucket.creations.begin() + bucket.named);
    return true;
  });
  if (all.size() > RecentCreations::count_max) {
    std::vector<uint64_t> revisions(all.size());
    std::ranges::transform(all, revisions.begin(), [](auto& one) { return one.revision.value; });
    const auto left_out = revisions.end() - RecentCreations::count_max - 1;
    std::nth_element(revisions.begin(), left_out, revisions.end());
    recent.complete_after = std::max(recent.complete_after, Revision(*left_out));
  }
  std::erase_if(all, [&](const Creation& one) { return one.revision <= recent.complete_after; });
  return recent;
}

void Creations::adopt(const RecentCreations& arrived) {
  begun_ = std::max(begun_, arrived.complete_after);
  for (const Creation& one : arrived.newest) {
    if (one.revision > latest_in(buckets_.find(bucket_of(one.hash)), one.hash)) note(one);
  }
}

void Creations::add_to(Digest& digest) const {
  digest.add(begun_.value);
  digest.add(buckets_.digest());
  if (!last_swap_) return;
  for (const Revision swap : swaps_) digest.add(swap.value);
}

// The revisions may be in any order, because a step has that of its speculation.
bool Creations::restore(const CreationBucket& bucket) {
  if (bucket.named == 0 || bucket.named > CreationBucket::named_max) return false;
  for (unsigned i = 0; i < bucket.named; ++i) {
    const Creation& one = bucket.creations[i];
    if (bucket_of(one.hash) != bucket.number) return false;
  }
  return buckets_.insert(bucket).second;
}

bool Creations::defragment(Mover& mover) { return buckets_.defragment(mover); }

}  // namespace coterie::state
