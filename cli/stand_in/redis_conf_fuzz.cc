// Any bytes as a redis.conf and as a command line: settings that a node knows, or a refusal of one line.
#include <string>

#include "cli/serve/serve_options.h"
#include "cli/stand_in/directive_table.h"
#include "cli/stand_in/translation.h"
#include "coterie/base/assert.h"
#include "coterie/server/connection/commands/parameters.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const auto& directives : {cli::directives_in_text(text, "redis.conf"),
                                 cli::directives_in_flags(cli::words_between_spaces(text))}) {
    const auto translation =
        directives ? cli::translate_directives(*directives) : std::unexpected(directives.error());
    if (!translation) {
      COTERIE_ASSERT(translation.error().message.find('\n') == std::string::npos);
      continue;
    }
    cli::ServeSettings settings;
    cli::apply_config(translation->settings, settings);
    for (const auto& one : settings.parameters)
      COTERIE_ASSERT(server::find_parameter(one.first) != nullptr);
  }
  return 0;
}
