// Any bytes as the content of a stored value: what decodes can be stored and read again.
#include "coterie/base/assert.h"
#include "coterie/server/state/values/value_content.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::state;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  snapshot::FrameReader in(bytes);
  const std::optional<ValueSummary> summary = read_summary(in);
  if (!summary) return 0;
  const std::optional<Value> value = decode_content(*summary, in.get_bytes());
  if (!value) return 0;
  const std::optional<Value> again =
      decode_content(*summary, encode_content(*summary, *value).view());
  COTERIE_ASSERT(again && again->digest() == value->digest());
  return 0;
}
