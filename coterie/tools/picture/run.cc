// See run.h.
#include "coterie/tools/picture/run.h"

#include <algorithm>

namespace coterie::picture {

void stretch(Span& span, const checker::Operation& operation) {
  span.start_ns = std::min(span.start_ns, operation.called_ns);
  span.end_ns = std::max(span.end_ns, operation.called_ns);
  if (operation.outcome != checker::Outcome::unknown)
    span.end_ns = std::max(span.end_ns, operation.returned_ns);
}

Run run_of(const checker::History& history) {
  Run run;
  run.time = "time";
  run.simulated = false;
  if (history.empty()) return run;
  run.span = {history[0].called_ns, history[0].called_ns};
  for (const checker::Operation& operation : history) {
    stretch(run.span, operation);
    run.operations.push_back({operation, 0});
  }
  return run;
}

}  // namespace coterie::picture
