// See identity_format.h.
#include "coterie/server/log/identity_format.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/crc32c.h"

namespace coterie::store {

namespace {

constexpr std::string_view identity_magic = "COTPAPER";
constexpr size_t identity_fixed_bytes = 64;

void append_copy(PayloadBuilder& out, const ReplicaIdentity& identity) {
  const size_t start = out.size();
  char* at = out.extend(identity_fixed_bytes);
  identity_magic.copy(at, identity_magic.size());
  store_le(at + 8, identity_format_version);
  store_le(at + 12, uint32_t{0});
  store_le(at + 16, identity.cluster.high);
  store_le(at + 24, identity.cluster.low);
  store_le(at + 32, identity.node.value);
  store_le(at + 40, identity.replica.high);
  store_le(at + 48, identity.replica.low);
  store_le(at + 56, static_cast<uint64_t>(identity.bootstrap.size()));
  out.append(identity.bootstrap);
  char crc[4];
  store_le(crc, crc32c(out.view().substr(start)));
  out.overwrite(start + 12, {crc, sizeof crc});
}

// The copy at the front of `bytes`; `used` says how long it is.
Result<std::optional<ReplicaIdentity>> decode_copy(std::string_view bytes, size_t& used) {
  used = 0;
  if (bytes.size() < identity_fixed_bytes || bytes.substr(0, 8) != identity_magic)
    return std::nullopt;
  const char* at = bytes.data();
  const auto length = load_le<uint64_t>(at + 56);
  if (length > bootstrap_bytes_max || length > bytes.size() - identity_fixed_bytes) {
    return std::nullopt;
  }
  const std::string_view rest = bytes.substr(16, identity_fixed_bytes - 16 + length);
  constexpr std::string_view no_crc("\0\0\0\0", 4);
  if (load_le<uint32_t>(at + 12) != crc32c(rest, crc32c(no_crc, crc32c({at, 12})))) {
    return std::nullopt;
  }
  if (load_le<uint32_t>(at + 8) != identity_format_version) {
    return fail(Fault::invalid,
                fmt::format("data directory of format {}, this program knows {}: use the program "
                            "that wrote it, or an empty directory",
                            load_le<uint32_t>(at + 8), identity_format_version));
  }
  ReplicaIdentity identity;
  identity.cluster.high = load_le<uint64_t>(at + 16);
  identity.cluster.low = load_le<uint64_t>(at + 24);
  identity.node = NodeId(load_le<uint64_t>(at + 32));
  identity.replica.high = load_le<uint64_t>(at + 40);
  identity.replica.low = load_le<uint64_t>(at + 48);
  identity.bootstrap = std::string(bytes.substr(identity_fixed_bytes, length));
  used = identity_fixed_bytes + length;
  return identity;
}

}  // namespace

Payload encode_identity(const ReplicaIdentity& identity) {
  COTERIE_ASSERT(identity.bootstrap.size() <= bootstrap_bytes_max);
  PayloadBuilder out(2 * (identity_fixed_bytes + identity.bootstrap.size()));
  append_copy(out, identity);
  append_copy(out, identity);
  return out.take();
}

Result<IdentityScan> scan_identity(std::string_view file) {
  IdentityScan scan;
  // Both copies are equally long, so the second begins in the middle.
  for (const size_t start : {size_t{0}, file.size() / 2}) {
    size_t used = 0;
    COTERIE_TRY(identity, decode_copy(file.substr(start), used));
    if (identity && !scan.identity) {
      scan.identity = std::move(identity);
    } else if (!identity) {
      scan.one_bad = true;
    }
  }
  if (!scan.identity) {
    COTERIE_COVERAGE_MARK("both copies of the identity bad");
  } else if (scan.one_bad) {
    COTERIE_COVERAGE_MARK("one copy of the identity bad, the other one used");
  }
  return scan;
}

}  // namespace coterie::store
