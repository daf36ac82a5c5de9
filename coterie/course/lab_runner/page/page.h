// The page of a lab: one HTML file that needs nothing else, no network and no library. The reader
// predicts first: the question and the empty axes of its first picture are there at once, the
// curves come when the reader has guessed, or asks to be shown. Then a slider moves through the
// runs that the page holds, and everything that they say moves with it.
//
// What the reader chose (the slider, the guesses, the moment in the story) is in the page's
// address, so a link opens it again. Without scripts, and on paper, all of the first run is seen.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/page/markdown.h"
#include "coterie/course/lab_runner/page/syllabus.h"

namespace coterie::lab {

// What came out with this value of Lab::key, a position of the slider; or of Lab::scene.
struct PageRun {
  std::string stop;
  Outcome outcome;
};

struct PageLink {
  std::string address;  // relative to the page; empty: there is none
  std::string text;
};

// Where a lab stands among the other pages.
struct CoursePlace {
  const Documents* documents = nullptr;  // null: its page stands alone
  std::string chapter;
  Lesson lesson;
};

struct PageInput {
  const Lab& lab;  // exists as long as this
  Setup setup;     // of all runs, but for the value of Lab::key
  std::vector<PageRun> runs;
  size_t standard = 0;  // the run that is shown first; the lab's questions are about it
  // The other stories that the reader can choose: runs with other values of Lab::scene, of which
  // only the story and what belongs to it is shown.
  std::vector<PageRun> scenes;
  std::string
      readme;  // coterie/course/labs/NN-name/README.md: the page ends with its sections from "Why" on
  CoursePlace course;  // its documents exist as long as this
  PageLink next;       // the lab after this one
  std::string
      solutions;  // coterie/course/labs/NN-name/solutions.md: folded below the exercises; empty: none
  bool own_values = false;  // it has the form of own_values.h, whose program lies beside it
};

inline constexpr size_t page_bytes_max = 1'000'000;

// Runs the lab once for every stop of its slider and every scene, all with the setup's seed and
// other settings; where these name a value of the key that is no stop, it becomes one. Stops that
// make no sense with the other settings are left out. Tells setup.progress of the whole. REQUIRES:
// the lab does not refuse the setup.
PageInput run_for_page(const Lab& lab, const Setup& setup);

// At most page_bytes_max. What does not fit is left out in this order, and the page says so: the
// stories of the other runs; the other scenes; what part of the first run's own is too much for
// space_time_part.h; the other runs' further plots and tables; the other runs; the first run's
// further plots and tables. REQUIRES: at least one run, and input.standard is one of them.
std::string lab_page(const PageInput& input);

}  // namespace coterie::lab
