// Any bytes as a CSV or JSON-lines file: a refusal, or rows that are JSON objects and a position from
// which the file can be continued. The first byte chooses the options; if its top bit is set, the last
// byte chooses more. The bytes may be gzip.
#include <algorithm>
#include <array>
#include <string>

#include <sys/mman.h>
#include <unistd.h>

#include "coterie/base/assert.h"
#include "coterie/data/pipe/files_in/file_source.h"
#include "coterie/data/pipe/json_parts.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::pipe;
  static const int file = memfd_create("fuzzed", 0);
  if (size == 0) return 0;
  const unsigned more = size > 1 && (data[0] & 128) != 0 ? data[--size] : 0;
  COTERIE_ASSERT(ftruncate(file, 0) == 0 && pwrite(file, data + 1, size - 1, 0) >= 0);
  const char* const encodings[] = {"", "", "utf-8", "windows-1250"};
  const uint8_t choice = data[0];
  FileOptions options{.paths = {"/proc/self/fd/" + std::to_string(file)},
                      .format = (choice & 4) != 0 ? FileFormat::json_lines : FileFormat::csv,
                      .encoding = encodings[choice & 3]};
  if ((choice & 8) != 0) options.csv.header_line = 1;
  if ((choice & 16) != 0) options.csv.decimal_mark = ',';
  if ((choice & 32) != 0) options.csv.names = {"a", "b"};
  options.csv.pads_short_rows = (choice & 64) != 0;
  if ((more & 3) != 0) options.csv.escapes = static_cast<CsvEscapes>((more & 3) - 1);
  if ((more & 4) != 0) options.csv.quote = (more & 8) != 0 ? '\'' : '\0';
  if ((more & 16) != 0) options.csv.nulls = {"", "NA"};
  if ((more & 32) != 0) options.csv.key_column = "a";
  options.csv.declared = [more](const std::string&) {
    return std::array{ColumnKind::empty, ColumnKind::text, ColumnKind::number,
                      ColumnKind::date}[more >> 6];
  };

  const auto opened = open_file_source(options);
  if (!opened) return 0;
  Source& source = *opened->source;
  COTERIE_ASSERT(source.seek("").has_value());
  while (true) {
    const auto batch = source.read({});
    COTERIE_ASSERT(batch.has_value() && source.seek(batch->position).has_value());
    for (const Record& record : batch->records)
      COTERIE_ASSERT(members_of(record.value).has_value());
    if (const std::string& position = batch->position; std::ranges::count(position, ':') > 3)
      COTERIE_ASSERT(source.seek(position.substr(0, position.rfind(':'))).has_value());
    if (batch->is_last) return 0;
  }
}
