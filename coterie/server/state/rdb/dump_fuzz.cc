// Any bytes as a payload of RESTORE, under a checksum that is right: an error, or a value that a
// snapshot can hold and that comes back from its own dump. They are also read as the beginning of an export.
#include "coterie/base/assert.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/manifest.h"

namespace coterie::state {
namespace {

constexpr int64_t now_ms = 1'700'000'000'000;

std::string dump_of(const Value& value) {
  Dump dump(value, now_ms);
  while (!dump.advance(3)) continue;
  return dump.take();
}

// Of all types only streams have more to check in a snapshot than that elements are distinct.
void check_in_snapshot(const Value& stream) {
  Value loaded(ValueType::stream);
  for (uint64_t written = 0; written < stream.elements();) {
    PayloadBuilder bytes;
    snapshot::FrameWriter frame(bytes);
    snapshot::ElementWriter out(frame);
    written += stream.write_elements(written, out);
    bytes.append(out.tail().view());
    for (snapshot::FrameReader in(bytes.view()); !in.at_end();)
      COTERIE_ASSERT(loaded.read_element(in));
  }
  COTERIE_ASSERT(loaded.digest() == stream.digest());
}

void check(std::string_view body) {
  rdb::Manifest::read(body);
  rdb::Writer payload;
  payload.raw(body);
  const auto value = restore_value(payload.take_payload(rdb::version_of_redis_8_8), now_ms);
  if (!value || value->elements() == 0) return;
  if (value->is(ValueType::stream)) check_in_snapshot(*value);
  const std::string dumped = dump_of(*value);
  const auto again = restore_value(dumped, now_ms);
  COTERIE_ASSERT(again && dump_of(*again) == dumped);
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::check({reinterpret_cast<const char*>(data), size});
  coterie::state::reclaim_all();
  return 0;
}
