// See mark.h.
#include "coterie/course/exercise_runner/marking/mark.h"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/course/exercise_runner/marking/submissions.h"
#include "coterie/course/exercise_runner/texts.h"

namespace coterie::exercise {

namespace {

namespace fs = std::filesystem;

constexpr Limits build_limits{
    .processor = seconds(120), .asleep = seconds(60), .memory_bytes = uint64_t{4} << 30};
constexpr size_t compiler_bytes_shown = 2'000;

class TemporaryFolder {
 public:
  TemporaryFolder() {
    std::error_code error;
    std::string pattern = fs::temp_directory_path(error) / "coterie-mark-XXXXXX";
    if (!error && mkdtemp(pattern.data()) != nullptr) path_ = pattern;
  }
  ~TemporaryFolder() {
    std::error_code ignored;
    if (!path_.empty()) fs::remove_all(path_, ignored);
  }
  TemporaryFolder(const TemporaryFolder&) = delete;
  TemporaryFolder& operator=(const TemporaryFolder&) = delete;

  const fs::path& path() const { return path_; }  // empty: none could be made

 private:
  fs::path path_;
};

std::unexpected<Error> no_temporary_folder() {
  return fail(Fault::io, "cannot create a temporary folder: set TMPDIR");
}

Result<void> write(const fs::path& file, std::string_view bytes) {
  std::error_code error;
  fs::create_directories(file.parent_path(), error);
  if (!(std::ofstream(file, std::ios::binary) << bytes << std::flush))
    return fail(Fault::io, file.string() + " cannot be written");
  fs::permissions(file, fs::perms::owner_all, error);
  return {};
}

Result<void> add_library(const fs::path& folder, const Language& language) {
  const std::string library(language.library);
  if (std::error_code error; library.empty() || fs::exists(folder / library, error)) return {};
  return write(folder / library, text_of("lib/" + library));
}

// The main file of a submission, in its copy.
struct Source {
  fs::path file;
  std::string text;
};

// Programs are converted to UTF-8 with plain line ends, and the main one gets the usual name.
Result<Source> copy_to(const fs::path& folder, const Submission& submission,
                       const Exercise& exercise) {
  const bool alone = submission.root.empty();
  COTERIE_TRY(files, alone ? std::vector{submission.file} : files_below(submission.root));
  Source source;
  uint64_t total_bytes = 0;
  for (const fs::path& file : files) {
    std::error_code error;
    total_bytes += fs::file_size(file, error);
    std::ifstream in(file, std::ios::binary);
    if (error || !in) return fail(Fault::io, file.string() + " cannot be read");
    if (total_bytes > submission_bytes_max)
      return fail(Fault::invalid, fmt::format("the files are larger than {} MiB in total",
                                              submission_bytes_max >> 20));
    const std::string bytes = (std::ostringstream() << in.rdbuf()).str();
    const fs::path copy =
        folder / (alone ? file.filename() : file.lexically_relative(submission.root));
    const auto text = language_of(file) != nullptr ? decode_text(bytes) : bytes;
    if (file != submission.file) {
      COTERIE_CHECK(write(copy, text ? *text : bytes));
    } else if (text) {
      const Language& language = *submission.language;
      const std::string name =
          is_main(file) ? fmt::format("main.{}", language.ending) : file_name(exercise, language);
      source = {copy.parent_path() / name, *text};
    } else {
      return std::unexpected(text.error());
    }
  }
  COTERIE_CHECK(write(source.file, source.text));
  COTERIE_CHECK(add_library(source.file.parent_path(), *submission.language));
  return source;
}

// Equal for programs that differ only in blanks and in lines of comment.
uint64_t fingerprint(const std::string& program) {
  std::string essence;
  std::istringstream lines(program);
  for (std::string line; std::getline(lines, line);) {
    std::erase_if(line, [](unsigned char c) { return std::isspace(c) != 0; });
    if (!line.starts_with('#') && !line.starts_with("//")) essence += line;
  }
  return hash_of(essence);
}

// Nothing if the command succeeds, otherwise what it said.
Result<std::optional<std::string>> complaint_of(const std::string& line, const fs::path& folder) {
  COTERIE_TRY(group, ProcessGroup::start({line, folder, build_limits}));
  const auto status = group->await_end();
  if (!status && status.error().fault == Fault::io)
    return fail(Fault::io, "the build " + status.error().message);
  if (!status) return "the compiler " + status.error().message;
  if (*status == 0) return std::nullopt;
  return group->take_errors().substr(0, compiler_bytes_shown);
}

// A Go file does not say which others belong to it, and a name may be declared only once. So it is
// tried with all that have no main function, with the library alone, and without the library.
std::vector<std::string> build_patterns(const Language& language, Protocol protocol) {
  if (language.build.empty()) return {};
  if (language.name != "go") return {std::string(language.build)};
  const std::string with_others =
      "grep -LZ --exclude={file} 'func main(' ./*.go | xargs -0 go build -o {stem} ./{file}";
  const std::string without_library = "rm coterie_node.go && " + with_others;
  if (protocol == Protocol::maelstrom) return {without_library, "go build -o {stem} *.go"};
  return {with_others, std::string(language.build), without_library};
}

// Nothing if one way succeeds, otherwise what the first one said.
Result<std::optional<std::string>> build(const Language& language, const fs::path& file,
                                         Protocol protocol) {
  std::optional<std::string> first;
  for (const std::string& pattern : build_patterns(language, protocol)) {
    COTERIE_TRY(complaint, complaint_of(command_for(pattern, file.filename()), file.parent_path()));
    if (!complaint) return std::nullopt;
    if (!first) first = std::move(complaint);
  }
  return first;
}

class Marker {
 public:
  explicit Marker(const MarkingOptions& options) : options_(options) {}

  Result<void> judge(const Submission& submission, const Exercise& exercise, Mark& mark) {
    const Language& language = *submission.language;
    mark.file = submission.file.lexically_relative(options_.folder);
    mark.remarks = submission.remarks;
    const TemporaryFolder temporary;
    if (temporary.path().empty()) return no_temporary_folder();
    const auto source = copy_to(temporary.path(), submission, exercise);
    if (!source)
      return not_built(mark, source.error().fault == Fault::io ? "undecided" : "refused",
                       source.error().message);
    const uint64_t print = fingerprint(source->text);
    if (!language.library.empty() && print == fingerprint(starting_point(exercise, language))) {
      mark.remarks.emplace_back("the starting point, unchanged");
    } else {
      authors_[{mark.exercise, print}].push_back(mark.student);
    }

    const fs::path folder = source->file.parent_path();
    const std::string name = source->file.filename();
    COTERIE_TRY(no_tool, complaint_of(fmt::format("command -v {}", language.tool), folder));
    if (no_tool)
      return not_built(mark, "undecided",
                       fmt::format("{} is not installed on this machine", language.tool));
    COTERIE_TRY(complaint, build(language, source->file, options_.protocol));
    if (complaint) {
      mark.details = quoted_lines(*complaint);
      COTERIE_TRY(tools_work, builds_starting_point(exercise, language));
      if (tools_work) return not_built(mark, "refused", "it does not compile");
      return not_built(
          mark, "undecided",
          "not even the starting point compiles on this machine: is a library missing?");
    }
    const Setup setup{
        &exercise, {command_for(language.run, name), folder, options_.limits}, options_.protocol};
    COTERIE_TRY(report, run_seeds(setup, options_.seeds));
    report.setup.command.line = command_for(language.run, submission.file.filename());
    enter(report, mark);
    return {};
  }

  void remark_on_copies(Mark& mark) const {
    for (const auto& [program, students] : authors_) {
      std::vector<std::string> others = students;
      if (program.first == mark.exercise && std::erase(others, mark.student) > 0 && !others.empty())
        mark.remarks.push_back(
            fmt::format("the same program as that of {}", fmt::join(others, ", ")));
    }
  }

 private:
  // A compiler that is too old, or lacks a library, is not the student's mistake.
  Result<bool> builds_starting_point(const Exercise& exercise, const Language& language) {
    if (tools_work_.contains(language.name)) return tools_work_.at(language.name);
    const TemporaryFolder temporary;
    if (temporary.path().empty()) return no_temporary_folder();
    const fs::path file = temporary.path() / file_name(exercise, language);
    COTERIE_CHECK(write(file, starting_point(exercise, language)));
    COTERIE_CHECK(add_library(temporary.path(), language));
    COTERIE_TRY(complaint, build(language, file, Protocol::coterie));
    return tools_work_[language.name] = !complaint;
  }

  static Result<void> not_built(Mark& mark, std::string_view verdict, const std::string& why) {
    mark.verdict = verdict;
    mark.rule = "build";
    mark.why = why;
    mark.details = quoted_lines(why) + mark.details;
    return {};
  }

  static void enter(const Report& report, Mark& mark) {
    mark.verdict = report.verdict();
    mark.passed = report.accepted();
    if (report.attempts[report.shown].noise_lines > 0)
      mark.remarks.emplace_back("stray lines on standard output were ignored");
    if (report.repeatable == false) mark.remarks.emplace_back("its runs are not repeatable");
    if (!report.finding()) return;
    mark.rule = rule_name(report.finding()->rule);
    mark.why =
        fmt::format("seed {}: {}", report.attempts[report.shown].seed, report.finding()->why);
    mark.details = report_text(report);
  }

  const MarkingOptions& options_;
  std::map<std::string_view, bool> tools_work_;  // by language
  // By exercise and fingerprint.
  std::map<std::pair<std::string, uint64_t>, std::vector<std::string>> authors_;
};

}  // namespace

Result<Marks> mark_class(const MarkingOptions& options,
                         const std::function<void(const Mark&)>& progress) {
  std::vector<const Exercise*> wanted = options.exercises;
  for (const Exercise* exercise : wanted) {
    COTERIE_CHECK(check_setup({exercise, {}, options.protocol}));
  }
  for (const Exercise& exercise : exercises()) {
    if (options.exercises.empty() && check_setup({&exercise, {}, options.protocol}))
      wanted.push_back(&exercise);
  }
  COTERIE_TRY(students, find_students(options.folder, wanted));
  const auto nobody_has = [&](const Exercise* exercise) {
    return std::none_of(students.begin(), students.end(),
                        [&](const Student& one) { return one.submissions.contains(exercise); });
  };
  if (std::all_of(wanted.begin(), wanted.end(), nobody_has)) {
    return fail(Fault::not_found,
                fmt::format("{} has no submission: it needs files such as ada/echo.py, or ada.py "
                            "with --exercises echo; unpack archives first",
                            options.folder.string()));
  }
  if (options.exercises.empty()) std::erase_if(wanted, nobody_has);

  Marks result{options.seeds};
  for (const Exercise* exercise : wanted) result.exercises.emplace_back(exercise->name());
  Marker marker(options);
  for (const Student& student : students) {
    for (const Exercise* exercise : wanted) {
      Mark mark{.student = student.name,
                .exercise = std::string(exercise->name()),
                .remarks = student.remarks};
      if (student.submissions.contains(exercise)) {
        COTERIE_CHECK(marker.judge(student.submissions.at(exercise), *exercise, mark));
      }
      progress(mark);
      result.marks.push_back(std::move(mark));
    }
  }
  for (Mark& mark : result.marks) marker.remark_on_copies(mark);
  return result;
}

}  // namespace coterie::exercise
