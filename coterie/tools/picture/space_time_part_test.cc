// The diagram as a part of somebody's page: what the section has and has not, and its bounds. The
// rules of leaving out are tested with the whole page, how it behaves in tests/picture.
#include "coterie/tools/picture/space_time_part.h"

#include <gtest/gtest.h>

#include "coterie/tools/picture/space_time_html.h"
#include "coterie/tools/picture/test_run.h"

namespace coterie::picture {
namespace {

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

Run bare_run() {
  Run run;
  run.span = {0, 10 * test_ms};
  run.nodes = {{1, {}}, {2, {}}};
  run.messages = {{1, 1, 2, test_ms, 2 * test_ms, {}, false, false, "token", "token", {}, 8}};
  return run;
}

TEST(Part, IsWhatThePageShows) {
  const std::string part = space_time_part(test_run(), {.heading = 1});
  const std::string page = space_time_html(test_run());
  EXPECT_TRUE(has(page, part));
  EXPECT_TRUE(has(page, space_time_style()));
  EXPECT_TRUE(has(page, space_time_script()));
}

TEST(Part, HasTheHeadingThatFitsIntoThePage) {
  EXPECT_TRUE(has(space_time_part(test_run()), "<h3 class=\"why\">client 2 read"));
  EXPECT_TRUE(has(space_time_part(test_run(), {.heading = 2}), "<h2 class=\"why\">"));
}

TEST(Part, SaysNothingOfAVerdictWhenThereIsNone) {
  picture::Run run = bare_run();
  EXPECT_FALSE(has(space_time_part(run), "<header>"));
  run.title = "A token goes round";
  const std::string part = space_time_part(run);
  EXPECT_TRUE(has(part, "<h3 class=\"why\">A token goes round</h3>"));
  for (const char* absent : {"badge", "judged", "Replay", "accused"})
    EXPECT_FALSE(has(part, absent)) << absent;
}

// Several stand on one page.
TEST(Part, HasNoIds) { EXPECT_FALSE(has(space_time_part(test_run()), " id=")); }

TEST(Part, SaysWhetherTheRunWasSimulated) {
  EXPECT_TRUE(has(space_time_part(bare_run()), "\"simulated\":1"));
  EXPECT_TRUE(has(space_time_part(run_of({})), "\"simulated\":0"));
}

// The longest sentences there are, of bytes that need the longest escapes, and more violated
// operations than fit.
TEST(Part, IsNeverTooLarge) {
  picture::Run run = test_run();
  const std::string long_text(100'000, '"');
  run.title = run.command = run.narrow = run.verdict.why = run.time = long_text;
  for (uint32_t i = 0; i < 700; ++i) {
    run.verdict.operations.push_back(run.operations.size());
    run.operations.push_back(test_operation(
        1, {"set", "x", {std::string(180, '"') + std::to_string(i)}}, "OK", 0, 1'000, 1));
  }
  EXPECT_LE(space_time_part(run, {.bytes_max = part_bytes_least}).size(), part_bytes_least);
  EXPECT_LE(space_time_html(run, {.bytes_max = html_bytes_least}).size(), html_bytes_least);
}

}  // namespace
}  // namespace coterie::picture
