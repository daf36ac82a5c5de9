// draw_page FOLDER: writes the pages of the sample lab that the tests look at.
#include <cstdio>
#include <fstream>
#include <string>

#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/page/course.h"
#include "tests/lab_page/sample_lab.h"

namespace coterie::lab {

namespace {

void write(const std::string& path, const std::string& page) {
  std::ofstream(path, std::ios::binary) << page;
  std::printf("%s: %zu bytes\n", path.c_str(), page.size());
}

}  // namespace

int draw(const std::string& folder) {
  const Lab& lab = sample_lab();
  Setup setup = standard_setup(lab);
  PageInput input = run_for_page(lab, setup);
  input.readme = sample_readme();
  const Documents documents{{"coterie/course/labs/08-lost-update/README.md", ""}};
  input.course = {&documents, "Messages", {lab.name, lab.question, 45, "easy"}};
  input.next = {"broken.html", "The same, broken on purpose"};
  write(folder + "/lossy-line.html", lab_page(input));

  setup.broken = "certain";
  const PageInput broken = run_for_page(lab, setup);
  write(folder + "/broken.html", lab_page(broken));

  const PageInput awkward = run_for_page(awkward_lab(), standard_setup(awkward_lab()));
  write(folder + "/awkward.html", lab_page(awkward));

  const Chapter chapter{"Messages",
                        "",
                        {input.course.lesson,
                         {"broken", lab.question},
                         {"awkward", awkward.lab.question, 90, "hard", {lab.name}}}};
  const std::map<std::string, CourseEntry> entries{{lab.name, course_entry(input)},
                                                   {"broken", course_entry(broken)},
                                                   {"awkward", course_entry(awkward)}};
  write(folder + "/index.html", start_page({"# Labs\n", "", {chapter}}, entries, documents));
  return 0;
}

}  // namespace coterie::lab

int main(int count, char** arguments) {
  if (count != 2) {
    std::fputs("usage: draw_page FOLDER\n", stderr);
    return 64;
  }
  return coterie::lab::draw(arguments[1]);
}
