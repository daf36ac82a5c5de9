// Any bytes as the items of an RDB file of either family: an error, or keys whose commands fit into
// steps. The checksum is left out, as Redis does with `rdbchecksum no`.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/operate/import/survey.h"
#include "coterie/operate/import/values.h"
#include "coterie/server/state/rdb/rdb_file.h"

namespace coterie::importer {
namespace {

void check(std::string_view file) {
  const Result<Survey> survey = survey_rdb(file, 0, true, Options());
  if (!survey) return;
  RdbReader reader = RdbReader::open(file).value();
  for (RdbItem item; reader.next(item).value();) {
    if (item.kind != RdbItem::Kind::key || !survey->takes(item)) continue;
    const CommandSink sink = [](Words words) {
      COTERIE_ASSERT(fits_a_step(words));
      return Result<void>();
    };
    COTERIE_ASSERT(write_key(item, sink).has_value());
    const std::string payload = payload_of(item.value);
    COTERIE_ASSERT(content_of(value_in_payload(payload).value(), 0).has_value());
  }
}

}  // namespace
}  // namespace coterie::importer

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace rdb = coterie::state::rdb;
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  coterie::importer::check(bytes);
  for (const uint16_t version : {rdb::version_of_redis_8_10, rdb::version_of_valkey_9})
    coterie::importer::check(rdb::file_header(version) + bytes + '\xff' + std::string(8, '\0'));
  return 0;
}
