// A lab asks one question of distributed systems and answers it by running the very algorithms of
// the server, or those of coterie/course/algorithms, in virtual time. What it finds is held against theory;
// where the course texts err, their number stands beside the right one.
//
// A Lab is a value: words, parameters, and one function. Whoever runs it (the command line, a page,
// a test) says the settings, the seed and how many runs; the same of these gives the same Outcome,
// to the last bit, with every compiler.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/course/lab_runner/parameter.h"
#include "coterie/course/lab_runner/row.h"
#include "coterie/tools/picture/plot/network.h"
#include "coterie/tools/picture/plot/plot.h"
#include "coterie/tools/picture/run.h"

namespace coterie::lab {

// Told how far a run is, between 0 and 1; may be empty.
using Progress = std::function<void(double)>;

struct Setup {
  Settings settings;
  uint64_t seed = 1;
  uint64_t runs = 0;   // independent repetitions; four times as many halve the standard errors
  std::string broken;  // which of Lab::breaks is in force; empty: none
  bool real = false;   // measure on this machine too (rows of Kind::real)
  bool story = true;   // Outcome::story is wanted
  Progress progress;

  bool breaks(std::string_view name) const { return broken == name; }
  void at(double share) const {
    if (progress) progress(share);
  }
};

// Something to be read rather than plotted.
struct Table {
  std::string title;
  std::vector<std::string> head;
  std::vector<std::vector<std::string>> lines = {};  // each as long as head
};

// A moment of the story that deserves a word.
struct Event {
  double at_s = 0;
  uint32_t node = 0;  // 0: none in particular
  std::string text;
};

// A run that is drawn, with its moments.
struct Story {
  picture::Run run;
  std::vector<Event> events;
};

// The answer to a question, as this run has it.
struct Answer {
  std::string measured;               // "99.23 %"
  std::string theory;                 // likewise; empty where theory is silent
  std::optional<size_t> choice = {};  // which of the choices is right
};

struct Outcome {
  std::string finding;               // one sentence with its number
  std::vector<picture::Plot> plots;  // the first already shows the effect
  std::vector<Row> rows;
  std::vector<Table> tables;
  std::vector<picture::Network> networks;  // machines and lines, where their shape matters
  std::vector<Answer> answers;             // one for each question of the lab, in order
  std::vector<Event> events;
  std::optional<picture::Run> story;  // where messages matter: drawn in space and time

  void tell(Story told);  // sets `story` and `events`
  bool ok() const;
  const Row& row(std::string_view name) const;  // REQUIRES: there is one
};

Answer answer_from(const Row& row);

// Asked before results are shown.
struct Question {
  std::string text;
  std::string unit = {};                  // the answer is a number of these ...
  std::vector<std::string> choices = {};  // ... or one of these
  std::string course = {};                // what the course text would answer; may be empty
};

// A mistake that can be made on purpose. At the default settings at least one row then fails;
// other settings may hide it (verdict.h).
struct Break {
  std::string name;     // "naive-retry"
  std::string mistake;  // what is then done wrong, and who does it so
};

struct Lab {
  std::string name;               // "failure-detectors"
  std::string folder;             // "10-failure-detectors", below coterie/course/labs/
  std::string question;           // "How long until a silent node may be called dead?"
  std::string summary;            // one line for the list
  std::string texts;              // "BEGINNER, 7; Comprehensive Introduction, 3"
  std::vector<std::string> rows;  // of the course: "R84"
  uint32_t version = 1;           // rises when the same seed gives something else
  std::vector<Parameter> parameters;
  std::string key;                 // the parameter that the page has a slider for
  std::vector<std::string> stops;  // its values there, seven at least, the default among them
  // A choice that changes nothing but the story that is told; the page has them all. Empty: there
  // is one story.
  std::string scene;
  std::vector<Question> questions;  // two or three
  std::vector<Break> breaks;        // one at least
  bool real = false;                // can measure on this machine too: rows of Kind::real
  uint64_t runs = 1000;             // by default
  uint64_t runs_least = 100;        // fewer have no honest standard error
  uint64_t runs_most = 1'000'000;
  Outcome (*run)(const Setup&) = nullptr;
  // Why these settings make no sense together ("a read quorum of 4 needs 4 replicas"); empty: they
  // do.
  std::string (*refuse)(const Settings&) = nullptr;
};

// The setup with which `coterie lab run NAME` begins.
Setup standard_setup(const Lab& lab);

// The mean at `x`, with its error.
picture::PlotPoint point_of(double x, const Sample& sample);
// A share in percent, with the error of one that is truly `truth`, or else as it was observed.
picture::PlotPoint point_of(double x, const Share& share, std::optional<double> truth = {});

}  // namespace coterie::lab
