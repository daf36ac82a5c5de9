// Any text as a scenario and as results of a campaign: read or refused with a reason; what was read
// can be written, and is then read as the same.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/tools/trial/campaign.h"
#include "coterie/tools/trial/scenario.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::trial;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto scenario = read_scenario(text)) {
    const std::string written = write_scenario(*scenario);
    const auto again = read_scenario(written);
    COTERIE_ASSERT(again.has_value() && write_scenario(*again) == written);
  } else {
    COTERIE_ASSERT(!scenario.error().message.empty());
  }
  if (const auto results = read_results(text)) {
    const std::string written = write_results(*results);
    const auto again = read_results(written);
    COTERIE_ASSERT(again.has_value() && write_results(*again) == written);
  } else {
    COTERIE_ASSERT(!results.error().message.empty());
  }
  return 0;
}
