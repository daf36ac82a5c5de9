// docs/reference/configuration.md lists every setting of `coterie serve` with its default.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/serve/serve_options.h"
#include "coterie/base/test_golden.h"

namespace coterie::cli {
namespace {

TEST(ConfigurationPage, HasEverySettingWithItsDefault) {
  const std::string page = file_text(source_path("docs/reference/configuration.md"));
  const ServeSettings defaults;
  for (const ServeSetting& setting : serve_settings) {
    std::string value = defaults.*setting.member;
    if (!value.empty()) value = fmt::format("`{}`", value);
    if (value.empty())
      value = setting.name == std::string("data") ? "`./coterie-data/NODE`" : "none";
    EXPECT_THAT(page, testing::HasSubstr(fmt::format("\n| `{}` | {} | ", setting.name, value)));
  }
}

}  // namespace
}  // namespace coterie::cli
