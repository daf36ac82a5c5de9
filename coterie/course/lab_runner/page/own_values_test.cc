// The form for the reader's values, and the run that it asks for. tests/lab_page/test_own_values.py
// has them in a browser.
#include "coterie/course/lab_runner/page/own_values.h"

#include <gmock/gmock.h>

#include "coterie/course/lab_runner/test_lab.h"

namespace coterie::lab {

namespace {

using testing::HasSubstr;
using testing::Not;

TEST(OwnValues, TheFormHasTheSetupAndKeepsTextAsText) {
  Lab lab = test_lab();
  lab.parameters.push_back(choice("way", "<i>which</i>", {"left", "right"}));
  lab::Setup setup = standard_setup(lab);
  ASSERT_TRUE(setup.settings.set("way=right"));
  setup.seed = 7;
  const std::string form = own_values_form(lab, setup);
  EXPECT_THAT(form, HasSubstr("name=\"loss\" value=\"0.2\""));
  EXPECT_THAT(form, HasSubstr("name=\"--seed\" value=\"7\""));
  EXPECT_THAT(form, HasSubstr("<option selected>right<"));
  EXPECT_THAT(form, Not(HasSubstr("<i>")));
}

TEST(OwnValues, TheRunHasThemAndNamesItsCommand) {
  const auto parts = own_run_html(test_lab(), {"4 711", "200", "haste", {"loss=0.37"}});
  ASSERT_TRUE(parts);
  EXPECT_THAT(*parts, HasSubstr("At 0.37 it is so."));
  EXPECT_THAT(*parts, HasSubstr("--set loss=0.37 --seed 4711 --runs 200 --break haste"));
}

TEST(OwnValues, AWrongOneIsRefusedByItsName) {
  const auto refusal = [](const OwnValues& values) {
    const auto parts = own_run_html(test_lab(), values);
    return parts ? std::string() : parts.error().message;
  };
  EXPECT_THAT(refusal({"-1", "200", "", {}}), HasSubstr("seed: "));
  EXPECT_THAT(refusal({"1", "many", "", {}}), HasSubstr("runs: "));
  EXPECT_THAT(refusal({"1", "200", "", {"loss=2"}}), HasSubstr("0 to 0.9"));
}

}  // namespace

}  // namespace coterie::lab
