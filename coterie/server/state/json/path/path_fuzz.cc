// The first line as a path and as a pattern, and the rest as a document: an error, or matches that
// are where they say and that cost the same in a copy. RE2 takes every pattern that is translated.
#include "coterie/base/assert.h"
#include "coterie/base/text/utf8.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/path/pattern.h"
#include "coterie/server/state/json/text.h"

namespace coterie::state::json {
namespace {

constexpr uint64_t fuzzed_steps_max = 300'000;

void try_as_pattern(std::string_view text) {
  if (!is_utf8(text)) return;
  for (const PatternUse use : {PatternUse::match, PatternUse::redis}) {
    uint64_t steps = 0;
    const auto pattern = translate_pattern(text, use, steps);
    if (pattern && steps < fuzzed_steps_max) COTERIE_ASSERT(compile_pattern(*pattern).has_value());
  }
}

void try_as_path(std::string_view text, std::string_view document) {
  const auto path = Path::parse(text);
  if (!path) return;
  auto root = parse(document);
  if (!root) root = parse(R"({"a":[1,2.5,"ab",{"a":{"b":null},"b":[[],true]}],"b":"a.*"})");
  const Node copy = *parse(print(*root));
  Budget budget{fuzzed_steps_max}, budget_of_copy{fuzzed_steps_max};
  const auto matches = path->find(*root, budget);
  COTERIE_ASSERT(path->find(copy, budget_of_copy).has_value() == matches.has_value());
  COTERIE_ASSERT(budget.used == budget_of_copy.used);
  if (!matches) return;
  COTERIE_ASSERT(!path->is_singular() || matches->size() <= 1);
  for (const Match& match : *matches)
    COTERIE_ASSERT(identical(*match.node, root->at(match.location)));
  if (path->is_root() || matches->empty()) return;
  Budget ample;
  const auto parents = path->parent().find(*root, ample);
  COTERIE_ASSERT(!parents || !parents->empty());
}

}  // namespace
}  // namespace coterie::state::json

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view line = input.substr(0, input.find('\n'));
  coterie::state::json::try_as_pattern(line);
  coterie::state::json::try_as_path(line, input.substr(line.size()));
  coterie::state::reclaim_all();
  return 0;
}
