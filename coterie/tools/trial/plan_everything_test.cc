// Plans whose features are drawn from the seed.
#include "coterie/tools/trial/plan/plan_everything.h"

#include <gtest/gtest.h>

#include "coterie/tools/trial/campaign.h"
#include "coterie/tools/trial/plan/plan_focus.h"
#include "coterie/tools/trial/scenario.h"

namespace coterie::trial {
namespace {

TEST(Everything, AnyTwoFeaturesMeetUnlessTheyExcludeEachOther) {
  std::map<std::string_view, std::set<std::string_view>> met;
  for (PlanOptions options = everything_plan_options(); options.seed <= 5'000; ++options.seed) {
    const auto features = features_of(draw_plan(options));
    for (const std::string_view one : features) met[one].insert(features.begin(), features.end());
  }
  EXPECT_EQ(met.size(), 28u);
  std::string apart;
  for (const auto& [one, others] : met) {
    for (auto other = met.upper_bound(one); other != met.end(); ++other) {
      if (!others.contains(other->first)) apart.append(one).append("+").append(other->first) += ' ';
    }
  }
  EXPECT_EQ(apart,
            "dependent-jobs+eviction eventual+eviction eviction+progress eviction+recipes "
            "governor+progress logins+witness members+witness progress+quotas progress+sites "
            "sites+witness ");
}

TEST(Everything, AShortCampaignHasEveryFeature) {
  std::set<std::string_view> drawn;
  PlanOptions options = everything_plan_options();
  for (options.draws_focus = true; options.seed <= 200; ++options.seed) {
    for (const std::string_view feature : features_of(draw_plan(options))) drawn.insert(feature);
  }
  EXPECT_EQ(drawn.size(), 40u) << testing::PrintToString(drawn);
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
