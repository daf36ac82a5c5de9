// draw_parts FILE: a page with two diagrams and a plain line that shares the cursor of the first,
// as a page of somebody else has them.
#include <cstdio>
#include <fstream>
#include <string>

#include "coterie/tools/picture/space_time_html.h"
#include "coterie/tools/picture/space_time_part.h"
#include "coterie/tools/picture/test_run.h"
#include "tests/picture/small_run.h"

namespace coterie::picture {

namespace {

// Names that the diagrams use too, meant for other things.
constexpr const char* own_style =
    "body { margin: 0 auto; padding: 8px 16px; max-width: 1240px; font: 16px/1.5 serif; }\n"
    "@media (max-width: 640px) { body { padding: 8px; } }\n";

constexpr const char* own_script = R"(
const sections = [...document.querySelectorAll(".space-time")];
const views = sections.map((section, i) =>
  spaceTime(section, { routine: i === 0 ? "gathered" : "hidden" }));
const heard = [];
views[0].onCursor = (seconds) => { heard.push(seconds); };
)";

std::string two_parts() {
  Run read = test_run();
  read.messages.back().kind = "heartbeat";
  std::string page =
      "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n"
      "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
      "<meta name=\"color-scheme\" content=\"light dark\">\n<title>Two runs</title>\n<style>\n";
  page += std::string(own_style) + "</style>\n<style>\n" + space_time_style() +
          "</style>\n</head>\n<body>\n<h1>Two runs</h1>\n";
  page +=
      "<h2 class=\"picture\" id=\"bully\">Who leads next?</h2>\n" + space_time_part(small_run());
  page += "<h2 class=\"details\">What was read?</h2>\n" + space_time_part(read);
  return page + "<script>\n" + space_time_script() + own_script + "</script>\n</body>\n</html>\n";
}

}  // namespace
}  // namespace coterie::picture

int main(int count, char** arguments) {
  using namespace coterie::picture;
  if (count != 3) {
    std::fputs("usage: draw_parts two|small FILE\n", stderr);
    return 64;
  }
  const bool two = std::string(arguments[1]) == "two";
  std::ofstream(arguments[2], std::ios::binary)
      << (two ? two_parts() : space_time_html(small_run()));
  return 0;
}
