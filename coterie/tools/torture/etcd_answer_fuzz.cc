// Any bytes as the answer of an HTTP server, in pieces and at once, and its body as etcd's answer:
// read, refused or incomplete, never a crash, and the pieces do not matter.
#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/client/http/http_connection.h"
#include "coterie/tools/torture/etcd_driver.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  using namespace coterie::torture;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  client::HttpAnswerParser whole, parts;
  whole.feed(bytes);
  const Result<bool> complete = whole.complete();
  Result<bool> in_parts = false;
  for (size_t at = 0; in_parts && !*in_parts && at < size; ++at) {
    parts.feed(bytes.substr(at, 1));
    in_parts = parts.complete();
  }
  if (complete && *complete) {
    COTERIE_ASSERT(in_parts && *in_parts && parts.answer().body == whole.answer().body);
    COTERIE_ASSERT(whole.answer().body.size() <= client::HttpAnswerParser::body_bytes_max);
  }
  for (const int status : {200, 400, 503}) {
    for (const std::vector<std::string>& words :
         {std::vector<std::string>{"GET", "k"}, {"DEL", "k"}, {"SET", "k", "a", "IFEQ", "b"}})
      static_cast<void>(etcd_reply(words, {.status = status, .body = std::string(bytes)}));
  }
  return 0;
}
