// What the typed rules do to the links of five nodes.
#include "coterie/tools/relay/link_rules.h"

#include <initializer_list>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace coterie::relay {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;

std::vector<std::string> links_after(std::initializer_list<std::string_view> lines) {
  LinkTable table;
  for (const std::string_view line : lines) table.apply(parse_link_rule(line, 5).value());
  return table.describe();
}

TEST(LinkRules, OneSideMeansTheLinksToAllOtherNodes) {
  EXPECT_THAT(links_after({"cut 1,2,3,4"}),
              ElementsAre("between 1 and 5: cut", "between 2 and 5: cut", "between 3 and 5: cut",
                          "between 4 and 5: cut"));
  EXPECT_THAT(links_after({"delay 1ms"}), SizeIs(10));
  EXPECT_THAT(links_after({"delay 1ms 1,2,3 1,2,3"}), SizeIs(3));
}

TEST(LinkRules, FaultsOfDifferentKindsAddUpUntilTheyAreHealed) {
  EXPECT_THAT(links_after({"delay 1s 1 2", "narrow 10mbit 2 1", " delay  80ms 1 2", "cut 1 2"}),
              ElementsAre("between 1 and 2: cut, 80 ms for a round trip, 10 Mbit/s"));
  EXPECT_THAT(links_after({"cut 1 2,3", "heal 3"}), ElementsAre("between 1 and 2: cut"));
  EXPECT_THAT(links_after({"cut 1", "heal"}), ElementsAre("no link has a fault"));
  EXPECT_THAT(links_after({"delay 5ms", "delay 0ms"}), ElementsAre("no link has a fault"));
}

TEST(LinkRules, ADelayIsThatOfARoundTrip) {
  LinkTable table;
  table.apply(parse_link_rule("delay 80ms 1 2", 3).value());
  table.apply(parse_link_rule("delay 80ms 3 1 one-way", 3).value());
  EXPECT_EQ(table.faults(1, 2).delay, milliseconds(40));
  EXPECT_EQ(table.faults(2, 1).delay, milliseconds(40));
  EXPECT_THAT(table.describe(), ElementsAre(HasSubstr("1 and 2"), "from 3 to 1: 80 ms"));
}

TEST(LinkRules, RatesAreBitsOrBytes) {
  for (const char* rate : {"8mbit", "8Mbit/s", "8000kbit", "0.008gbit", "1MB", "1000kB/s"})
    EXPECT_EQ(parse_link_rule(std::string("narrow ") + rate, 2).value().bytes_per_second,
              1'000'000u)
        << rate;
}

TEST(LinkRules, MistakesAreExplained) {
  const std::pair<const char*, const char*> mistakes[] = {
      {"", "expected cut"},          {"cut", "name the nodes"},          {"cut 4", "from 1 to 3"},
      {"cut ,", "from 1 to 3"},      {"cut 1 2 3", "two sides"},         {"cut 1 1", "no link"},
      {"cut 1,2,3", "no link"},      {"heal one-way", "name the nodes"}, {"delay", "needs a time"},
      {"delay 80", "'80'"},          {"delay 2m", "at most 60s"},        {"narrow", "needs a rate"},
      {"narrow 10mb", "is no rate"}, {"narrow 0kbit", "from 1kbit"}};
  for (const auto& [line, advice] : mistakes) {
    const Result<LinkRule> rule = parse_link_rule(line, 3);
    EXPECT_THAT(rule ? "" : rule.error().message, HasSubstr(advice)) << line;
  }
}

}  // namespace
}  // namespace coterie::relay
