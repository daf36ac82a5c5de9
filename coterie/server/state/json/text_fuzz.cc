// Any bytes as JSON: an error, or a node that comes back from its own text, also when that is printed
// in pieces, and whose size is known in advance.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/base/text/utf8.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/json/text.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace json = coterie::state::json;
  coterie::state::reclaim_all();
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  json::expected_weight(input);
  const auto node = json::parse(input);
  if (!node) return 0;
  const std::string text = json::print(*node);
  COTERIE_ASSERT(coterie::is_utf8(text) && text.size() == node->weight().text_bytes);
  COTERIE_ASSERT(json::expected_weight(text).content_bytes == node->weight().content_bytes);
  const json::Layout layout{" ", "\n", "\t"};
  std::string pieces;
  for (json::PrintPosition at; !json::print_piece(*node, at, size % 7, pieces, layout);)
    COTERIE_ASSERT(json::is_position_in(*node, at));
  COTERIE_ASSERT(pieces.size() == json::printed_bytes(*node, layout));
  const auto again = json::parse(pieces);
  COTERIE_ASSERT(again && json::identical(*again, *node) && again->digest() == node->digest());
  return 0;
}
