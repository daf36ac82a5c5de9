// See utc_text.h.
#include "coterie/os/utc_text.h"

namespace coterie::os {

std::string utc_text(std::time_t moment, const char* format) {
  std::tm parts{};
  ::gmtime_r(&moment, &parts);
  char text[64];
  return {text, std::strftime(text, sizeof text, format, &parts)};
}

}  // namespace coterie::os
