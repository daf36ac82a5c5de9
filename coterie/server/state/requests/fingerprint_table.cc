// See fingerprint_table.h. A record is the lower 6 bytes of the fingerprint, a u32 tag, and the
// number in groups of 7 bits, the lowest first (LEB128).
#include "coterie/server/state/requests/fingerprint_table.h"

#include <algorithm>
#include <string>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

namespace {

constexpr size_t tag_at = 6, number_at = 10, number_bytes_max = 10;
constexpr uint64_t stored_bits = (uint64_t{1} << 48) - 1;
constexpr uint64_t bucket_bytes_least = 64;
constexpr uint64_t bucket_overhead_bytes = 64;
constexpr uint64_t buckets_shrunk_per_step = 16;

bool continues(char byte) { return (static_cast<unsigned char>(byte) & 0x80) != 0; }

// The following three take records that are known to be well-formed.
size_t size_of(const char* record) {
  size_t last = number_at;
  while (continues(record[last])) ++last;
  return last + 1;
}

FingerprintRecord decode(uint16_t bucket, const char* at) {
  FingerprintRecord record;
  record.fingerprint = (uint64_t{bucket} << 48) | (load_le<uint64_t>(at) & stored_bits);
  record.tag = load_le<uint32_t>(at + tag_at);
  for (size_t i = size_of(at); i > number_at; --i)
    record.number = (record.number << 7) | (static_cast<unsigned char>(at[i - 1]) & 0x7fu);
  return record;
}

// The offset of the record with this fingerprint; records.size() if there is none.
size_t offset_of(std::string_view records, uint64_t fingerprint) {
  const char* at = records.data();
  const char* const end = at + records.size();
  while (at != end && ((load_le<uint64_t>(at) ^ fingerprint) & stored_bits) != 0) at += size_of(at);
  return static_cast<size_t>(at - records.data());
}

void encode(const FingerprintRecord& record, std::string& out) {
  char fixed[number_at];
  store_le(fixed, record.fingerprint);
  store_le(fixed + tag_at, record.tag);
  out.append(fixed, sizeof fixed);
  uint64_t rest = record.number;
  for (; rest >= 0x80; rest >>= 7) out.push_back(static_cast<char>(rest | 0x80));
  out.push_back(static_cast<char>(rest));
}

bool begins_with_record(std::string_view bytes) {
  if (bytes.size() <= number_at) return false;
  const std::string_view number = bytes.substr(number_at, number_bytes_max);
  return !std::all_of(number.begin(), number.end(), continues);
}

uint64_t record_digest(const FingerprintRecord& record) {
  return mix_seed(mix_seed(record.fingerprint, record.tag), record.number);
}

}  // namespace

uint64_t FingerprintTable::fingerprint_of(std::string_view name) { return hash_of(name); }

uint64_t FingerprintTable::bucket_share(uint64_t table_bytes) {
  return std::max(table_bytes / buckets_max, bucket_bytes_least);
}

std::string_view FingerprintTable::records_of(uint16_t bucket) const {
  const Bucket* found = buckets_.find(bucket);
  return found == nullptr ? std::string_view() : found->records.view();
}

std::optional<FingerprintRecord> FingerprintTable::find(uint64_t fingerprint) const {
  const std::string_view records = records_of(bucket_of(fingerprint));
  const size_t offset = offset_of(records, fingerprint);
  if (offset == records.size()) return std::nullopt;
  return decode(bucket_of(fingerprint), records.data() + offset);
}

std::optional<FingerprintRecord> FingerprintTable::put(const FingerprintRecord& record) {
  const uint16_t number = bucket_of(record.fingerprint);
  Bucket& bucket = *buckets_.insert({number, Bytes()}).first;
  const std::string_view before = bucket.records.view();
  const size_t offset = offset_of(before, record.fingerprint);
  std::string after;
  after.reserve(before.size() + number_at + number_bytes_max);
  after.append(before.substr(0, offset));
  std::optional<FingerprintRecord> replaced;
  if (offset < before.size()) {
    replaced = decode(number, before.data() + offset);
    digest_ -= record_digest(*replaced);
    after.append(before.substr(offset + size_of(before.data() + offset)));
  }
  encode(record, after);
  digest_ += record_digest(record);
  if (!replaced) ++records_;
  record_bytes_ = record_bytes_ - before.size() + after.size();
  bucket.records.assign(after);
  return replaced;
}

uint64_t FingerprintTable::bucket_bytes(uint16_t bucket) const { return records_of(bucket).size(); }

std::optional<FingerprintRecord> FingerprintTable::oldest(uint16_t bucket) const {
  const std::string_view records = records_of(bucket);
  if (records.empty()) return std::nullopt;
  return decode(bucket, records.data());
}

void FingerprintTable::trim(uint16_t bucket, uint64_t table_bytes, const MayDrop& may_drop) {
  const std::string_view before = records_of(bucket);
  const uint64_t bytes_max = bucket_share(table_bytes);
  std::string_view rest = before;
  while (rest.size() > bytes_max) {
    const FingerprintRecord record = decode(bucket, rest.data());
    if (!may_drop(record)) break;
    digest_ -= record_digest(record);
    --records_;
    rest.remove_prefix(size_of(rest.data()));
  }
  if (rest.size() == before.size()) return;
  record_bytes_ -= before.size() - rest.size();
  Bytes kept(rest);
  buckets_.find_for_write(bucket)->records.swap(kept);
}

void FingerprintTable::shrink(uint64_t step, uint64_t table_bytes, const MayDrop& may_drop) {
  if (record_bytes_ <= bucket_share(table_bytes) * buckets_max) return;
  for (uint64_t i = 0; i < buckets_shrunk_per_step; ++i)
    trim(static_cast<uint16_t>(step * buckets_shrunk_per_step + i), table_bytes, may_drop);
}

std::vector<FingerprintRecord> FingerprintTable::records_in(uint16_t bucket) const {
  std::vector<FingerprintRecord> all;
  for (auto rest = records_of(bucket); !rest.empty(); rest.remove_prefix(size_of(rest.data())))
    all.push_back(decode(bucket, rest.data()));
  return all;
}

void FingerprintTable::replace(uint16_t bucket, std::span<const FingerprintRecord> records) {
  for (const FingerprintRecord& old : records_in(bucket)) {
    digest_ -= record_digest(old);
    --records_;
  }
  std::string bytes;
  for (const FingerprintRecord& record : records) {
    encode(record, bytes);
    digest_ += record_digest(record);
    ++records_;
  }
  record_bytes_ = record_bytes_ - bucket_bytes(bucket) + bytes.size();
  buckets_.insert({bucket, Bytes()}).first->records.assign(bytes);
}

void FingerprintTable::merge(std::span<const FingerprintRecord> records,
                             uint64_t (*rank)(const FingerprintRecord&), uint64_t table_bytes,
                             const MayDrop& may_drop) {
  for (auto next = records.begin(); next != records.end();) {
    const uint16_t bucket = bucket_of(next->fingerprint);
    std::vector<FingerprintRecord> all = records_in(bucket);
    bool changed = false;
    for (; next != records.end() && bucket_of(next->fingerprint) == bucket; ++next) {
      const auto known = std::ranges::find(all, next->fingerprint, &FingerprintRecord::fingerprint);
      if (next->number <= (known == all.end() ? 0 : known->number)) continue;
      changed = true;
      if (known == all.end()) {
        all.push_back(*next);
      } else {
        if (rank(*next) > rank(*known)) known->tag = next->tag;
        known->number = next->number;
      }
    }
    if (!changed) continue;
    std::ranges::stable_sort(all, {}, rank);
    replace(bucket, all);
    trim(bucket, table_bytes, may_drop);
  }
}

uint64_t FingerprintTable::memory_bytes() const {
  return record_bytes_ + buckets_.size() * bucket_overhead_bytes;
}

void FingerprintTable::write(uint64_t rank, snapshot::FrameWriter& frame) const {
  const Bucket& bucket = *buckets_.at(rank);
  frame.put(bucket.number);
  frame.put_bytes(bucket.records.view());
}

bool FingerprintTable::read(snapshot::FrameReader& in) {
  const auto number = in.get<uint16_t>();
  const std::string_view records = in.get_bytes();
  if (records.empty() || (!empty() && buckets_.at(buckets() - 1)->number >= number)) return false;
  for (std::string_view rest = records; !rest.empty(); rest.remove_prefix(size_of(rest.data()))) {
    if (!begins_with_record(rest)) return false;
    digest_ += record_digest(decode(number, rest.data()));
    ++records_;
  }
  record_bytes_ += records.size();
  buckets_.insert({number, Bytes(records)});
  return true;
}

bool FingerprintTable::defragment(Mover& mover) {
  return buckets_.defragment(mover, [&](Bucket& bucket) { bucket.records.defragment(mover); });
}

}  // namespace coterie::state
