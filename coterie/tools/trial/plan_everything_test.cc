// Plans whose features are drawn from the seed.
#include "coterie/tools/trial/plan/plan_everything.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "coterie/tools/trial/campaign.h"
#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/plan_focus.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/scenario.h"

namespace coterie::trial {
namespace {

TEST(Everything, AnyTwoFeaturesMeetUnlessAnExclusionSaysWhy) {
  std::map<std::string_view, std::set<std::string_view>> met;
  PlanOptions options = everything_plan_options();
  for (; options.seed <= 4'000; ++options.seed) {
    options.draws_focus = options.seed > 2'000;
    // Rare features would take a million seeds to meet, so each plan gets further draws.
    Plan plan = draw_plan(options);
    Random random(options.seed);
    for (int round = 0; round < 20; ++round) {
      plan.seed = random.next();
      draw_features(plan);
    }
    const auto features = features_of(plan);
    for (const std::string_view one : features) met[one].insert(features.begin(), features.end());
  }
  for (const PlanFeature& one : plan_features()) {
    for (const PlanFeature& other : plan_features()) {
      if (one.name > other.name) continue;
      EXPECT_NE(met[one.name].contains(other.name), exclude_each_other(one.name, other.name))
          << one.name << " and " << other.name;
    }
  }
}

TEST(Everything, ExclusionsNameFeatures) {
  for (const Exclusion& row : exclusions()) {
    EXPECT_FALSE(row.reason.empty());
    for (const std::string_view names : {row.some, row.others}) {
      for (const std::string_view name : words_of(names))
        EXPECT_EQ(std::ranges::count(plan_features(), name, &PlanFeature::name), 1) << name;
    }
  }
}

TEST(Everything, AShortCampaignHasEveryFeature) {
  std::set<std::string_view> drawn;
  PlanOptions options = everything_plan_options();
  for (options.draws_focus = true; options.seed <= 200; ++options.seed) {
    for (const std::string_view feature : features_of(draw_plan(options))) drawn.insert(feature);
  }
  EXPECT_EQ(drawn.size(), plan_features().size()) << testing::PrintToString(drawn);
}

TEST(Everything, EachFocusMeetsDistanceAndShapes) {
  for (const std::string_view focus : focus_names()) {
    PlanOptions options = everything_plan_options();
    std::map<std::string_view, int> runs;
    for (options.focus = focus; options.seed <= 50; ++options.seed) {
      for (const std::string_view feature : features_of(draw_plan(options))) ++runs[feature];
    }
    EXPECT_GE(runs["distant"], 5) << focus;
    EXPECT_GE(runs["shapes"], 10) << focus;
    EXPECT_LE(runs["shapes"], 40) << focus;
  }
}

TEST(Everything, KeepsWhatWasAskedFor) {
  PlanOptions options = everything_plan_options();
  options.nodes = 3;
  options.recipes = 5;
  options.leases = true;
  options.faults = false;
  for (; options.seed <= 50; ++options.seed) {
    const Plan plan = draw_plan(options);
    EXPECT_EQ(plan.founders(), 3u);
    EXPECT_EQ(plan.recipes, 5u);
    EXPECT_TRUE(plan.leases);
    EXPECT_TRUE(plan.faults.empty());
  }
}

TEST(Everything, IsWrittenDownAndReadBack) {
  for (PlanOptions options = everything_plan_options(); options.seed <= 400; ++options.seed) {
    options.draws_focus = options.seed > 100;
    Scenario scenario;
    scenario.plan = draw_plan(options);
    const auto read = read_scenario(write_scenario(scenario));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_TRUE(read->plan == scenario.plan) << options.seed;
  }
}

TEST(Everything, ResultsSayWhichFeaturesTheFailuresHad) {
  CampaignOptions options;
  options.plan = everything_plan_options();
  options.run = [](const Plan& plan, const TrialOptions&) {
    TrialReport report;
    if (plan.logins) report.failure = Failure::judged;
    return report;
  };
  options.shards = 2;
  std::vector<CampaignResults> parts;
  for (; options.shard <= 2; ++options.shard)
    parts.push_back(read_results(write_results(run_campaign(options, {}))).value());
  const CampaignResults all = merge(parts).value();
  EXPECT_EQ(all.features.at("logins").first, all.failed.size());
  EXPECT_EQ(all.features.at("logins").second, all.failed.size());
  EXPECT_LT(all.features.at("leases").second, all.features.at("leases").first);
  for (const SeedOutcome& failed : all.failed)
    EXPECT_NE(failed.features.find("logins"), std::string::npos);
}

}  // namespace
}  // namespace coterie::trial
