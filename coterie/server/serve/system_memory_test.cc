// The limits of cgroups, read from a folder that looks like /proc and /sys.
#include "coterie/server/serve/system_memory.h"

#include <filesystem>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

namespace coterie::server {
namespace {

class CgroupLimit : public ::testing::Test {
 protected:
  ~CgroupLimit() override { std::filesystem::remove_all(root); }

  void write(const std::string& path, const std::string& text) {
    std::filesystem::create_directories(std::filesystem::path(root + path).parent_path());
    std::ofstream(root + path) << text;
  }

  const std::string root = ::testing::TempDir() + "coterie-cgroup-" + std::to_string(::getpid());
};

TEST_F(CgroupLimit, IsTheLeastOfTheGroupAndThoseAboveIt) {
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  write("/proc/self/cgroup", "0::/system.slice/coterie.service\n");
  write("/sys/fs/cgroup/system.slice/coterie.service/memory.max", "max\n");
  EXPECT_EQ(cgroup_memory_limit(root), std::nullopt);
  write("/sys/fs/cgroup/system.slice/memory.max", "3000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 3'000u);
  write("/sys/fs/cgroup/system.slice/coterie.service/memory.high", "2000\n");
  EXPECT_EQ(cgroup_memory_limit(root), 2'000u);
}

TEST_F(CgroupLimit, OfVersion1IsFoundInAContainerThatDoesNotSeeItsPath) {
  write("/proc/self/cgroup", "garbage\n5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
  EXPECT_EQ(cgroup_memory_limit(root), 536'870'912u);
}

}  // namespace
}  // namespace coterie::server
