// See diagram.h.
#include "coterie/course/labs/01-day-one/diagram.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/labs/01-day-one/demo.h"
#include "coterie/course/labs/01-day-one/repaired.h"

namespace coterie::labs {

namespace {

constexpr uint64_t seeds_most = 60;

// One in which the broadcast misses somebody tells more; where nothing is lost, any will do.
picture::Run tell_course(double loss, uint64_t seed) {
  uint64_t i = 0;
  while (i < seeds_most && run_course_demo(loss, mix_seed(seed, i), false).reached != 1) ++i;
  return *run_course_demo(loss, mix_seed(seed, i), true).story;
}

// One in which each step is over when the next begins, and something was lost all the same.
picture::Run tell_repaired(double loss, uint64_t seed, bool no_catch_up) {
  RepairedDemo told;
  for (uint64_t i = 0; i < seeds_most; ++i) {
    told = run_repaired_demo(loss, mix_seed(seed, i), no_catch_up, true);
    const auto& messages = told.story->messages;
    const bool lost = std::any_of(messages.begin(), messages.end(), [](const auto& message) {
      return message.fate == picture::Message::Fate::lost;
    });
    if (told.in_time && (lost || loss < 0.01)) break;
  }
  return std::move(*told.story);
}

void name_nodes(picture::Run& run, std::string_view whose) {
  for (picture::Node& node : run.nodes) node.name = fmt::format("{} {}", whose, node.id);
}

void put_below(picture::Run& above, picture::Run below) {
  const auto lanes = static_cast<uint32_t>(above.nodes.size());
  const uint64_t numbers = 1'000'000;
  const auto move = [&](auto& things, auto& target) {
    for (auto& thing : things) {
      thing.node += lanes;
      target.push_back(std::move(thing));
    }
  };
  for (picture::Node& node : below.nodes) {
    node.id += lanes;
    above.nodes.push_back(std::move(node));
  }
  for (picture::Message& message : below.messages) {
    message.number += numbers, message.from += lanes, message.to += lanes;
    above.messages.push_back(std::move(message));
  }
  // What holds at the end of one holds at the end of both.
  const int64_t end_ns = std::max(above.span.end_ns, below.span.end_ns);
  for (picture::Standing& standing : below.standings)
    if (standing.span.end_ns == below.span.end_ns) standing.span.end_ns = end_ns;
  move(below.conditions, above.conditions);
  move(below.marks, above.marks);
  move(below.standings, above.standings);
  for (picture::Omission& omission : below.omissions) above.omissions.push_back(omission);
  above.span.end_ns = end_ns;
}

}  // namespace

picture::Run tell_five_steps(std::string_view version, double loss, uint64_t seed,
                             bool no_catch_up) {
  picture::Run course, repaired;
  if (version != "repaired") course = tell_course(loss, seed), name_nodes(course, "course");
  if (version != "course") {
    repaired = tell_repaired(loss, seed, no_catch_up);
    name_nodes(repaired, "repaired");
  }
  if (version == "repaired") return repaired;
  course.title = "Five steps, and what each node holds in the end";
  if (version == "course") return course;
  put_below(course, std::move(repaired));
  if (!no_catch_up)
    course.title = "Five steps: above, one node ends with old data; below, none does";
  return course;
}

}  // namespace coterie::labs
