// Any bytes as the elements of a stream in a snapshot: what is taken can be read, changed and
// written, and is the same when it is read again.
#include <cstdint>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/server/state/values/stream_value.h"

namespace coterie::state {
namespace {

bool read_into(StreamValue& value, std::string_view bytes) {
  snapshot::FrameReader in(bytes);
  while (!in.at_end()) {
    if (!value.read_element(in)) return false;
  }
  return in.ok();
}

void read_and_change(Stream& stream) {
  uint64_t found = 0;
  stream.entries.visit({}, StreamOrder::falling, [&](const StreamEntry& entry) {
    entry.visit([](std::string_view, std::string_view) {});
    COTERIE_ASSERT(stream.entries.find(entry.id).has_value());
    return ++found, true;
  });
  COTERIE_ASSERT(found == stream.entries.size());
  if (found > 0) stream.entries.erase(stream.first_id());
  if (const auto id = stream.last_id.next()) {
    const std::string_view fields[] = {"field", "1"};
    stream.entries.append(*id, fields);
    stream.last_id = *id;
  }
  stream.producers.forget_expired(INT32_MAX);
}

void try_elements(std::string_view bytes) {
  StreamValue value, again;
  if (!read_into(value, bytes)) return;
  read_and_change(value.change());
  for (uint64_t written = 0; written < value.elements();) {
    PayloadBuilder out;
    snapshot::FrameWriter frame(out);
    snapshot::ElementWriter elements(frame);
    written += value.write_elements(written, elements);
    const bool taken = read_into(again, std::string(out.view()) + elements.tail().text());
    COTERIE_ASSERT(taken);
  }
  COTERIE_ASSERT(again.digest() == value.digest());
  COTERIE_ASSERT(again.content_bytes() == value.content_bytes());
}

}  // namespace
}  // namespace coterie::state

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::state::try_elements({reinterpret_cast<const char*>(data), size});
  coterie::state::reclaim_all();
  return 0;
}
