// Any bytes as a file that somebody wrote: plain text or a refusal, the same in one piece and in
// parts, and what is plain already stays as it is.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/utf8.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const auto whole = decode_text(bytes);
  TextDecoder decoder;
  std::string text;
  Result<void> fed;
  for (size_t at = 0; fed && at < size; at += 3) fed = decoder.feed(bytes.substr(at, 3), text);
  if (fed) fed = decoder.finish(text);
  COTERIE_ASSERT(fed.has_value() == whole.has_value());
  if (!whole) {
    COTERIE_ASSERT(!whole.error().message.empty());
    return 0;
  }
  COTERIE_ASSERT(text == *whole && is_utf8(text));
  COTERIE_ASSERT(text.find('\r') == std::string::npos && text.find('\0') == std::string::npos);
  COTERIE_ASSERT(!refuse_other_formats(text) || *decode_text(text) == text);
  return 0;
}
