// See submissions.h.
#include "coterie/course/exercise_runner/marking/submissions.h"

#include <algorithm>
#include <cctype>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"

namespace coterie::exercise {

namespace {

namespace fs = std::filesystem;
using Quality = NameMatch::Quality;

bool is_clutter(const fs::path& path) {
  const std::string name = path.filename();
  return name.starts_with('.') || name == "__MACOSX" || name == "__pycache__" ||
         name == "node_modules" || name == "venv";
}

bool is_archive(const fs::path& file) {
  static const std::set<std::string> endings = {".zip", ".tar", ".gz", ".tgz", ".7z", ".rar"};
  return endings.contains(in_lower_case(file.extension().string()));
}

fs::path without_txt(const fs::path& file) {
  return in_lower_case(file.extension().string()) == ".txt" ? file.stem() : file.filename();
}

std::string stem_of(const fs::path& file) { return without_txt(file).stem(); }

bool is_own_program(const fs::path& file) {
  return language_of(file) != nullptr && !in_lower_case(stem_of(file)).starts_with("coterie_node");
}

// "MyEcho_v2 (1)" has My, Echo, v2 and 1.
std::vector<std::string> words_of(const std::string& name) {
  std::vector<std::string> words(1);
  unsigned char before = 0;
  for (const unsigned char c : name) {
    const bool in_word = std::isalnum(c) != 0 || c >= 0x80;
    if (!in_word || (std::islower(before) != 0 && std::isupper(c) != 0)) words.emplace_back();
    if (in_word) words.back() += static_cast<char>(c);
    before = c;
  }
  std::erase(words, "");
  return words;
}

bool is_test(const fs::path& file) {
  const std::vector<std::string> words = words_of(stem_of(file));
  return std::any_of(words.begin(), words.end(), [](const std::string& word) {
    return in_lower_case(word) == "test" || in_lower_case(word) == "tests";
  });
}

struct Candidate {
  Submission submission;
  Quality quality = Quality::none;
  std::string shown;  // its path, as the teacher is told
};

class Collector {
 public:
  explicit Collector(std::span<const Exercise* const> wanted) : wanted_(wanted) {}

  void add_folder(const fs::path& folder) {
    Found& found = found_[folder.filename()];
    const auto files = files_below(folder);
    if (!files) return found.remarks.push_back(files.error().message);
    for (const fs::path& file : *files) {
      const fs::path inside = file.lexically_relative(folder);
      NameMatch match = match_name(stem_of(file));
      if (is_main(file)) match = match_name(inside.parent_path().filename());
      add(found, match, {{file, language_of(file), folder}, match.quality, inside});
    }
  }

  // "ada_echo.py" is Ada's, and so is "ada.py".
  void add_file(const fs::path& file) {
    if (!is_own_program(file) && !is_archive(file)) return;
    NameMatch match = match_name(stem_of(file));
    // Mr Locke has not misspelt an exercise.
    if (match.quality == Quality::misspelt &&
        (match.other_words.empty() || !is_wanted(match.exercise)))
      match = {};
    add(found_[match.other_words.empty() ? stem_of(file) : match.other_words], match,
        {{file, language_of(file)}, match.quality, file.filename()});
  }

  std::vector<Student> students() {
    std::vector<Student> students;
    students.reserve(found_.size());
    for (auto& [name, found] : found_) {
      std::vector<Candidate>& unnamed = found.unnamed;
      if (wanted_.size() == 1 && found.named.empty() && unnamed.size() == 1)
        found.named[wanted_[0]] = std::exchange(unnamed, {});
      Student student{name, {}, found.remarks};
      for (auto& [exercise, candidates] : found.named)
        student.submissions[exercise] = choose(candidates);
      if (!unnamed.empty())
        student.remarks.push_back(
            fmt::format("not named after any exercise: {}", list_of(unnamed)));
      students.push_back(std::move(student));
    }
    std::ranges::stable_sort(students, {},
                             [](const Student& one) { return in_lower_case(one.name); });
    return students;
  }

 private:
  struct Found {
    std::map<const Exercise*, std::vector<Candidate>> named;
    std::vector<Candidate> unnamed;
    std::vector<std::string> remarks;
  };

  bool is_wanted(const Exercise* exercise) const {
    return std::find(wanted_.begin(), wanted_.end(), exercise) != wanted_.end();
  }

  void add(Found& found, const NameMatch& match, Candidate candidate) const {
    const fs::path& file = candidate.submission.file;
    if (is_archive(file)) {
      found.remarks.push_back(candidate.shown + " is an archive: unpack it");
    } else if (!is_own_program(file)) {
      if (match.quality == Quality::exact && file.has_extension())
        found.remarks.push_back(candidate.shown + " is not in a known language");
    } else if (match.exercise == nullptr) {
      found.unnamed.push_back(std::move(candidate));
    } else if (is_wanted(match.exercise)) {
      found.named[match.exercise].push_back(std::move(candidate));
    }
  }

  static std::string list_of(std::span<const Candidate> candidates) {
    constexpr size_t listed_max = 5;
    std::string text;
    for (const Candidate& one : candidates.first(std::min(candidates.size(), listed_max)))
      text += (text.empty() ? "" : ", ") + one.shown;
    return candidates.size() > listed_max ? text + " ..." : text;
  }

  // A main file, then one that is no test, then the best name, then the shortest path. Dates say
  // nothing: unpacking changes them.
  static Submission choose(std::vector<Candidate>& candidates) {
    std::sort(candidates.begin(), candidates.end(), [](const Candidate& a, const Candidate& b) {
      return std::tuple(is_main(b.shown), is_test(a.shown), b.quality, a.shown.size(), a.shown) <
             std::tuple(is_main(a.shown), is_test(b.shown), a.quality, b.shown.size(), b.shown);
    });
    const Candidate& best = candidates.front();
    Submission chosen = best.submission;
    if (best.quality == Quality::misspelt ||
        (best.quality != Quality::exact && !chosen.root.empty()))
      chosen.remarks.push_back(best.shown + " was taken as the solution of this exercise");
    if (candidates.size() > 1)
      chosen.remarks.push_back("not marked: " + list_of(std::span(candidates).subspan(1)));
    return chosen;
  }

  std::span<const Exercise* const> wanted_;
  std::map<std::string, Found> found_;  // by student
};

}  // namespace

// The names of exercises have one word or two.
NameMatch match_name(const std::string& name) {
  const std::vector<std::string> words = words_of(name), names = exercise_names();
  NameMatch best;
  for (const size_t count : {2, 1}) {
    for (size_t first = 0; first + count <= words.size(); ++first) {
      const std::string part = count == 1 ? words[first] : words[first] + "-" + words[first + 1];
      if (std::isdigit(static_cast<unsigned char>(part.back())) != 0 && part.size() <= 2)
        continue;  // "(1)" is a copy, not exercise 1
      if (in_lower_case(part).starts_with("clock"))
        continue;  // a usual module, not a misspelt lock
      auto found = find_exercise(part);
      const Quality quality = !found                  ? Quality::misspelt
                              : count == words.size() ? Quality::exact
                                                      : Quality::among_other_words;
      if (!found) found = find_exercise(closest_name(part, names));
      if (!found || quality <= best.quality) continue;
      std::vector<std::string> others = words;
      const auto begin = others.begin() + static_cast<std::ptrdiff_t>(first);
      others.erase(begin, begin + static_cast<std::ptrdiff_t>(count));
      best = {*found, quality, fmt::format("{}", fmt::join(others, " "))};
    }
  }
  return best;
}

bool is_main(const fs::path& file) { return in_lower_case(stem_of(file)) == "main"; }

const Language* language_of(const fs::path& file) {
  const std::string ending = without_txt(file).extension();
  return ending.empty() ? nullptr : find_language(ending.substr(1));
}

Result<std::vector<fs::path>> files_below(const fs::path& folder) {
  std::vector<fs::path> files;
  std::error_code error, ignored;
  for (fs::recursive_directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error)) {
    if (is_clutter(at->path())) {
      at.disable_recursion_pending();
    } else if (fs::is_regular_file(at->symlink_status(ignored))) {
      files.push_back(at->path());
    }
    if (files.size() > student_files_max)
      return fail(Fault::invalid,
                  fmt::format("the folder has more than {} files", student_files_max));
  }
  if (error) return fail(Fault::not_found, "the folder cannot be read: " + error.message());
  std::sort(files.begin(), files.end());
  return files;
}

Result<std::vector<Student>> find_students(const fs::path& folder,
                                           std::span<const Exercise* const> wanted) {
  std::set<fs::path> entries;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (!is_clutter(at->path())) entries.insert(at->path());
  }
  if (error) return fail(Fault::not_found, fmt::format("{}: {}", folder.string(), error.message()));
  Collector collector(wanted);
  for (const fs::path& entry : entries) {
    if (fs::is_directory(entry, error)) collector.add_folder(entry);
    if (fs::is_regular_file(fs::symlink_status(entry, error))) collector.add_file(entry);
  }
  return collector.students();
}

}  // namespace coterie::exercise
