#include "coterie/os/files.h"

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iterator>

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coterie/base/test_golden.h"

namespace coterie::os {
namespace {

namespace fs = std::filesystem;

class Files : public testing::Test {
 protected:
  Files() {
    fs::create_directory(folder_);
    std::ofstream(path_) << "old";
  }
  ~Files() override { fs::remove_all(folder_); }

  std::string content() const { return file_text(path_); }
  ptrdiff_t count() const { return std::distance(fs::directory_iterator(folder_), {}); }

  const std::string folder_ = testing::TempDir() + "/files", path_ = folder_ + "/file";
  const FileAccess access_{::geteuid(), ::getegid(), 0640};
};

TEST_F(Files, ADraftAppearsOnlyWhenItIsCommitted) {
  DraftFile draft(path_);
  EXPECT_EQ(draft.append("n"), 0);
  EXPECT_EQ(draft.append("ew"), 0);
  EXPECT_EQ(content(), "old");
  EXPECT_EQ(DraftFile(std::move(draft)).commit(path_), 0);
  EXPECT_EQ(content(), "new");
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms(0600));
  EXPECT_EQ(count(), 1);
}

TEST_F(Files, ADraftThatLacksBytesIsRefusedAndRemoved) {
  {
    DraftFile draft(path_);
    rlimit usual{};
    ::getrlimit(RLIMIT_FSIZE, &usual);
    const rlimit small{2, usual.rlim_max};
    const auto handler = std::signal(SIGXFSZ, SIG_IGN);
    ::setrlimit(RLIMIT_FSIZE, &small);
    const int error = draft.append("new");
    ::setrlimit(RLIMIT_FSIZE, &usual);
    std::signal(SIGXFSZ, handler);
    EXPECT_EQ(error, EFBIG);
    EXPECT_EQ(draft.append("more"), EFBIG);
    EXPECT_EQ(draft.commit(path_), EFBIG);
  }
  EXPECT_EQ(content(), "old");
  EXPECT_EQ(count(), 1);
}

TEST_F(Files, AReplacementHasTheGivenModeAndLeavesReadersTheOldFile) {
  std::ifstream reader(path_);
  EXPECT_EQ(replace_durably(path_, "new", access_).error, 0);
  EXPECT_EQ(content(), "new");
  EXPECT_EQ(fs::status(path_).permissions(), fs::perms(0640));
  EXPECT_EQ(reader.get(), 'o');
}

TEST_F(Files, AFailedReplacementLeavesNothingBehind) {
  fs::create_directory(folder_ + "/taken");
  const Replacement result = replace_durably(folder_ + "/taken", "new", access_);
  EXPECT_EQ(result.error, EISDIR);
  EXPECT_FALSE(result.is_visible);
  EXPECT_EQ(replace_durably(folder_ + "/missing/file", "new", access_).error, ENOENT);
  EXPECT_EQ(count(), 2);
}

TEST_F(Files, AReplacementWithoutSyncOverwritesAnAbandonedDraft) {
  std::ofstream(path_ + ".next") << "abandoned";
  EXPECT_EQ(replace_without_sync(path_, path_ + ".next", "new"), 0);
  EXPECT_EQ(content(), "new");
  EXPECT_EQ(count(), 1);
  EXPECT_EQ(replace_without_sync(path_, folder_ + "/missing/next", "newer"), ENOENT);
}

TEST_F(Files, OnlyAFolderIsSyncedAsOne) {
  EXPECT_EQ(sync_folder(folder_), 0);
  EXPECT_EQ(sync_folder(""), 0);
  EXPECT_EQ(sync_folder(path_), ENOTDIR);
}

}  // namespace
}  // namespace coterie::os
