// Any bytes as a history in the textbooks' notation: a refusal with its reason, or a history that
// every model can judge.
#include "coterie/base/assert.h"
#include "coterie/tools/checker/consistency.h"
#include "coterie/tools/checker/notation.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::checker;
  const auto named = read_notation({reinterpret_cast<const char*>(data), size});
  if (!named) {
    COTERIE_ASSERT(!named.error().message.empty());
    return 0;
  }
  bool linearizable = false;
  for (const ConsistencyInfo& info : consistency_models) {
    const ConsistencyResult result = check_consistency(
        named->history, info.model, {.settled_ns = named->settled_ns, .steps_max = 1'000});
    if (info.model == Consistency::linearizable) linearizable = result.verdict == Verdict::holds;
    const bool violated = result.verdict == Verdict::violated;
    COTERIE_ASSERT(!(violated && linearizable));
    COTERIE_ASSERT(violated != named->text(result.operations).empty());
  }
  return 0;
}
