// What every lab must keep: its claims hold, its breaks break it, its errors are honest, the same
// seed gives the same to the last bit, and settings that no page mentions work as the defaults do.
#include <algorithm>
#include <cmath>
#include <fstream>
#include <map>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/export.h"
#include "coterie/course/lab_runner/report.h"
#include "coterie/course/labs/all.h"
#include "coterie/course/labs/documents.h"

namespace coterie::labs {

namespace {

class EachLab : public testing::TestWithParam<std::string> {
 protected:
  const lab::Lab& lab() const { return *find(GetParam()); }
  lab::Setup small(uint64_t seed) const {
    lab::Setup setup = standard_setup(lab());
    setup.runs = lab().runs_least;
    setup.seed = seed;
    setup.story = false;
    return setup;
  }
};

std::string wrong_rows(const lab::Outcome& outcome) {
  std::string text;
  for (const lab::Row& row : outcome.rows) {
    if (!row.ok())
      text += fmt::format("  {}: {} against {} +- {}\n", row.name, row.measured,
                          row.predicted.value_or(0), row.standard_error);
  }
  return text;
}

TEST_P(EachLab, HoldsWhatItClaims) {
  const lab::Outcome outcome = execute(lab(), standard_setup(lab()));
  EXPECT_TRUE(outcome.ok()) << wrong_rows(outcome);
  EXPECT_GE(outcome.rows.size(), 3u);
  EXPECT_GE(lab().questions.size(), 2u);
  EXPECT_LE(lab().questions.size(), 3u);
  for (const char* part :
       {"## Predict first", "## Run it", "## What you should see", "## Why",
        "## Formula and reference", "## The course's version", "## Break it", "## Exercise"})
    EXPECT_NE(readme_of(lab()).find(part), std::string::npos) << "its README.md lacks " << part;
}

// A claim that nothing can make fail proves nothing: some mistake of the lab breaks it. What none
// of them changes is an example, and says so. Fitted checks are held to the same rule as claims.
TEST_P(EachLab, EachBreakBreaksAClaimAndEachClaimIsBroken) {
  ASSERT_FALSE(lab().breaks.empty());
  std::map<std::string, std::string> broken_by;  // a row, and the first mistake that makes it fail
  for (const lab::Break& one : lab().breaks) {
    lab::Setup setup = standard_setup(lab());
    setup.story = false;
    setup.broken = one.name;
    const lab::Outcome outcome = execute(lab(), setup);
    const auto fails = [](const lab::Row& row) { return !row.example && !row.ok(); };
    EXPECT_TRUE(std::any_of(outcome.rows.begin(), outcome.rows.end(), fails))
        << one.name << " changes nothing that is seen";
    for (const lab::Row& row : outcome.rows)
      if (!row.ok()) broken_by.emplace(row.name, one.name);
  }
  lab::Setup whole = standard_setup(lab());
  whole.story = false;
  std::string table;
  for (const lab::Row& row : execute(lab(), whole).rows) {
    const auto found = broken_by.find(row.name);
    const bool can_fail = found != broken_by.end();
    table += fmt::format("  {:<60} {}\n", row.name, can_fail ? found->second : "-");
    if (row.claim != lab::Row::Claim::none && !row.example) {
      EXPECT_TRUE(can_fail) << row.name << ": no break makes it fail";
    } else if (row.example) {
      EXPECT_FALSE(can_fail) << row.name << " is a claim: " << found->second << " makes it fail";
    }
  }
  if (HasFailure()) fmt::print("{}, claims and what breaks them:\n{}", lab().name, table);
}

TEST_P(EachLab, HasASliderWithItsDefaultOnIt) {
  EXPECT_GE(lab().stops.size(), 7u);
  lab::Settings settings(lab().parameters);
  const std::string standard = settings.text(lab().key);
  EXPECT_EQ(std::count(lab().stops.begin(), lab().stops.end(), standard), 1);
  for (const std::string& stop : lab().stops) {
    const Result<void> fits = settings.set(lab().key, stop);
    EXPECT_TRUE(fits) << stop;
    EXPECT_EQ(lab().refuse == nullptr ? "" : lab().refuse(settings), "") << stop;
  }
}

// Whoever moves the slider looks at the picture beside it: a curve must move there, up or sideways,
// not a mark on it.
TEST_P(EachLab, ItsSliderMovesTheFirstPicture) {
  const auto curves_at = [&](const std::string& stop) {
    lab::Setup setup = small(1);
    EXPECT_TRUE(setup.settings.set(lab().key, stop));
    return execute(lab(), setup).plots.front().curves;
  };
  const auto first = curves_at(lab().stops.front()), last = curves_at(lab().stops.back());
  double highest = 0, widest = 0, risen = 0, shifted = 0;
  for (size_t i = 0; i < std::min(first.size(), last.size()); ++i) {
    for (size_t j = 0; j < std::min(first[i].points.size(), last[i].points.size()); ++j) {
      const picture::PlotPoint &one = first[i].points[j], &other = last[i].points[j];
      highest = std::max({highest, std::fabs(one.y), std::fabs(other.y)});
      widest = std::max({widest, std::fabs(one.x), std::fabs(other.x)});
      risen = std::max(risen, std::fabs(one.y - other.y));
      shifted = std::max(shifted, std::fabs(one.x - other.x));
    }
  }
  EXPECT_TRUE(risen > 0.1 * highest || shifted > 0.1 * widest);
}

TEST_P(EachLab, ASceneChangesNothingButTheStory) {
  if (lab().scene.empty()) return;
  const auto found = std::find_if(lab().parameters.begin(), lab().parameters.end(),
                                  [&](const auto& one) { return one.name == lab().scene; });
  ASSERT_NE(found, lab().parameters.end());
  const auto told = [&](const std::string& scene) {
    lab::Setup setup = small(1);
    EXPECT_TRUE(setup.settings.set(lab().scene, scene));
    return report_csv(execute(lab(), setup));
  };
  for (const std::string& scene : found->choices) EXPECT_EQ(told(scene), told(found->standard));
}

TEST_P(EachLab, TheSameSeedGivesTheSameToTheLastBit) {
  const auto run = [&](uint64_t seed) {
    const lab::Setup setup = small(seed);
    const lab::Outcome outcome = execute(lab(), setup);
    return report_json(lab(), setup, outcome) + report_text(lab(), setup, outcome);
  };
  EXPECT_EQ(run(3), run(3));
  EXPECT_NE(run(3), run(4));
}

// A seed that nobody has chosen: a result that holds for chosen ones only is none.
uint64_t fresh_seed() {
  uint64_t seed = 0;
  std::ifstream("/dev/urandom", std::ios::binary).read(reinterpret_cast<char*>(&seed), sizeof seed);
  return seed >> 1;
}

struct Off {
  lab::Sample z;
  bool honest() const {
    return std::fabs(z.mean()) <= 0.3 && std::fabs(std::sqrt(z.variance()) - 1) <= 0.2;
  }
};

std::map<std::string, Off> z_scores(const lab::Lab& lab, lab::Setup setup, uint64_t first_seed) {
  std::map<std::string, Off> rows;
  for (uint64_t i = 0; i < 200; ++i) {
    setup.seed = first_seed + i;
    for (const lab::Row& row : execute(lab, setup).rows) {
      if (const auto z = row.z(); z && row.kind == lab::Row::Kind::simulated)
        rows[row.name].z.add(*z);
    }
  }
  return rows;
}

// Over 200 seeds each row's distance from theory, in its own standard errors, must look as chance
// does. Chance itself oversteps these bounds once in some thousand rows; so what does must do it
// again with other seeds before it counts.
TEST_P(EachLab, StatesTheErrorsThatItHas) {
  std::map<std::string, Off> again;
  const uint64_t first = fresh_seed();
  for (const auto& [name, off] : z_scores(lab(), small(1), first)) {
    if (off.honest()) continue;
    if (again.empty()) again = z_scores(lab(), small(1), fresh_seed());
    const Off& second = again[name];
    EXPECT_TRUE(second.honest()) << name << ": z has mean " << second.z.mean() << " and deviation "
                                 << std::sqrt(second.z.variance()) << "; before, from seed "
                                 << first << " on, " << off.z.mean() << " and "
                                 << std::sqrt(off.z.variance());
  }
}

// Any value in its range; more often at the ends, where mistakes live.
std::string drawn(const lab::Parameter& parameter, Random& random) {
  if (parameter.kind == lab::Parameter::Kind::choice)
    return parameter.choices[random.below(parameter.choices.size())];
  const double place = random.chance(0.1) ? 0 : random.chance(0.1) ? 1 : random.unit();
  // Ranges over several powers of ten are drawn by their logarithms.
  const bool wide = parameter.low > 0 && parameter.high > 100 * parameter.low;
  const double value = wide ? parameter.low * portable_pow(parameter.high / parameter.low, place)
                            : parameter.low + place * (parameter.high - parameter.low);
  if (parameter.kind == lab::Parameter::Kind::whole)
    return fmt::format("{:.0f}", std::floor(value));
  if (parameter.kind == lab::Parameter::Kind::duration)
    return fmt::format("{}us", std::llround(value * 1e6));
  return fmt::format("{:.4}", std::clamp(value, parameter.low, parameter.high));
}

TEST_P(EachLab, HoldsUnderSettingsThatNoPageMentions) {
  const uint64_t first = 1985;
  int tried = 0, wrong = 0;
  std::string told;
  for (uint64_t i = 0; tried < 25 && i < 200; ++i) {
    Random random(mix_seed(first, i));
    lab::Request request;
    request.runs = lab().runs_least;
    request.seed = first + i;
    // Some of them: all at once hide what each does.
    for (const lab::Parameter& parameter : lab().parameters)
      if (random.chance(0.5))
        request.settings.push_back(parameter.name + "=" + drawn(parameter, random));
    const Result<lab::Setup> setup = make_setup(lab(), request);
    if (!setup) {
      ASSERT_EQ(setup.error().message.find(" is "), std::string::npos) << setup.error().message;
      continue;  // these make no sense together, and the lab says so
    }
    tried += 1;
    // Of thousands of claims that allow 4 standard errors chance breaks one now and then; not
    // twice.
    lab::Setup again = *setup;
    again.seed += 1'000'000;
    const lab::Outcome outcome = execute(lab(), *setup);
    if (outcome.ok() || execute(lab(), again).ok()) continue;
    wrong += 1;
    told += command_of(lab(), *setup) + "\n" + wrong_rows(outcome);
  }
  EXPECT_GE(tried, 20);
  EXPECT_EQ(wrong, 0) << told;
}

std::vector<std::string> names() {
  std::vector<std::string> names;
  for (const lab::Lab& one : all()) names.push_back(one.name);
  return names;
}

INSTANTIATE_TEST_SUITE_P(Labs, EachLab, testing::ValuesIn(names()), [](const auto& one) {
  std::string name = one.param;
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
});

}  // namespace

}  // namespace coterie::labs
