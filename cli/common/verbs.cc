// See verbs.h.
#include "cli/common/verbs.h"

#include <cstdio>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"

namespace coterie::cli {

Result<int> run_named_verb(Arguments arguments, std::initializer_list<NamedVerb> verbs,
                           const char* usage) {
  const std::string given = arguments.empty() ? "" : arguments[0];
  std::vector<std::string> names;
  for (const NamedVerb& verb : verbs) {
    if (given == verb.name) return verb.run(arguments.subspan(1));
    names.emplace_back(verb.name);
  }
  if (given.empty() || given == "--help" || given == "-h") {
    std::fputs(usage, given.empty() ? stderr : stdout);
    return given.empty() ? exit_usage : exit_done;
  }
  return fail(Fault::invalid,
              fmt::format("there is no verb '{}'{}", readable(given), did_you_mean(given, names)));
}

}  // namespace coterie::cli
