// See entry.h.
#include "coterie/base/entry.h"

#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/entry_layout.h"

namespace coterie {

Result<Entry> Entry::from_bytes(const Payload& bytes) {
  using namespace entry_layout;
  if (bytes.size() < entry_header_bytes)
    return fail(Fault::corrupt, "entry shorter than its header");
  const char* at = bytes.data();
  const auto size_bytes = load_le<uint32_t>(at + size_at);
  if (size_bytes < entry_header_bytes || size_bytes > bytes.size() ||
      size_bytes > entry_bytes_max) {
    return fail(Fault::corrupt, "entry with an impossible size");
  }
  if (crc32c({at + checked_from, size_bytes - checked_from}) != load_le<uint32_t>(at + crc_at)) {
    return fail(Fault::corrupt, "entry fails its CRC");
  }
  const auto kind = load_le<uint16_t>(at + kind_at);
  const auto feature_level = load_le<uint16_t>(at + feature_level_at);
  if (kind > static_cast<uint16_t>(EntryKind::level_raised) ||
      feature_level > feature_level_known) {
    return fail(Fault::invalid, "entry of a newer version (kind " + std::to_string(kind) +
                                    ", feature level " + std::to_string(feature_level) +
                                    "): install that version here too");
  }
  Entry entry;
  entry.group = GroupId(load_le<uint32_t>(at + group_at));
  entry.kind = static_cast<EntryKind>(kind);
  entry.feature_level = feature_level;
  entry.term = Term(load_le<uint64_t>(at + term_at));
  entry.index = Index(load_le<uint64_t>(at + index_at));
  entry.stamp_ms = load_le<int64_t>(at + stamp_at);
  entry.bytes = bytes.slice(0, size_bytes);
  return entry;
}

void reserve_entry_header(PayloadBuilder& out) {
  COTERIE_ASSERT(out.size() == 0);
  out.extend(entry_header_bytes);
}

Entry seal_entry(const Entry& header, PayloadBuilder& out) {
  using namespace entry_layout;
  COTERIE_ASSERT(out.size() >= entry_header_bytes && out.size() <= entry_bytes_max);
  char bytes[entry_header_bytes];
  store_le(bytes + size_at, static_cast<uint32_t>(out.size()));
  store_le(bytes + group_at, static_cast<uint32_t>(header.group.value));
  store_le(bytes + kind_at, static_cast<uint16_t>(header.kind));
  store_le(bytes + feature_level_at, header.feature_level);
  store_le(bytes + term_at, header.term.value);
  store_le(bytes + index_at, header.index.value);
  store_le(bytes + stamp_at, header.stamp_ms);
  out.overwrite(checked_from, {bytes + checked_from, entry_header_bytes - checked_from});
  store_le(bytes + crc_at, crc32c(out.view().substr(checked_from)));
  out.overwrite(0, {bytes, checked_from});
  Entry entry = header;
  entry.bytes = out.take();
  return entry;
}

Entry make_entry(const Entry& header, std::string_view body) {
  PayloadBuilder out(entry_header_bytes + body.size());
  reserve_entry_header(out);
  out.append(body);
  return seal_entry(header, out);
}

}  // namespace coterie
