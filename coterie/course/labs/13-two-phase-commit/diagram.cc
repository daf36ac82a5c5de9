// See diagram.h.
#include "coterie/course/labs/13-two-phase-commit/diagram.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/course/lab_runner/number_text.h"
#include "coterie/tools/picture/layout.h"

namespace coterie::labs::bank {

picture::Run draw_transfer(Given given, std::string_view scene) {
  // Slow messages and a quick repair, so that both can be seen on one axis.
  const bool replicated = scene == "replicated", cut = scene == "partition";
  given.participants = 2;
  given.seed = 1;
  given.delay = milliseconds(10);
  given.timeout = milliseconds(replicated ? 80 : 25);
  given.repair = milliseconds(scene == "two-phase" ? 115 : 1'000);
  const bool ann_is_told = !cut && (scene != "two-phase" || given.rolls_back);
  const Failure failure{cut ? Failure::Kind::partition : Failure::Kind::crash,
                        ann_is_told ? 5u : 4u};

  picture::RunRecorder recorder;
  const Protocol protocol = scene == "two-phase" ? Protocol::two_phase : Protocol::three_phase;
  const Trial trial = replicated ? try_groups(given, failure, &recorder)
                                 : try_sites(protocol, given, failure, &recorder);
  picture::Run run = recorder.finish(trial.ended + given.delay * 3);
  const auto size = static_cast<uint32_t>(replicated ? given.replicas : 1);
  run.nodes = {{size + 1, "Ann"}, {1, "coordinator"}};
  for (uint32_t node = 2; node <= size; ++node)
    run.nodes.push_back({node, fmt::format("replica {}", node)});
  run.nodes.push_back({2 * size + 1, "Ben"});
  if (replicated)
    run.omissions.push_back({"Ann's and Ben's replicas, heartbeats, acknowledgements", 0});
  run.span.start_ns = run.span.end_ns;
  for (const picture::Message& message : run.messages)
    run.span.start_ns = std::min(run.span.start_ns, message.sent_ns);
  picture::begin_at_zero(run);

  const char* design = replicated                        ? "Raft groups"
                       : protocol == Protocol::two_phase ? "Two phases"
                                                         : "Three phases";
  const char* what = cut           ? "Ben is cut off when he has voted"
                     : ann_is_told ? "the coordinator tells Ann, and dies"
                                   : "the coordinator dies when both have voted";
  const char* result = !trial.violation.empty()          ? "One commits and another aborts"
                       : trial.undecided >= given.repair ? "Both wait until it is back"
                                                         : "Both decide without it";
  run.title =
      fmt::format("{}: {}. {}, {} later", design, what, result, lab::spoken(trial.undecided));
  return run;
}

}  // namespace coterie::labs::bank
