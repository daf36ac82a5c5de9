// The limits of cgroups, read from a folder that looks like /proc and /sys.
#include "coterie/server/serve/memory/system_memory.h"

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
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, std::nullopt);
  write("/proc/self/cgroup", "0::/system.slice/coterie.service\n");
  write("/sys/fs/cgroup/system.slice/coterie.service/memory.max", "max\n");
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, std::nullopt);
  write("/sys/fs/cgroup/system.slice/memory.max", "3000\n");
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, 3'000u);
  write("/sys/fs/cgroup/system.slice/coterie.service/memory.high", "2000\n");
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, 2'000u);
}

TEST_F(CgroupLimit, OfVersion1IsFoundInAContainerThatDoesNotSeeItsPath) {
  write("/proc/self/cgroup", "garbage\n5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n");
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, 536'870'912u);
}

TEST_F(CgroupLimit, OfAHiddenParentIsFoundInVersion1) {
  write("/proc/self/cgroup", "4:memory:/task/container\n");
  write("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  write("/sys/fs/cgroup/memory/memory.stat",
        "cache 7\nhierarchical_memory_limit 5000\ntotal_rss 30\n");
  EXPECT_EQ(limiting_cgroup(root).limit_bytes, 5'000u);
  EXPECT_EQ(use_of(limiting_cgroup(root)).bytes, 30u);
  EXPECT_EQ(use_of(limiting_cgroup(root)).socket_bytes, std::nullopt);
}

TEST_F(CgroupLimit, ItsUseLeavesOutWhatTheKernelCanTakeBack) {
  write("/proc/self/cgroup", "0::/pod/node\n");
  write("/sys/fs/cgroup/pod/node/memory.max", "max\n");
  write("/sys/fs/cgroup/pod/memory.max", "9000\n");
  write("/sys/fs/cgroup/pod/memory.stat",
        "anon 100\nfile 5000\nsock 20\nslab_reclaimable 700\nslab_unreclaimable 3\n");
  EXPECT_EQ(use_of(limiting_cgroup(root)).bytes, 123u);
  EXPECT_EQ(use_of(limiting_cgroup(root)).socket_bytes, 20u);
}

}  // namespace
}  // namespace coterie::server
