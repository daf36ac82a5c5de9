// Marks the submissions of a class. Each is copied to a temporary folder, built and run there, so
// that none sees what another has left behind and the originals stay as they are. This is no
// sandbox: see host/process_group.h.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

#include "coterie/course/exercise_runner/report.h"

namespace coterie::exercise {

inline constexpr uint64_t submission_bytes_max = 64 << 20;

struct MarkingOptions {
  std::filesystem::path folder;
  std::vector<const Exercise*> exercises = {};  // none: those that anybody has handed in
  Protocol protocol = Protocol::coterie;
  Seeds seeds = {};
  Limits limits = {};
};

// Of one student in one exercise. Texts may hold any bytes.
struct Mark {
  std::string student;
  std::string exercise;
  std::string file = {};            // below the folder of the class
  std::string verdict = "missing";  // or that of the Report; "undecided" also if a tool is missing
  uint64_t passed = 0;              // seeds
  std::string rule = {};            // as rule_name(), or "build"
  std::string why = {};
  std::string details = {};  // lines that are fit to be shown
  std::vector<std::string> remarks = {};
};

struct Marks {
  Seeds seeds;
  std::vector<std::string> exercises = {};
  std::vector<Mark> marks = {};  // student by student, one for each exercise
};

// Fault::not_found: there is no such folder, or no submission in it. Others as of run_attempt().
Result<Marks> mark_class(const MarkingOptions& options,
                         const std::function<void(const Mark&)>& progress);

// A row for each mark (RFC 4180, with a byte order mark). No cell is a formula.
std::string marks_csv(const Marks& marks);
// One file without scripts: a row for each student, and below them the reasons.
std::string marks_html(const Marks& marks);

}  // namespace coterie::exercise
