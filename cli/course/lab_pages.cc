// See lab_pages.h.
#include "cli/course/lab_pages.h"

#include <cstdio>
#include <filesystem>
#include <map>
#include <vector>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/files.h"
#include "cli/course/lab_progress.h"
#include "coterie/course/lab_runner/page/course.h"
#include "coterie/course/lab_runner/page/own_values.h"
#include "coterie/course/lab_runner/verdict.h"
#include "coterie/course/labs/all.h"
#include "coterie/course/labs/documents.h"
#include "coterie/os/own_files.h"

namespace coterie::cli {

namespace {

constexpr const char* who = "coterie lab";

lab::PageInput run_told(const lab::Lab& lab, lab::Setup setup) {
  LabProgress progress(lab.name);
  setup.progress = [&](double share) { progress.at(share); };
  lab::PageInput input = run_for_page(lab, setup);
  input.readme = labs::readme_of(lab);
  input.solutions = labs::solutions_of(lab);
  return input;
}

// Puts the labs as WebAssembly beside the pages. False: they must do without, which has been said.
bool copy_wasm(const std::filesystem::path& folder) {
  constexpr size_t bytes_max = size_t{64} << 20;
  const std::string name(lab::wasm_script_name);
  const Result<std::string> script = read_bytes(os::find_own_file(name), bytes_max);
  if (script) return write_file(who, (folder / name).string(), *script);
  fmt::print(stderr,
             "{}: {} was not built, so the pages cannot run a lab with your own values; `./dev lab "
             "all --html "
             "FOLDER` builds it\n",
             who, name);
  return false;
}

}  // namespace

int write_lab_page(const lab::Lab& lab, const lab::Setup& setup, const std::string& path) {
  const lab::PageInput input = run_told(lab, setup);
  if (!write_file(who, path, lab_page(input))) return exit_cannot_create;
  fmt::print("Open {}\n", path);
  const lab::Outcome& outcome = input.runs[input.standard].outcome;
  if (is_break_unnoticed(setup, outcome))
    fmt::print(stderr, "{}: {}\n", who, verdict_text(lab, setup, outcome));
  return outcome.ok() ? exit_done : exit_no;
}

int write_course(const lab::Syllabus& syllabus, uint64_t seed, const std::string& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  const auto file = [&](const std::string& name) {
    return (std::filesystem::path(folder) / name).string();
  };
  const lab::Documents& documents = labs::documents();
  for (const auto& [path, text] : documents) {
    if (!path.ends_with(".md") || path == lab::syllabus_path || lab::is_in_lab_page(path)) continue;
    if (!write_file(who, file(lab::page_address(path)), lab::document_page(path, documents)))
      return exit_cannot_create;
  }
  const std::vector<lab::Lesson> order = syllabus.lessons();
  std::map<std::string, lab::CourseEntry> entries;
  bool ok = true;
  const bool own_values = copy_wasm(folder);
  for (const lab::Chapter& chapter : syllabus.chapters) {
    for (const lab::Lesson& lesson : chapter.lessons) {
      const lab::Lab& lab = *labs::find(lesson.lab);
      lab::Setup setup = standard_setup(lab);
      setup.seed = seed;
      lab::PageInput input = run_told(lab, setup);
      input.own_values = own_values;
      input.course = {&documents, chapter.title, lesson};
      if (const size_t next = entries.size() + 1; next < order.size())
        input.next = {order[next].lab + ".html", order[next].question};
      if (!write_file(who, file(lab.name + ".html"), lab_page(input))) return exit_cannot_create;
      entries[lab.name] = course_entry(input);
      ok &= entries[lab.name].failures.empty();
      fmt::print("{:<20} {}\n", lab.name, input.runs[input.standard].outcome.finding);
      std::fflush(stdout);
    }
  }
  if (!write_file(who, file("index.html"), start_page(syllabus, entries, documents)))
    return exit_cannot_create;
  fmt::print("\nOpen {}\n", file("index.html"));
  return ok ? exit_done : exit_no;
}

}  // namespace coterie::cli
