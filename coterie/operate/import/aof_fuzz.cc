// Any bytes as a manifest and as an append-only file. A manifest names only files of its folder. What
// is left of a file without its torn end is sound, and can be replayed to its last byte.
#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/operate/import/aof_manifest.h"
#include "coterie/operate/import/aof_reader.h"
#include "coterie/operate/import/replay.h"

namespace coterie::importer {
namespace {

void check_manifest(std::string_view bytes) {
  const Result<std::vector<std::string>> names = files_in_manifest(bytes);
  if (!names) return;
  COTERIE_ASSERT(!names->empty());
  for (const std::string& name : *names)
    COTERIE_ASSERT(!name.empty() && name.find('/') == name.npos);
}

void check_commands(std::string_view file) {
  const uint64_t begin = size_of_leading_rdb(file).value_or(0);
  const Result<AofEnd> end = find_aof_end(file, begin);
  if (!end) return;
  COTERIE_ASSERT(end->torn.empty() == (end->offset == file.size()));
  const std::string_view sound = file.substr(0, end->offset);
  COTERIE_ASSERT(find_aof_end(sound, begin).value().torn.empty());
  const Replay::Sink sink = [](uint64_t /*db*/, Words words, bool /*joined*/) {
    COTERIE_ASSERT(!words.empty());
    return Result<void>();
  };
  Report report;
  Replay replay(0, 0, {.of_files = true}, sink, report);
  AofReader reader(sound, begin);
  for (Words words = reader.next().value(); !words.empty(); words = reader.next().value()) {
    const Result<void> taken = replay.take(words, static_cast<int64_t>(reader.offset()));
    COTERIE_ASSERT(taken.has_value());
  }
  COTERIE_ASSERT(reader.offset() == sound.size());
}

}  // namespace
}  // namespace coterie::importer

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  coterie::importer::check_manifest(bytes);
  coterie::importer::check_commands(bytes);
  return 0;
}
