// Any bytes as an input file, as standard error, as a record and as a run: they are read or refused.
#include <sys/mman.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/data/mapreduce/reporter.h"
#include "coterie/data/mapreduce/run_file.h"
#include "coterie/data/mapreduce/splits.h"

namespace coterie::map_reduce {
namespace {

// The path of a file in memory that holds the bytes until the next call.
std::string as_file(std::string_view bytes) {
  static const int file = ::memfd_create("fuzz", 0);
  COTERIE_ASSERT(::ftruncate(file, 0) == 0 && ::pwrite(file, bytes.data(), bytes.size(), 0) >= 0);
  return "/proc/self/fd/" + std::to_string(file);
}

Result<std::string> text_in_splits(const std::string& path, uint64_t split_bytes) {
  std::vector<Split> splits;
  COTERIE_CHECK(split_file(path, split_bytes, false, splits));
  std::string text;
  for (const Split& split : splits) {
    COTERIE_TRY(reader, SplitReader::open(path, split, 1 << 20));
    for (size_t before = text.npos; before != text.size();) {
      before = text.size();
      COTERIE_TRY(piece, reader->next());
      text += piece;
    }
  }
  return text;
}

// With a valid checksum, so that the records are reached.
void read_as_block(std::string block) {
  char checksum[4];
  store_le(checksum, crc32c(block));
  block.append(checksum, 4);
  SegmentReader reader(File::open(as_file(block)).value(), {0, block.size(), 100});
  while (reader.advance().value_or(false)) {
    COTERIE_ASSERT(reader.line().text.size() <= 100);
    COTERIE_ASSERT(reader.line().key() == Line::of(reader.line().text).key());
  }
}

}  // namespace
}  // namespace coterie::map_reduce

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::map_reduce;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::string path = as_file(bytes);
  const coterie::Result<std::string> whole = text_in_splits(path, size + 1);
  COTERIE_ASSERT(!whole || whole->empty() || whole->back() == '\n');
  COTERIE_ASSERT(!whole || text_in_splits(path, size / 3 + 1).value() == *whole);
  read_as_block(std::string(bytes));
  Reporter reporter;
  if (reporter.take(bytes) && reporter.finish())
    COTERIE_ASSERT(unseal<Pulse>(seal(reporter.pulse())).has_value());
  COTERIE_ASSERT(!unseal<Ticket>(bytes) || bytes.starts_with("CMR1"));
  return 0;
}
