// The rare paths of a module are marked (base/coverage_mark.h); after all of its tests each has
// been taken, or it is not known to work. Linked into the test programs of the modules that say
// RARE_PATHS, which COTERIE_MODULES lists.
//
// A run of all tests checks that at its end. ctest runs each test in a process of its own: such a
// process writes the marks that it reached into a file beside the program, and the test RarePaths,
// which ctest starts after all others, joins the files.
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/coverage_mark.h"

namespace coterie::testing {
namespace {

using ::testing::TestInfo;
using ::testing::UnitTest;
using Marks = std::set<std::string>;

struct Module {
  std::string_view program, folder;
  bool has_subfolders;

  bool has(std::string_view file) const {
    if (has_subfolders) return file.contains(fmt::format("{}/", folder));
    return file.substr(0, file.rfind('/')).ends_with(folder);
  }
};

std::filesystem::path own_program() { return std::filesystem::read_symlink("/proc/self/exe"); }

// The programs of the planted bugs have no module.
Module own_module() {
  const std::string name = own_program().filename();
  for (const Module& one : std::initializer_list<Module>{COTERIE_MODULES}) {
    if (name.starts_with(one.program)) return one;
  }
  return {{}, "an unknown module", false};
}

// The module's marks that this process has passed at least so often.
Marks marks_passed(uint64_t times) {
  const Module own = own_module();
  Marks marks;
  for (const CoverageMark& site : coverage_marks()) {
    const std::string_view file = site.file;
    if (own.has(file) && *site.count >= times)
      marks.insert(fmt::format("{} ({}:{})", site.name, file, site.line));
  }
  return marks;
}

void expect_all(const Marks& reached) {
  const Marks all = marks_passed(0);
  EXPECT_FALSE(all.empty()) << "no path of " << own_module().folder
                            << " is marked: drop RARE_PATHS";
  for (const std::string& mark : all)
    EXPECT_TRUE(reached.contains(mark)) << "no test reached: " << mark;
}

std::vector<const TestInfo*> all_tests() {
  std::vector<const TestInfo*> tests;
  const UnitTest& unit = *UnitTest::GetInstance();
  for (int s = 0; s < unit.total_test_suite_count(); ++s) {
    const auto& suite = *unit.GetTestSuite(s);
    for (int t = 0; t < suite.total_test_count(); ++t) tests.push_back(suite.GetTestInfo(t));
  }
  return tests;
}

std::filesystem::path marks_file(const TestInfo& test) {
  const auto program = own_program();
  return program.parent_path() / "marks" / program.filename() / test.test_suite_name() /
         fmt::format("{}.txt", test.name());
}

void write_marks(const TestInfo& test) {
  const auto path = marks_file(test);
  std::filesystem::create_directories(path.parent_path());
  std::ofstream file(path);
  for (const std::string& mark : marks_passed(1)) file << mark << '\n';
}

class EveryRarePath : public ::testing::Environment {
 public:
  void TearDown() override {
    const UnitTest& unit = *UnitTest::GetInstance();
    if (unit.failed_test_count() > 0) return;
    if (::testing::GTEST_FLAG(filter) == "*") return expect_all(marks_passed(1));
    if (unit.test_to_run_count() != 1) return;
    for (const TestInfo* test : all_tests()) {
      if (test->should_run()) write_marks(*test);
    }
  }
};

const auto* const environment = ::testing::AddGlobalTestEnvironment(new EveryRarePath);

TEST(RarePaths, DISABLED_WereAllReachedByTheTestsBefore) {
  Marks reached;
  for (const TestInfo* test : all_tests()) {
    std::ifstream file(marks_file(*test));
    for (std::string mark; std::getline(file, mark);) reached.insert(mark);
  }
  expect_all(reached);
}

}  // namespace
}  // namespace coterie::testing
