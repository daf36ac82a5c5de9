// Any reply as an entry of a feed and as the pieces of a view. What is written as JSON is UTF-8.
#include "coterie/base/assert.h"
#include "coterie/base/text/utf8.h"
#include "coterie/client/changes/value_json.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  resp::ReplyParser parser;
  parser.feed({reinterpret_cast<const char*>(data), size});
  changes::RecordJoiner joiner(200);
  std::vector<changes::Record> records;
  for (auto reply = parser.next(); reply && *reply; reply = parser.next()) {
    static_cast<void>(changes::decode_entry(resp::Value(**reply)));
    if (auto piece = changes::decode_fields(std::move(**reply)))
      static_cast<void>(joiner.add(*std::move(piece), records));
  }
  for (const changes::Record& record : records) {
    std::string json;
    if (!changes::append_value_json(json, record, changes::NotUtf8::escape))
      COTERIE_ASSERT(json.empty());
    // Documents and scores are the server's own text.
    COTERIE_ASSERT(record.type == changes::Type::json || record.type == changes::Type::zset ||
                   is_utf8(json));
  }
  return 0;
}
