// See zone_options.h.
#include "cli/serve/zone_options.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/state/data/drains.h"

namespace coterie::cli {

Result<void> parse_zone_options(const ServeSettings& settings, server::ServeOptions& options) {
  options.zone = without_blanks(settings.zone);
  if (const auto valid = state::check_zone_name(options.zone); !valid && !options.zone.empty()) {
    return fail(Fault::invalid,
                fmt::format("--zone: '{}': {}", readable(options.zone), valid.error().message));
  }
  const std::string choice = in_lower_case(without_blanks(settings.peer_compression));
  // The size of a compressed frame tells how much its writes have in common, in spite of TLS.
  options.peer_compression =
      choice == "yes" || choice == "true" || (choice == "auto" && !options.peer_credentials);
  if (options.peer_compression || choice == "auto" || choice == "no" || choice == "false")
    return {};
  return fail(Fault::invalid,
              fmt::format("--peer-compression: '{}' is not one of auto|yes|no", readable(choice)));
}

}  // namespace coterie::cli
