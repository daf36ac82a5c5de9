// The parts of a page that depend on the run, by their places in the page. When the slider moves,
// the script puts the next run's parts into the same places.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/course/lab_runner/page/page.h"

namespace coterie::lab {

struct RunParts {
  std::string lead;     // the first plot: it shows the effect
  std::string finding;  // the sentence with its number
  std::string command;  // that replays this very run
  std::string rows;     // with the verdicts
  std::string more;     // further plots and tables
  std::string timed;    // plots over the story's time: they stand beside it
  std::string story;    // the space-time diagram

  bool operator==(const RunParts&) const = default;
};

// A place of the page and the part that stands in it.
struct PartPlace {
  std::string_view name;
  std::string RunParts::*part;
};
inline constexpr std::array<PartPlace, 7> part_places{{{"lead", &RunParts::lead},
                                                       {"finding", &RunParts::finding},
                                                       {"command", &RunParts::command},
                                                       {"rows", &RunParts::rows},
                                                       {"more", &RunParts::more},
                                                       {"timed", &RunParts::timed},
                                                       {"story", &RunParts::story}}};

// All but the stories.
std::vector<RunParts> parts_of(const PageInput& input);

// A story that the reader can choose instead of the first.
struct SceneParts {
  std::string scene;  // the value of Lab::scene
  std::string timed, story;
};
std::vector<SceneParts> scenes_of(const PageInput& input);  // without the stories

// What gives the same on a terminal.
std::string command_at(const PageInput& input, const std::string& stop);

// "10 %", "3 s", "raft": a value of the key as the reader meets it.
std::string value_html(const Parameter& key, const std::string& stop);
const Parameter& parameter_of(const Lab& lab, std::string_view name);  // REQUIRES: it has that one
const Parameter& key_of(const Lab& lab);                               // that of the slider

// "10" of the folder "10-failure-detectors".
std::string number_of(const Lab& lab);

// What the reader may draw into a plot before he sees it: the first of its curves that is neither
// theory's nor the course's, over numbers. How that one begins he is shown.
struct Sketch {
  bool possible = false;
  bool begins = false;  // there is such a curve
  std::string curve;    // its name, where there are several
};
Sketch sketch_of(const picture::Plot& plot);

}  // namespace coterie::lab
