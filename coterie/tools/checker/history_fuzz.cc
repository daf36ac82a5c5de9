// Any bytes as a file of JSON lines: a history or a refusal. What was read can be written, is then
// read as the same, and can be checked.
#include <sstream>
#include <string>

#include "coterie/base/assert.h"
#include "coterie/tools/checker/check_history.h"
#include "coterie/tools/checker/json_lines.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::checker;
  std::istringstream in(std::string(reinterpret_cast<const char*>(data), size));
  const auto history = read_history(in);
  if (!history) {
    COTERIE_ASSERT(!history.error().message.empty());
    return 0;
  }
  std::stringstream written;
  write_history(*history, written);
  const auto again = read_history(written);
  COTERIE_ASSERT(again.has_value() && *again == *history);

  const Bounds bounds{.steps_max = 20'000, .explain_tries_max = 50};
  const CheckResult checked = check_history(*history, Model::automatic, bounds);
  COTERIE_ASSERT((checked.verdict == Verdict::bound_met) == (checked.bound != Bound::none));
  COTERIE_ASSERT((checked.verdict == Verdict::holds) == checked.why.empty());
  for (const size_t operation : checked.operations) COTERIE_ASSERT(operation < history->size());
  return 0;
}
