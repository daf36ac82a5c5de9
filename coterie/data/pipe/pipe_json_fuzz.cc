// Any bytes as a program's line, a checkpoint or a manifest. What is accepted is written and read again unchanged.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/data/pipe/checkpoint.h"
#include "coterie/data/pipe/csv_out.h"
#include "coterie/data/pipe/folder_files.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/middle.h"
#include "coterie/data/pipe/value_commands.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::pipe;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  std::string json;
  append_json_bytes(json, bytes);
  COTERIE_ASSERT(bytes_of(json) == bytes);
  if (const auto checkpoint = decode_checkpoint(bytes))
    COTERIE_ASSERT(checkpoint->time_ms < 0 ||
                   decode_checkpoint(encode_checkpoint(*checkpoint)) == *checkpoint);
  if (const auto manifest = decode_manifest(bytes))
    COTERIE_ASSERT(decode_manifest(encode_manifest(*manifest)));
  if (const auto change = parse_change(bytes)) {
    json.clear();
    append_json(json, *change);
    const auto again = parse_change(json);
    COTERIE_ASSERT(again && again->op == change->op &&
                   (change->op != Op::put || *again == *change));
    FormulaGuard guard;
    UnfilledColumns unfilled;
    COTERIE_ASSERT(csv_line(*change, csv_columns_of(*change, {}), false, guard, unfilled));
    COTERIE_ASSERT(command_for_entry("stream", *change));
    const auto commands = commands_for_put("key", *change, false);
    COTERIE_ASSERT(!commands || !commands->empty());
  }
  return 0;
}
