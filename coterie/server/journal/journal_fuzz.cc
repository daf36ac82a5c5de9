// Any bytes as a journal, as a batch with a good CRC in a journal, and as the content of a record.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/server/journal/journal_format.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::journal;
  const Payload bytes = Payload::copy_of({reinterpret_cast<const char*>(data), size});
  static_cast<void>(scan_journal(bytes));
  if (size < 16) return 0;

  std::string batch = bytes.text();
  store_le(&batch[4], static_cast<uint32_t>(size));
  store_le(batch.data(), crc32c(std::string_view(batch).substr(4)));
  batch.resize(size + world::rest_of_sector(size));
  const Payload header =
      encode_journal_header(load_le<uint64_t>(&batch[8]), ring_offset + batch.size());
  const JournalScan scan = scan_journal(Payload::copy_of(header.text() + batch)).value();
  for (const Record& record : scan.records) {
    COTERIE_ASSERT(patched(bytes, data[0], {&record.patch, 1}).size() == size);
    COTERIE_ASSERT(!parts_of({&record.patch, 1}).empty());
  }

  const Payload parts[] = {Payload::copy_of("x"), bytes};
  BatchEncoder encoder;
  encoder.add("file", 1, 0, parts);
  const Patch patch = decode_batch(encoder.take({})).value().records.at(0).patch;
  COTERIE_ASSERT(patched(Payload::copy_of(std::string(size, '?')), 1, {&patch, 1}) == bytes);
  return 0;
}
