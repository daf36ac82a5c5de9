// Any bytes may be read as fields, frames or messages; what is read is written and read the same.
#include "coterie/base/assert.h"
#include "coterie/tools/encoding/http.h"
#include "coterie/tools/encoding/protobuf.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::encoding;
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  for (const Field& field : read_fields(input).value_or(std::vector<Field>())) {
    const std::string written = number_field(1, field.number) + bytes_field(2, field.bytes);
    const auto again = read_fields(written);
    COTERIE_ASSERT(again && again->at(0).number == field.number &&
                   again->at(1).bytes == field.bytes);
  }
  std::string_view stream = input.substr(0, 16'384);
  if (const auto frame = take_http2_frame(stream))
    COTERIE_ASSERT(input.starts_with(http2_frame(*frame)));
  stream = input;
  while (const auto message = take_http1_message(stream)) {
    const std::string written = http1_message(message->first_line, {}, message->body);
    std::string_view again = written;
    COTERIE_ASSERT(take_http1_message(again)->body == message->body && again.empty());
  }
  return 0;
}
