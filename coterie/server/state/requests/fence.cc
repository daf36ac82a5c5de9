// See fence.h.
#include "coterie/server/state/requests/fence.h"

#include <algorithm>
#include <span>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

namespace {

constexpr uint64_t named_overhead_bytes = 64;
constexpr uint64_t family_bytes = 768;

bool is_separator(char byte) {
  const bool letter = (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
  return !letter && static_cast<unsigned char>(byte) < 0x80;
}

}  // namespace

std::string_view fence_family_name(std::string_view resource) {
  std::string_view name = resource.substr(0, resource.find_first_of("0123456789"));
  while (!name.empty() && !is_separator(name.back())) name.remove_suffix(1);
  return name;
}

uint64_t FenceFamilyTraits::digest(const FenceFamily& family) {
  Digest digest;
  digest.add(family.id);
  digest.add(family.floor);
  for (const FenceFamily::Dropped& dropped : std::span(family.highest).first(family.count)) {
    digest.add(dropped.fingerprint);
    digest.add(dropped.token);
  }
  if (family.merged_floor > 0) digest.add(family.merged_floor);
  return digest.value();
}

uint32_t FenceTable::family_of(std::string_view resource) {
  return static_cast<uint32_t>(hash_of(fence_family_name(resource))) | 1u;
}

FingerprintRecord FenceTable::record_of(std::string_view resource, uint64_t token) {
  return {FingerprintTable::fingerprint_of(resource), family_of(resource), token};
}

// Families are never removed, so one that had to use the shared floor once always does.
uint32_t FenceTable::family_in_use(uint32_t id) const {
  return families_.size() < families_max || families_.find(id) != nullptr ? id : shared_family;
}

FenceTable::Threshold FenceTable::threshold(std::string_view resource) const {
  if (const Fence* fence = named_.find(resource)) return {fence->token, true};
  return threshold(FingerprintTable::fingerprint_of(resource), family_of(resource));
}

FenceTable::Threshold FenceTable::threshold(uint64_t fingerprint, uint32_t id) const {
  const FenceFamily* family = families_.find(family_in_use(id));
  if (const auto record = recent_.find(fingerprint); record && record->tag == id) {
    if (family == nullptr || record->number >= family->merged_floor) return {record->number, true};
    return {family->merged_floor, false};
  }
  if (family == nullptr) return {};
  for (const FenceFamily::Dropped& dropped : std::span(family->highest).first(family->count)) {
    if (dropped.fingerprint == fingerprint) return {dropped.token, true};
  }
  return {family->floor, false};
}

void FenceTable::raise(std::string_view resource, uint64_t token, uint64_t table_bytes) {
  if (named_.find(resource) != nullptr) return raise_by_name(resource, token);
  const FingerprintRecord record = record_of(resource, token);
  // A name of another family with the same fingerprint was checked against another floor.
  if (const auto replaced = recent_.put(record); replaced && replaced->tag != record.tag)
    drop(*replaced);
  recent_.trim(FingerprintTable::bucket_of(record.fingerprint), table_bytes,
               [this](const FingerprintRecord& oldest) { return drop(oldest), true; });
}

void FenceTable::shrink(uint64_t step, uint64_t table_bytes) {
  recent_.shrink(step, table_bytes,
                 [this](const FingerprintRecord& oldest) { return drop(oldest), true; });
}

void FenceTable::drop(const FingerprintRecord& record) {
  const uint32_t id = family_in_use(record.tag);
  FenceFamily* family = families_.find_for_write(id);
  if (family == nullptr) family = families_.insert({.id = id}).first;
  FenceFamily::Dropped dropped{record.fingerprint, record.number};
  const auto highest = std::span(family->highest).first(family->count);
  const auto earlier =
      std::ranges::find(highest, dropped.fingerprint, &FenceFamily::Dropped::fingerprint);
  if (earlier != highest.end()) {
    earlier->token = std::max(earlier->token, dropped.token);
  } else if (dropped.token <= family->floor) {
    return;
  } else if (family->count < FenceFamily::highest_max) {
    family->highest[family->count++] = dropped;
  } else {
    const auto lowest = std::ranges::min_element(highest, {}, &FenceFamily::Dropped::token);
    if (lowest->token < dropped.token) std::swap(*lowest, dropped);
    family->floor = std::max(family->floor, dropped.token);
  }
}

bool FenceTable::full() const { return named_.size() >= Limits::fence_resources_max; }

void FenceTable::raise_by_name(std::string_view resource, uint64_t token) {
  if (Fence* fence = named_.find_for_write(resource)) {
    COTERIE_ASSERT(fence->token <= token);
    fence->token = token;
    return;
  }
  COTERIE_ASSERT(!full());
  named_.insert({Bytes(resource), token});
  name_bytes_ += resource.size();
}

uint64_t FenceTable::memory_bytes() const {
  return named_.size() * named_overhead_bytes + name_bytes_ + recent_.memory_bytes() +
         families_.size() * family_bytes;
}

void FenceTable::add_to(Digest& digest) const {
  digest.add(named_.digest());
  if (recent_.empty()) return;
  digest.add(recent_.digest());
  digest.add(families_.digest());
}

void FenceTable::write(uint64_t rank, snapshot::FrameWriter& frame) const {
  if (rank < named_.size()) {
    const Fence& fence = *named_.at(rank);
    frame.begin(snapshot::FrameKind::fence);
    frame.put_bytes(fence.resource.view());
    frame.put(fence.token);
  } else if (rank - named_.size() < recent_.buckets()) {
    frame.begin(snapshot::FrameKind::fence_bucket);
    recent_.write(rank - named_.size(), frame);
  } else {
    const FenceFamily& family = *families_.at(rank - named_.size() - recent_.buckets());
    frame.begin(snapshot::FrameKind::fence_family);
    frame.put(family.id);
    frame.put(family.floor);
    for (const FenceFamily::Dropped& dropped : std::span(family.highest).first(family.count)) {
      frame.put(dropped.fingerprint);
      frame.put(dropped.token);
    }
    if (family.merged_floor > 0) frame.put(family.merged_floor);
  }
  frame.end();
}

bool FenceTable::read_named(snapshot::FrameReader& in) {
  const std::string_view resource = in.get_bytes();
  const auto token = in.get<uint64_t>();
  if (!in.ok() || full() || named_.find(resource) != nullptr) return false;
  raise_by_name(resource, token);
  return true;
}

bool FenceTable::read_family(snapshot::FrameReader& in) {
  FenceFamily family;
  family.id = in.get<uint32_t>();
  family.floor = in.get<uint64_t>();
  while (in.ok() && !in.at_end()) {
    const auto next = in.get<uint64_t>();
    if (in.at_end()) {
      family.merged_floor = next;
      if (next == 0 || next > family.floor) return false;
      break;
    }
    if (family.count == FenceFamily::highest_max) return false;
    FenceFamily::Dropped& dropped = family.highest[family.count++];
    dropped.fingerprint = next;
    dropped.token = in.get<uint64_t>();
    if (dropped.token < family.floor) return false;
  }
  return families_.size() <= families_max && families_.insert(family).second;
}

bool FenceTable::defragment(Mover& mover) {
  const auto move_name = [&](Fence& fence) { fence.resource.defragment(mover); };
  return mover.in_turn([&] { return named_.defragment(mover, move_name); },
                       [&] { return recent_.defragment(mover); },
                       [&] { return families_.defragment(mover); });
}

}  // namespace coterie::state
