// Any bytes as the query of a URL, and as a value that must come back from its encoding.
#include <cstddef>
#include <cstdint>

#include "coterie/base/assert.h"
#include "coterie/base/text/escaping.h"
#include "coterie/server/http/query.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  (void)http::parse_query(bytes);
  const Result<http::QueryValues> values =
      http::parse_query("key=" + percent_encoded(bytes, http::plain_in_query));
  COTERIE_ASSERT(values && values->size() == 1 && values->at("key") == bytes);
  return 0;
}
