// Judges an unfinished import. See diagnosis.h.
#include <fmt/format.h>

#include "cli/operate/diagnosis.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/state/data/import_record.h"

namespace coterie::cli {

namespace {

Finding finding_of_import(Duration silence) {
  if (silence <= milliseconds(node::import_silence_ms_tolerated))
    return {Severity::ok, "import", "an import is under way"};
  const bool has_lapsed = silence >= milliseconds(state::ImportRecord::silence_ms_max);
  return {
      Severity::warning, "import",
      fmt::format(
          "an unfinished import has been silent for {}, so {}", time_in_words(silence),
          has_lapsed
              ? "the data may be incomplete, and it cannot be resumed unless clients get LOADING"
              : "expired keys are not removed or announced, and clients may be refused"),
      "Run `coterie import` again, or give it up with COTERIE IMPORT END"};
}

}  // namespace

std::vector<Finding> judge_imports(const NodeReport& node) {
  if (node.import_silence) return {finding_of_import(*node.import_silence)};
  return {};
}

}  // namespace coterie::cli
