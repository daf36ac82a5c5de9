// See memory_options.h.
#include "cli/serve/memory_options.h"

#include <string>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/state/data/setting_syntax.h"

namespace coterie::cli {

Result<void> parse_memory(const ServeSettings& settings, server::ServeOptions& options) {
  if (const std::string_view text = without_blanks(settings.memory_limit); !text.empty()) {
    const Result<int64_t> bytes = state::syntax::bytes(64 << 20).parse(text);
    if (!bytes) {
      return fail(
          Fault::invalid,
          fmt::format("--memory-limit: '{}' is not a size of 64mb or more, such as 8gb", text));
    }
    options.memory_limit_bytes = static_cast<uint64_t>(*bytes);
  }
  const std::string choice = in_lower_case(without_blanks(settings.tiering));
  options.tiering = choice == "yes" || choice == "true";
  if (!options.tiering && choice != "no" && choice != "false")
    return fail(Fault::invalid,
                fmt::format("--tiering: '{}' is not one of yes|no", readable(choice)));
  const std::string_view cache = without_blanks(settings.tiering_cache);
  if (cache.empty()) return {};
  const Result<int64_t> bytes = state::syntax::bytes(0).parse(cache);
  if (!bytes)
    return fail(Fault::invalid,
                fmt::format("--tiering-cache: '{}' is not a size, such as 2gb", readable(cache)));
  if (!options.tiering) return fail(Fault::invalid, "--tiering-cache needs --tiering yes");
  options.tiering_cache_bytes = static_cast<uint64_t>(*bytes);
  return {};
}

}  // namespace coterie::cli
