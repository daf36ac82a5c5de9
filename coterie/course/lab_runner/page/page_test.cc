#include "coterie/course/lab_runner/page/page.h"

#include <gtest/gtest.h>

#include "coterie/course/lab_runner/test_lab.h"

namespace coterie::lab {

namespace {

size_t times(std::string_view text, std::string_view part) {
  size_t count = 0;
  for (size_t at = text.find(part); at != std::string_view::npos; at = text.find(part, at + 1))
    ++count;
  return count;
}

bool says(std::string_view text, std::string_view part) { return times(text, part) > 0; }

Table table_of(size_t bytes) {
  return {"all of it",
          {"text"},
          std::vector<std::vector<std::string>>(100, {std::string(bytes / 100, 'a')})};
}

picture::Run story_of(size_t messages) {
  picture::Run run;
  run.nodes = {{1, ""}, {2, ""}};
  for (size_t i = 0; i < messages; ++i) {
    const auto at = static_cast<int64_t>(i) * 1'000'000;
    run.messages.push_back({i + 1, 1, 2, at, at + 500'000, picture::Message::Fate::delivered, false,
                            false, "m", "number " + std::to_string(i), "", 10});
  }
  run.span = {0, static_cast<int64_t>(messages) * 1'000'000};
  return run;
}

class PageTest : public testing::Test {
 protected:
  PageInput input() { return run_for_page(lab_, standard_setup(lab_)); }

  Lab lab_ = test_lab();
};

TEST_F(PageTest, EveryStopIsRunWithTheSameSeedAndSettings) {
  auto setup = standard_setup(lab_);
  setup.seed = 7;
  ASSERT_TRUE(setup.settings.set("nodes=5").has_value());
  double last = 0;
  setup.progress = [&](double share) {
    EXPECT_GE(share, last);
    last = share;
  };
  const PageInput input = run_for_page(lab_, setup);
  EXPECT_EQ(last, 1);
  ASSERT_EQ(input.runs.size(), lab_.stops.size());
  for (size_t i = 0; i < lab_.stops.size(); ++i) {
    EXPECT_EQ(input.runs[i].stop, lab_.stops[i]);
    EXPECT_EQ(input.runs[i].outcome.finding, "At " + lab_.stops[i] + " it is so.");
  }
  EXPECT_EQ(input.runs[input.standard].stop, "0.2");
  const std::string page = lab_page(input);
  EXPECT_TRUE(says(page, ">coterie lab run sample --set nodes=5 --seed 7<"));
  EXPECT_TRUE(says(page, ">coterie lab run sample --set loss=0.8 --set nodes=5 --seed 7<"));
}

TEST_F(PageTest, AValueThatIsNoStopBecomesOne) {
  auto setup = standard_setup(lab_);
  ASSERT_TRUE(setup.settings.set("loss=0.25").has_value());
  const PageInput input = run_for_page(lab_, setup);
  ASSERT_EQ(input.runs.size(), lab_.stops.size() + 1);
  EXPECT_EQ(input.standard, 4u);
  EXPECT_EQ(input.runs[4].stop, "0.25");
  // The same number written otherwise is no new one.
  ASSERT_TRUE(setup.settings.set("loss=0.50").has_value());
  EXPECT_EQ(run_for_page(lab_, setup).runs.size(), lab_.stops.size());
}

TEST_F(PageTest, StopsThatMakeNoSenseAreLeftOut) {
  lab_.refuse = [](const Settings& settings) {
    return std::string(settings.real("loss") > 0.4 ? "too much" : "");
  };
  EXPECT_EQ(input().runs.size(), 5u);
}

TEST_F(PageTest, OtherRunsHoldOnlyWhatDiffers) {
  const std::string page = lab_page(input());
  EXPECT_EQ(times(page, "<template "), lab_.stops.size() - 1);
  // The rows are the same in all; the sentences are not.
  EXPECT_EQ(times(page, "data-part=\"rows\""), 1u);
  EXPECT_EQ(times(page, "data-part=\"finding\""), lab_.stops.size());
  EXPECT_FALSE(says(page, "data-part=\"timed\""));  // there is no story
  EXPECT_EQ(page, lab_page(input()));
}

TEST_F(PageTest, NoTextBecomesMarkup) {
  const std::string hostile = "</template></script><img src=x onerror=alert(1)>\"'&";
  lab_.question = lab_.summary = lab_.questions[0].text = lab_.questions[0].course = hostile;
  lab_.questions[1].choices[0] = lab_.breaks[0].mistake = lab_.parameters[0].meaning = hostile;
  auto setup = standard_setup(lab_);
  setup.broken = "haste";
  PageInput input = run_for_page(lab_, setup);
  for (PageRun& run : input.runs) {
    Outcome& outcome = run.outcome;
    outcome.finding = outcome.rows[0].name = outcome.rows[0].reference = outcome.rows[0].unit =
        hostile;
    outcome.plots[0].title = outcome.plots[0].curves[0].name = outcome.answers[0].measured =
        hostile;
    outcome.tables = {{hostile, {hostile}, {{hostile}}}};
    outcome.events = {{1, 1, hostile}};
  }
  input.next = {"next.html", hostile};
  input.readme = "## Why\n\n" + hostile;
  input.course = {nullptr, hostile, {hostile, hostile, 1, hostile, {hostile}}};
  const std::string page = lab_page(input);
  EXPECT_FALSE(says(page, "<img"));
  EXPECT_FALSE(says(page, "</template></script>"));
  EXPECT_TRUE(says(page, "&lt;img src=x"));
}

TEST_F(PageTest, StoriesOfAllRunsOrOfTheFirst) {
  PageInput input = this->input();
  for (size_t i = 0; i < input.runs.size(); ++i) input.runs[i].outcome.story = story_of(300 + i);
  const std::string all = lab_page(input);
  EXPECT_EQ(times(all, "<section class=\"space-time\""), input.runs.size());
  for (size_t i = 0; i < input.runs.size(); ++i) input.runs[i].outcome.story = story_of(4'000 + i);
  const std::string one = lab_page(input);
  EXPECT_LE(one.size(), page_bytes_max);
  EXPECT_EQ(times(one, "<section class=\"space-time\""), 1u);
  EXPECT_TRUE(says(one, "This is the run with loss 0.2."));
  EXPECT_FALSE(says(one, "This is the run with loss 0.3."));
}

TEST_F(PageTest, AStoryThatIgnoresTheSliderIsNotSaidToHaveItsValue) {
  PageInput input = this->input();
  for (PageRun& run : input.runs) run.outcome.story = story_of(3);
  EXPECT_FALSE(says(lab_page(input), "This is the run with"));
}

TEST_F(PageTest, ANumberStaysWithItsUnit) {
  PageInput input = this->input();
  input.runs[0].outcome.finding = "3 servers lose 5 %, in 2 s";
  EXPECT_TRUE(says(lab_page(input), "3 servers lose 5\u00a0%, in 2\u00a0s"));
}

TEST_F(PageTest, AllScenesAreThereAndTheSliderChangesNone) {
  lab_.parameters.push_back(choice("scene", "what is shown", {"first", "the-other", "third"}));
  lab_.scene = "scene";
  PageInput input = this->input();
  ASSERT_EQ(input.scenes.size(), 2u);
  EXPECT_EQ(input.scenes[0].stop, "the-other");
  for (size_t messages : {300, 4'000}) {  // each has its share of the room
    for (PageRun& run : input.runs) run.outcome.story = story_of(messages);
    for (PageRun& scene : input.scenes) scene.outcome.story = story_of(messages + 1);
    const std::string page = lab_page(input);
    EXPECT_LE(page.size(), page_bytes_max);
    EXPECT_EQ(times(page, "<section class=\"space-time\""), 3u);
    EXPECT_EQ(times(page, "<template data-scene="), 2u);
    EXPECT_TRUE(says(page, "data-scene=\"first\" aria-pressed=\"true\">first</button>"));
    EXPECT_TRUE(says(page, "data-scene=\"the-other\" aria-pressed=\"false\">the other</button>"));
  }
  input.runs[input.standard].outcome.tables.assign(2, table_of(800'000));
  const std::string one = lab_page(input);
  EXPECT_LE(one.size(), page_bytes_max);
  EXPECT_FALSE(says(one, "<button type=\"button\" data-scene="));

  auto broken = standard_setup(lab_);
  broken.broken = "haste";
  EXPECT_TRUE(run_for_page(lab_, broken).scenes.empty()) << "what was broken is what is shown";
}

TEST_F(PageTest, AMistakeThatBreaksNothingIsNoSuccess) {
  EXPECT_TRUE(says(lab_page(input()), "claim holds"));
  auto setup = standard_setup(lab_);
  setup.broken = "haste";
  const std::string page = lab_page(run_for_page(lab_, setup));
  EXPECT_FALSE(says(page, "claim holds"));
  EXPECT_EQ(times(page, "number of runs: coterie lab run sample --break haste<"),
            lab_.stops.size());
}

TEST_F(PageTest, SliderLabelsThatWouldTouchAreThinnedOut) {
  EXPECT_FALSE(says(lab_page(input()), "class=\"between\""));
  lab_.parameters.push_back(duration("repair", "how long it lasts", "1m", "10s", "10m"));
  lab_.key = "repair";
  lab_.stops = {"10s", "20s", "30s", "1m", "2m", "5m", "10m"};
  const std::string page = lab_page(input());
  EXPECT_TRUE(says(page, "class=\"between\">5 min<"));
  EXPECT_FALSE(says(page, "class=\"between\">10 min<"));
}

TEST_F(PageTest, WhatDoesNotFitIsLeftOutAndSaid) {
  PageInput input = this->input();
  for (PageRun& run : input.runs) run.outcome.tables = {table_of(200'000)};
  // Equal ones are there once.
  EXPECT_FALSE(says(lab_page(input), "has no room"));
  for (PageRun& run : input.runs) run.outcome.tables[0].title = run.stop;
  std::string page = lab_page(input);
  EXPECT_LE(page.size(), page_bytes_max);
  EXPECT_EQ(times(page, "has no room for the further plots"), input.runs.size() - 1);
  EXPECT_EQ(times(page, "<template "), input.runs.size() - 1);

  for (PageRun& run : input.runs) {
    run.outcome.rows.assign(1'000, counted("at " + run.stop, 1, 1, "", std::string(150, 'b')));
  }
  page = lab_page(input);
  EXPECT_LE(page.size(), page_bytes_max);
  EXPECT_EQ(times(page, "<template "), 0u);
  EXPECT_TRUE(says(page, "no room for other values of loss"));
  EXPECT_TRUE(says(page, "<caption>0.2</caption>"));

  for (PageRun& run : input.runs) {
    run.outcome.rows.resize(1);
    run.outcome.tables.assign(6, table_of(200'000));
    run.outcome.tables[0].title = run.stop;
  }
  page = lab_page(input);
  EXPECT_LE(page.size(), page_bytes_max);
  EXPECT_FALSE(says(page, "<caption>0.2</caption>"));
  EXPECT_EQ(times(page, "has no room for the further plots"), 1u);
}

TEST_F(PageTest, SolutionsComeBetweenTheExerciseAndTheRealCommands) {
  PageInput input = this->input();
  input.readme = "## Why\n\n## Exercise\n\n## Do it for real\n\n```sh\ncoterie up\n```\n";
  input.solutions = "# Solutions\n\nNone.\n";
  const std::string page = lab_page(input);
  size_t at = 0;
  for (const char* part : {"<h2>Exercise", "<summary>Solutions", "<h2>Do it", "coterie up"}) {
    at = page.find(part, at);
    ASSERT_NE(at, std::string::npos) << part;
  }
}

TEST_F(PageTest, DiagramAndWhyComeBeforeTheClaimsWhichAreFoldedUnlessOneFails) {
  PageInput input = this->input();
  input.readme = "## Why\n\n## Exercise\n";
  Outcome& outcome = input.runs[input.standard].outcome;
  outcome.story = story_of(3);
  const std::string page = lab_page(input);
  size_t at = 0;
  for (const char* part : {"data-part=\"lead\"", "id=\"story\"", "<h2>Why",
                           "data-part=\"rows\"><summary>", "<h2>Exercise"}) {
    at = page.find(part, at);
    ASSERT_NE(at, std::string::npos) << part;
  }
  outcome.rows.push_back(counted("more", 1, 2, "", ""));
  EXPECT_TRUE(says(lab_page(input), " open><summary><span class=\"bad\">1 of 2 claims"));
}

}  // namespace
}  // namespace coterie::lab
