// The order in which the labs are read. Its one source is the section "The labs" of coterie/course/labs/README.md:
// the start page, the links from lab to lab and `coterie lab list` are made from it.
//
//   ### A chapter
//   What it is about.
//   | lab | question | minutes | difficulty | after |
//   |---|---|---|---|---|
//   | [locks](12-locks/README.md) | You hold the lock. Are you sure? | 60 | medium | clocks, cap |
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/course/lab_runner/lab.h"

namespace coterie::lab {

inline constexpr std::string_view syllabus_path = "coterie/course/labs/README.md";

struct Lesson {
  std::string lab, question;
  uint32_t minutes = 0;  // 0: the lab is not listed
  std::string difficulty = {};
  std::vector<std::string> prerequisites = {};  // names of labs

  std::string effort() const;  // "60 minutes, medium"; empty: the lab is not listed
};

struct Chapter {
  std::string title;
  std::string introduction = {};  // Markdown
  std::vector<Lesson> lessons = {};
};

struct Syllabus {
  std::string before, after;  // the Markdown around the chapters
  std::vector<Chapter> chapters;

  std::vector<Lesson> lessons() const;  // of all chapters, in order
};

// Fault::invalid names the line of a row that is malformed, that lists a lab again, or that needs a
// lab which is not above it.
Result<Syllabus> parse_syllabus(std::string_view readme);

// For a program that has just these labs: others are left out, also as prerequisites, and those
// that are not listed form a last chapter.
Syllabus fitted_to(Syllabus syllabus, const std::vector<Lab>& labs);

}  // namespace coterie::lab
