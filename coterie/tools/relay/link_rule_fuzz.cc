// Any line is either refused, or a rule that can be applied and described.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "coterie/base/assert.h"
#include "coterie/tools/relay/link_rules.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto rule = coterie::relay::parse_link_rule({reinterpret_cast<const char*>(data), size}, 5);
  if (!rule) return 0;
  coterie::relay::LinkTable table;
  table.apply(*rule);
  COTERIE_ASSERT(!table.describe().empty());
  return 0;
}
