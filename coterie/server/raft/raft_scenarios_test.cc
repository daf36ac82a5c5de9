// The scenarios in tests/golden/raft. COTERIE_REWRITE=1 writes what comes now into the files: read
// the difference then.
#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/base/test_paths.h"
#include "coterie/tools/raft_cluster/raft_scenario.h"

namespace coterie::raft {
namespace {

std::vector<std::string> scenario_files() {
  std::vector<std::string> files;
  for (const auto& file : std::filesystem::directory_iterator(source_path("tests/golden/raft"))) {
    if (file.path().extension() == ".txt") files.push_back(file.path().filename().string());
  }
  std::sort(files.begin(), files.end());
  return files;
}

class RaftScenarios : public testing::TestWithParam<std::string> {};

TEST_P(RaftScenarios, GoAsTheyAreTold) {
  const std::string path = "tests/golden/raft/" + GetParam();
  const std::string now = run_scenario(file_text(source_path(path)));
  EXPECT_EQ(now.find("BROKEN"), std::string::npos) << now;
  EXPECT_EQ(now.find("error:"), std::string::npos) << now;
  expect_golden(path, now);
}

std::string name_of(const testing::TestParamInfo<std::string>& info) {
  std::string name = std::filesystem::path(info.param).stem().string();
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

INSTANTIATE_TEST_SUITE_P(Golden, RaftScenarios, testing::ValuesIn(scenario_files()), name_of);

TEST(RaftScenario, TellsWhatIsWrongWithACommand) {
  EXPECT_NE(run_scenario("state\n----\n").find("error: the first command is"), std::string::npos);
  EXPECT_NE(run_scenario("cluster 3\ncrash 9\n----\n").find("error: there is no node 9"),
            std::string::npos);
  EXPECT_NE(run_scenario("cluster 3\ndance\n----\n").find("error: unknown command: dance"),
            std::string::npos);
}

}  // namespace
}  // namespace coterie::raft
