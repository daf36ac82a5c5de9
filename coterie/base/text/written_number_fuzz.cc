// Any text as a number and as a time: read or refused with a reason; and never two values, one for
// who wants a whole number and another for who does not.
#include <cmath>

#include "coterie/base/assert.h"
#include "coterie/base/text/written_number.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto whole = read_whole_number(text);
  const auto number = read_number(text);
  const auto duration = read_duration(text);
  COTERIE_ASSERT(whole || !whole.error().message.empty());
  COTERIE_ASSERT(number ? std::isfinite(*number) : !number.error().message.empty());
  COTERIE_ASSERT(duration ? duration->ns >= 0 : !duration.error().message.empty());
  if (whole && number) COTERIE_ASSERT(static_cast<double>(*whole) == *number);
  // A time has a unit, and a number has none.
  COTERIE_ASSERT(!duration || (!whole && !number));
  return 0;
}
