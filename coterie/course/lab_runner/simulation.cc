// See simulation.h.
#include "coterie/course/lab_runner/simulation.h"

#include <utility>

#include "coterie/tools/picture/layout.h"

namespace coterie::lab {

std::vector<NodeId> node_ids(uint64_t count, NodeId except) {
  std::vector<NodeId> ids;
  for (uint64_t id = 1; id <= count; ++id)
    if (NodeId(id) != except) ids.emplace_back(id);
  return ids;
}

picture::Message& add_message(picture::Run& run, uint64_t from, uint64_t to, picture::Span span,
                              std::string kind, std::string text) {
  picture::Message& message = run.messages.emplace_back();
  message.number = run.messages.size();
  message.from = static_cast<uint32_t>(from);
  message.to = static_cast<uint32_t>(to);
  message.sent_ns = span.start_ns;
  message.ended_ns = span.end_ns;
  message.kind = std::move(kind);
  message.text = std::move(text);
  return message;
}

picture::Run finish_since(picture::RunRecorder& recorder, Instant begin, Instant end) {
  picture::Run run = recorder.finish(end);
  run.span.start_ns = begin.ns;
  picture::begin_at_zero(run);
  return run;
}

}  // namespace coterie::lab
