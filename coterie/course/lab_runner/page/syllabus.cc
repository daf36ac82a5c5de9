// See syllabus.h.
#include "coterie/course/lab_runner/page/syllabus.h"

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"
#include "coterie/course/lab_runner/number_text.h"

namespace coterie::lab {

namespace {

// REQUIRES: `row` begins with "| ["
Result<Lesson> parse_lesson(std::string_view row, const std::set<std::string>& above) {
  std::vector<std::string_view> cells = split_at(without_blanks(row).substr(1), '|');
  if (cells.size() != 5)
    return fail(Fault::invalid, "a row has five cells: lab, question, minutes, difficulty, after");
  for (std::string_view& cell : cells) cell = without_blanks(cell);
  Lesson lesson{std::string(cells[0].substr(1, cells[0].find(']') - 1)), std::string(cells[1])};
  if (above.contains(lesson.lab)) return fail(Fault::invalid, lesson.lab + " is listed twice");
  const char* end = cells[2].data() + cells[2].size();
  if (std::from_chars(cells[2].data(), end, lesson.minutes).ptr != end || lesson.minutes == 0)
    return fail(Fault::invalid, fmt::format("'{}' is no number of minutes", cells[2]));
  lesson.difficulty = cells[3];
  for (const std::string_view name : split_at(cells[4], ',')) {
    const std::string& needed = lesson.prerequisites.emplace_back(without_blanks(name));
    if (!above.contains(needed))
      return fail(Fault::invalid, fmt::format("{} must be listed above {}", needed, lesson.lab));
  }
  return lesson;
}

}  // namespace

std::string Lesson::effort() const {
  return minutes == 0 ? "" : fmt::format("{} minutes, {}", minutes, difficulty);
}

std::vector<Lesson> Syllabus::lessons() const {
  std::vector<Lesson> all;
  for (const Chapter& chapter : chapters)
    all.insert(all.end(), chapter.lessons.begin(), chapter.lessons.end());
  return all;
}

Result<Syllabus> parse_syllabus(std::string_view readme) {
  Syllabus syllabus;
  std::set<std::string> listed;
  bool in_section = false;
  size_t number = 0;
  for (const std::string_view line : split_at(readme, '\n')) {
    number += 1;
    if (line.starts_with("## ")) in_section = line == "## The labs";
    if (in_section && line.starts_with("### ")) {
      syllabus.chapters.push_back({std::string(line.substr(4))});
    } else if (syllabus.chapters.empty()) {
      syllabus.before.append(line) += '\n';
    } else if (!in_section) {
      syllabus.after.append(line) += '\n';
    } else if (!line.starts_with("|")) {
      syllabus.chapters.back().introduction.append(line) += '\n';
    } else if (line.starts_with("| [")) {
      Result<Lesson> lesson = parse_lesson(line, listed);
      if (!lesson) {
        return fail(Fault::invalid,
                    fmt::format("{}, line {}: {}", syllabus_path, number, lesson.error().message));
      }
      listed.insert(lesson->lab);
      syllabus.chapters.back().lessons.push_back(*std::move(lesson));
    }
  }
  return syllabus;
}

Syllabus fitted_to(Syllabus syllabus, const std::vector<Lab>& labs) {
  const auto absent = [&](const std::string& name) {
    return std::none_of(labs.begin(), labs.end(), [&](const Lab& lab) { return lab.name == name; });
  };
  std::set<std::string> listed;
  for (Chapter& chapter : syllabus.chapters) {
    std::erase_if(chapter.lessons, [&](const Lesson& lesson) { return absent(lesson.lab); });
    for (Lesson& lesson : chapter.lessons) {
      std::erase_if(lesson.prerequisites, absent);
      listed.insert(lesson.lab);
    }
  }
  syllabus.chapters.push_back({"Further labs"});
  for (const Lab& lab : labs) {
    if (!listed.contains(lab.name))
      syllabus.chapters.back().lessons.push_back({lab.name, lab.question});
  }
  std::erase_if(syllabus.chapters, [](const Chapter& chapter) { return chapter.lessons.empty(); });
  return syllabus;
}

}  // namespace coterie::lab
