// See fence.h: how a table takes in the records of another group's.
#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/requests/name_records.h"

namespace coterie::state {

FenceFamily& FenceTable::raise_floor(uint32_t id, uint64_t floor) {
  FenceFamily& family = *families_.insert({.id = family_in_use(id)}).first;
  family.floor = std::max(family.floor, floor);
  const auto used = std::span(family.highest).first(family.count);
  const auto end = std::remove_if(used.begin(), used.end(), [&](const FenceFamily::Dropped& one) {
    return one.token < family.floor;
  });
  family.count = static_cast<uint32_t>(end - used.begin());
  return family;
}

void FenceTable::assume(std::string_view resource, Threshold least) {
  if (least.seen) return raise(resource, least.token, UINT64_MAX);
  if (least.token > 0) raise_floor(family_of(resource), least.token);
}

// A name would hide a higher token that arrives under its fingerprint.
void FenceTable::forget_names(uint64_t table_bytes) {
  name_bytes_ = 0;
  std::exchange(named_, {}).visit(0, [&](const Fence& fence) {
    raise(fence.resource.view(), fence.token, table_bytes);
    return true;
  });
}

void FenceTable::merge(std::span<const FingerprintRecord> records, uint64_t table_bytes) {
  forget_names(table_bytes);
  std::vector<FingerprintRecord> news;
  for (const FingerprintRecord& record : records) {
    if (record.number <= threshold(record.fingerprint, record.tag).token) continue;
    const auto other = recent_.find(record.fingerprint);
    other && other->tag != record.tag ? drop(record) : news.push_back(record);
  }
  // The lowest tokens go first, since they raise the floors least.
  recent_.merge(
      news, [](const FingerprintRecord& one) { return one.number; }, table_bytes,
      [this](const FingerprintRecord& oldest) { return drop(oldest), true; });
}

void FenceTable::merge(const FamilyRecord& record, uint64_t table_bytes) {
  forget_names(table_bytes);
  std::vector<uint32_t> concerned{record.id};
  if (record.id == shared_family) {
    families_.visit(0, [&](const FenceFamily& own) {
      if (own.id != shared_family && !std::ranges::binary_search(record.except, own.id))
        concerned.push_back(own.id);
      return true;
    });
  }
  for (const uint32_t id : concerned) {
    FenceFamily& family = raise_floor(id, record.floor);
    family.merged_floor = std::max(family.merged_floor, record.floor);
    for (const FenceFamily::Dropped& one : record.highest) drop({one.fingerprint, id, one.token});
  }
  for (const FenceFamily::Dropped& one : record.highest) {
    if (const auto kept = recent_.find(one.fingerprint); kept && kept->number < one.token)
      recent_.put({one.fingerprint, kept->tag, one.token});
  }
}

}  // namespace coterie::state
