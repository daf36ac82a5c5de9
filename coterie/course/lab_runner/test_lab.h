// A lab for tests of reports, exports and pages: its outcomes are written by hand.
#pragma once

#include <string>

#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

inline Outcome test_outcome(const Setup& setup) {
  const double loss = setup.settings.real("loss");
  Outcome outcome;
  outcome.finding = "At " + setup.settings.text("loss") + " it is so.";
  picture::Plot plot;
  plot.title = "It rises";
  plot.curves = {{"measured", picture::Curve::Role::measured, {{1, loss}, {2, 2 * loss}, {3, 1}}}};
  outcome.plots = {plot};
  outcome.rows = {counted("messages", 3, 3, "", "by definition")};
  outcome.answers = {{"3", "3", {}}, {"", "", 1}};
  return outcome;
}

inline Lab test_lab() {
  Lab lab;
  lab.name = "sample";
  lab.folder = "07-sample";
  lab.question = "What comes of it?";
  lab.summary = "What comes of what.";
  lab.parameters = {real("loss", "the probability that a message is lost", "0.2", 0, 0.9),
                    whole("nodes", "how many there are", 3, 1, 9)};
  lab.key = "loss";
  lab.stops = {"0", "0.05", "0.1", "0.2", "0.3", "0.5", "0.8"};
  lab.questions = {{"How many?", "", {}, "4"},
                   {"Which?", "", {"the first", "the second"}, "the first"}};
  lab.breaks = {{"haste", "Nobody waits."}};
  lab.run = test_outcome;
  return lab;
}

}  // namespace coterie::lab
