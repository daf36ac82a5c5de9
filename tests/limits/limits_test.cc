// Writes docs/reference/limits.md from the rows of limit_table.h, and checks that each refusal has a
// test. With COTERIE_REWRITE=1 a stale page is written anew.
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "tests/limits/limit_table.h"

namespace coterie::limit_table {

std::string bytes(uint64_t value) {
  constexpr std::string_view units[] = {"bytes", "KiB", "MiB", "GiB", "TiB"};
  size_t unit = 0;
  for (; value >= 1'024 && value % 1'024 == 0 && unit < 4; value /= 1'024) ++unit;
  return fmt::format("{} {}", count(value), units[unit]);
}

std::string count(uint64_t value) {
  std::string text = std::to_string(value);
  for (size_t at = text.size(); at > 3;) text.insert(at -= 3, ",");
  return text;
}

std::string time(Duration value) { return fmt::format("{} s", value.seconds()); }

namespace {

std::vector<Section> all_sections() {
  std::vector<Section> all;
  for (const auto& part : {request_limits(), data_limits(), cluster_limits()})
    all.insert(all.end(), part.begin(), part.end());
  return all;
}

std::string page() {
  std::string text =
      "# Limits\n\nA request beyond a limit is refused with an error and changes nothing, unless "
      "the note says otherwise. This page is [generated](README.md#generated-pages),\nand a test "
      "provokes each refusal. Some commands of Redis are "
      "[missing](differences-from-redis.md#missing-commands) altogether.\n";
  for (const Section& section : all_sections()) {
    text += fmt::format("\n## {}\n\n", section.title);
    if (!section.opening.empty()) text += fmt::format("{}\n\n", section.opening);
    text += "| what | limit | note |\n|---|---|---|\n";
    for (const Limit& limit : section.limits) {
      text += fmt::format("| {} | {} |", limit.what, limit.value);
      text += limit.note.empty() ? " |\n" : fmt::format(" {} |\n", limit.note);
    }
  }
  return text;
}

// The identifier that begins at `from`, or after the spaces there.
std::string_view identifier_at(std::string_view line, size_t from) {
  line.remove_prefix(std::min(line.find_first_not_of(' ', from), line.size()));
  return line.substr(0, line.find_first_of("(),:"));
}

void add_tests_of(const std::filesystem::path& path, std::set<std::string>& tests) {
  std::ifstream file(path);
  std::string python_class;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("TEST(") || line.starts_with("TEST_F(")) {
      tests.insert(fmt::format("{}.{}", identifier_at(line, line.find('(') + 1),
                               identifier_at(line, line.find(',') + 1)));
    } else if (line.starts_with("class ")) {
      python_class = identifier_at(line, line.find(' '));
    } else if (line.starts_with("    def test_")) {
      tests.insert(fmt::format("{}.{}", python_class, identifier_at(line, line.find("test_"))));
    }
  }
}

std::set<std::string> tests_of_project() {
  std::set<std::string> tests;
  for (const char* folder : {"cli", "coterie", "tests"}) {
    for (const auto& entry : std::filesystem::recursive_directory_iterator(source_path(folder))) {
      const std::string name = entry.path().filename();
      if (name.ends_with("_test.cc") || (name.starts_with("test_") && name.ends_with(".py")))
        add_tests_of(entry.path(), tests);
    }
  }
  return tests;
}

// What is wrong with the tests of a row, or nothing.
std::string fault_of(const Limit& limit, const std::set<std::string>& existing) {
  if (limit.tests.empty()) return "it names no test";
  if (limit.tests == refuses_nothing) {
    if (limit.note.empty()) return "without a note, the page says that it is refused";
    const std::string text = limit.value + " " + limit.note;
    for (const char* word : {"refus", "error", "cannot", "not possible", "closed", "fails"}) {
      if (text.find(word) != std::string::npos) return "it describes a refusal, so it needs a test";
    }
    return {};
  }
  std::istringstream names{std::string(limit.tests)};
  for (std::string name; names >> name;) {
    if (!existing.contains(name)) return "there is no test " + name;
  }
  return {};
}

TEST(LimitsReference, IsUpToDate) { expect_golden("docs/reference/limits.md", page()); }

TEST(LimitsReference, EachRefusalHasATest) {
  const std::set<std::string> existing = tests_of_project();
  for (const Section& section : all_sections()) {
    for (const Limit& limit : section.limits)
      EXPECT_EQ(fault_of(limit, existing), "") << limit.what;
  }
}

TEST(LimitsReference, ARefusalWithoutItsTestIsFound) {
  const std::set<std::string> existing = {"Keys.AreFew"};
  EXPECT_EQ(fault_of({"keys", "1", "", "Keys.AreFew"}, existing), "");
  EXPECT_EQ(fault_of({"keys", "1", "the oldest is dropped", refuses_nothing}, existing), "");
  for (const Limit& limit : {Limit{"keys", "1", ""},
                             {"keys", "1", "", "Keys.AreFew Keys.Are"},
                             {"keys", "1", "", refuses_nothing},
                             {"keys", "1", "more are refused", refuses_nothing}})
    EXPECT_NE(fault_of(limit, existing), "") << limit.tests;
}

}  // namespace
}  // namespace coterie::limit_table
