// Any bytes as the parts of a value file, and as the content of a record in which one byte is then changed.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/server/log/value_format.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::store;
  const Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  const ValueFormat format{.number = 1, .seed = 7};
  constexpr uint32_t offset = 1u << 20;
  static_cast<void>(value_file_number(bytes.view()));
  static_cast<void>(ValueFormat::decode_header(bytes.view(), 1));
  static_cast<void>(format.decode(bytes, 0));
  if (size < 2) return 0;

  PayloadBuilder out;
  format.encode(out, offset, {}, bytes.view());
  std::string record(out.view());
  const Payload empty_index = format.encode_index({}, offset);
  out.append(empty_index.view().substr(empty_index.size() - value_trailer_bytes));
  for (const IndexEntry& entry :
       format.decode_index(out.take(), offset).value_or(std::vector<IndexEntry>()))
    COTERIE_ASSERT(uint64_t{entry.offset} + entry.bytes <= offset);
  COTERIE_ASSERT(format.decode(Payload::copy_of(record), offset)->content == bytes);
  char& changed = record[data[0] % record.size()];
  changed = static_cast<char>(changed ^ (data[1] | 1));
  COTERIE_ASSERT(!format.decode(Payload::copy_of(record), offset));
  return 0;
}
