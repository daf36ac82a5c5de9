// A campaign in shards is the campaign in one piece; results that do not belong together are
// refused.
#include "coterie/tools/trial/campaign.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/tools/trial/checks/reach.h"

namespace coterie::trial {
namespace {

CampaignOptions campaign() {
  CampaignOptions options;
  options.first_seed = 11;
  options.last_seed = 17;
  options.plan = {.clients = 4, .duration = seconds(1)};
  return options;
}

// All but the time it took.
void expect_same(const CampaignResults& a, const CampaignResults& b) {
  EXPECT_EQ(a.what, b.what);
  EXPECT_EQ(a.runs, b.runs);
  EXPECT_EQ(a.vacuous_seeds, b.vacuous_seeds);
  EXPECT_EQ(a.events, b.events);
  EXPECT_EQ(a.acknowledged, b.acknowledged);
  EXPECT_EQ(a.digest, b.digest);
  EXPECT_EQ(a.virtual_ns, b.virtual_ns);
  EXPECT_EQ(a.failed, b.failed);
  EXPECT_EQ(a.reached, b.reached);
  EXPECT_EQ(a.in_seeds, b.in_seeds);
  EXPECT_EQ(a.injections, b.injections);
}

TEST(Campaign, InShardsItGivesTheSameAsInOnePiece) {
  const CampaignResults whole = run_campaign(campaign(), {});
  EXPECT_EQ(whole.runs, 7u);
  std::vector<CampaignResults> parts;
  for (uint64_t shard : {3, 1, 2}) {
    CampaignOptions options = campaign();
    options.shard = shard;
    options.shards = 3;
    auto read = read_results(write_results(run_campaign(options, {})));
    ASSERT_TRUE(read) << read.error().message;
    parts.push_back(*std::move(read));
  }
  auto merged = merge(parts);
  ASSERT_TRUE(merged) << merged.error().message;
  expect_same(*merged, whole);
  EXPECT_EQ(merged->merged, (std::vector<uint64_t>{1, 2, 3}));
  parts.push_back(parts[1]);
  EXPECT_NE(merge(parts).error().message.find("shard 1 is there twice"), std::string::npos);
  parts[3].what = "seeds 1..2";
  EXPECT_NE(merge(parts).error().message.find("different campaigns"), std::string::npos);
  EXPECT_FALSE(merge({}));
}

TEST(Campaign, EndsWhenItIsTold) {
  const CampaignResults results =
      run_campaign(campaign(), [](uint64_t seed, const TrialReport&) { return seed < 12; });
  EXPECT_EQ(results.runs, 2u);
}

TEST(Campaign, FailuresAndVacuousSeedsAreInTheResults) {
  CampaignResults results;
  results.what = "seeds 1..9";
  results.flags = " --nodes 5";
  results.merged = {1};
  results.failed = {{4, "judged", "key k1: \"no\" order", "crash rot"}};
  results.vacuous_seeds = {7};
  results.digest = 0xfedcba9876543210;
  const auto read = read_results(write_results(results));
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->failed, results.failed);
  EXPECT_EQ(read->vacuous, 1u);
  EXPECT_EQ(read->flags, " --nodes 5");
  EXPECT_EQ(read->digest, results.digest);
}

// A name that no path has would excuse nothing, and hide a slip of the pen.
TEST(Campaign, WhatIsOutOfReachIsThere) {
  for (const OutOfReach& path : out_of_reach()) {
    const auto marks = coverage_marks();
    EXPECT_TRUE(std::any_of(marks.begin(), marks.end(), [&](const CoverageMark& site) {
      return path.name == site.name;
    })) << path.name;
    EXPECT_FALSE(path.reason.empty());
  }
}

TEST(Campaign, WhatIsRareIsThere) {
  const auto marks = coverage_marks();
  for (const std::string_view name : rare_paths()) {
    EXPECT_TRUE(std::ranges::any_of(marks, [&](const CoverageMark& site) {
      return name == site.name && counts_in_campaigns(site, true);
    })) << name;
  }
}

TEST(Campaign, CountsAtLeastSixtyRarePaths) {
  std::set<std::string_view> names;
  for (const CoverageMark& site : coverage_marks()) {
    if (counts_in_campaigns(site)) names.insert(site.name);
  }
  EXPECT_GE(names.size(), 60u);
}

CampaignResults sample() {
  CampaignResults results;
  results.what = "seeds 1..9";
  results.merged = {1};
  results.runs = 9;
  results.failed = {{4, "judged", "a reason", "crash"}};
  return results;
}

TEST(Campaign, EmptyLinesSayNothing) {
  std::string text = write_results(sample());
  text.insert(text.find('\n'), "\n \t");
  const auto read = read_results("\n" + text + "\n\n");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->runs, 9u);
  EXPECT_EQ(read->failed, sample().failed);
}

TEST(Campaign, AsOtherProgramsSaveThemTheyAreTheSame) {
  const std::string text = write_results(sample());
  std::string list = "[" + text + "]", texts = text;
  for (size_t at = 0; (at = list.find("}\n{", at)) != std::string::npos;) list.insert(at + 1, ",");
  for (const std::string name : {"\"format\":", "\"events\":", "\"virtual_ns\":"}) {
    const size_t at = texts.find(name) + name.size();
    texts.insert(texts.find_first_not_of("0123456789", at), "\"");
    texts.insert(at, "\"");
  }
  for (const std::string& saved : {list, texts}) {
    const auto read = read_results(saved);
    ASSERT_TRUE(read) << read.error().message << "\n" << saved;
    EXPECT_EQ(write_results(*read), text);
  }
}

TEST(Campaign, BadResultsAreRefusedWithTheirLine) {
  const std::string good = write_results(sample());
  const auto without = [&](std::string_view what) {
    std::string text = good;
    return text.erase(text.find(what), what.size());
  };
  const std::pair<std::string, std::string> bad[] = {
      {"", "not complete"},
      {"{}", "line 1: the first line of the results is missing"},
      {"not json", "line 1: column 1: invalid JSON (syntax error"},
      {"{\"campaign\":1}", "line 1: \"campaign\" is 1, expected a text"},
      {"[]", "not complete"},
      {"[7]", "line 1: found '7', expected '{'"},
      {"{\"campaign\":\"x\",\"format\":null}", "line 1: \"format\" is null, expected a number"},
      {"{\"campaign\":\"x\",\"format\":2}", "have format 2, this program reads 1"},
      {"{\"campaign\":\"x\",\"flags\":\"\",\"shards\":1,\"merged\":[1]}\n", "not complete"},
      {without("\"events\":0,"), "line 3: \"events\" is missing, expected a number"},
      {good + good, "line 4: other results begin here"},
  };
  for (const auto& [text, why] : bad) {
    const auto read = read_results(text);
    ASSERT_FALSE(read) << text;
    EXPECT_NE(read.error().message.find(why), std::string::npos) << read.error().message;
    EXPECT_EQ(read.error().message.find("boost"), std::string::npos) << read.error().message;
  }
}

}  // namespace
}  // namespace coterie::trial
