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
  if (const auto whole = client::parse_http_answer(bytes).value_or(std::nullopt)) {
    COTERIE_ASSERT(whole->body.size() <= client::http_body_bytes_max);
    for (size_t end = 0; end < size; ++end) {
      const auto part = client::parse_http_answer(bytes.substr(0, end));
      COTERIE_ASSERT(part && (!*part || (*part)->body == whole->body));
    }
  }
  for (const int status : {200, 400, 503}) {
    for (const std::vector<std::string>& words :
         {std::vector<std::string>{"GET", "k"}, {"DEL", "k"}, {"SET", "k", "a", "IFEQ", "b"}})
      static_cast<void>(etcd_reply(words, {.status = status, .body = std::string(bytes)}));
  }
  return 0;
}
