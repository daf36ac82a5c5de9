// File operations are durable when they say so, and failed ones leave no trace or report it.
#include "coterie/server/net/files/file_store.h"

#include <fstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>

#include "coterie/server/net/files/direct_buffer.h"
#include "coterie/server/net/files/file_system.h"
#include "coterie/server/net/sockets/socket.h"
#include "coterie/server/net/testing/faulty_calls_for_test.h"
#include "coterie/server/net/testing/loop_for_test.h"
#include "coterie/server/net/testing/no_threads_for_test.h"

namespace coterie::world {
namespace {

class FileStoreTest : public testing::Test {
 protected:
  FileStoreTest() { open(); }
  void open(bool write_and_sync_in_one = true) {
    store_.reset();
    auto opened = FileStore::open(
        {.directory = scratch_.path("data"), .write_and_sync_in_one = write_and_sync_in_one},
        calls_);
    ASSERT_TRUE(opened) << opened.error().message;
    store_ = std::move(*opened);
  }
  Result<void> carry_out(DiskTask& task) {
    store_->carry_out(task, [] { return true; });
    return task.result;
  }
  Result<void> create(const std::string& name, uint64_t size_bytes) {
    DiskTask task;
    task.kind = DiskTask::Kind::create;
    task.name = name;
    task.size_bytes = size_bytes;
    return carry_out(task);
  }
  static std::unique_ptr<DiskTask> write_task(const std::string& name, uint64_t offset,
                                              std::vector<std::string> parts, Sync sync) {
    auto task = std::make_unique<DiskTask>();
    task->kind = DiskTask::Kind::write;
    task->name = name;
    task->offset = offset;
    task->sync = sync;
    for (const std::string& part : parts) task->parts.push_back(Payload::copy_of(part));
    return task;
  }
  Result<void> write(const std::string& name, uint64_t offset, std::vector<std::string> parts,
                     Sync sync = Sync::yes) {
    return carry_out(*write_task(name, offset, std::move(parts), sync));
  }
  Result<void> simple(DiskTask::Kind kind, const std::string& name, const std::string& to = "") {
    DiskTask task;
    task.kind = kind;
    task.name = name;
    task.to = to;
    return carry_out(task);
  }
  std::string content(const std::string& name) {
    return text_of_file(scratch_.path("data/" + name));
  }
  static Fault fault(const Result<void>& result) {
    EXPECT_FALSE(result);
    return result.error().fault;
  }

  ScratchDir scratch_;
  FaultyCalls calls_;
  std::unique_ptr<FileStore> store_;
};

TEST_F(FileStoreTest, LargeFilesThatWereRemovedAreClosed) {
  const auto descriptors = [] {
    return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
  };
  const auto before = descriptors();
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(create("large", 0));
    ASSERT_TRUE(write("large", 64u << 20, {"end"}));
    ASSERT_TRUE(simple(DiskTask::Kind::remove, "large"));
    EXPECT_TRUE(store_->list()->empty());
    EXPECT_LE(descriptors(), before + 1);
  }
}

TEST_F(FileStoreTest, ALargeFileIsRemovedEvenIfNoThreadCanBeStarted) {
  ASSERT_TRUE(create("large", 0));
  ASSERT_TRUE(write("large", 64u << 20, {"end"}));
  const NoThreads no_threads;
  EXPECT_TRUE(simple(DiskTask::Kind::remove, "large"));
  EXPECT_TRUE(store_->list()->empty());
}

class RemovedFile : public FileStoreTest {
 protected:
  static constexpr uint64_t size_bytes = 7u << 20;

  void SetUp() override { ASSERT_TRUE(create("old", size_bytes)); }
  int slices_of_removal() {
    DiskTask task;
    task.kind = DiskTask::Kind::remove;
    task.name = "old";
    int slices = 0;
    store_->carry_out(task, [&] { return ++slices > 0; });
    EXPECT_TRUE(task.result);
    return slices;
  }
};

TEST_F(RemovedFile, IsFreedInSlices) {
  if (const Descriptor lease(::open(scratch_.path("any").c_str(), O_RDWR | O_CREAT, 0600));
      ::fcntl(lease.fd(), F_SETLEASE, F_WRLCK) != 0)
    GTEST_SKIP() << "this file system has no leases";
  EXPECT_EQ(slices_of_removal(), 3);
}

TEST_F(RemovedFile, StaysWholeUnderAnotherName) {
  std::filesystem::create_hard_link(scratch_.path("data/old"), scratch_.path("link"));
  EXPECT_EQ(slices_of_removal(), 0);
  EXPECT_EQ(std::filesystem::file_size(scratch_.path("link")), size_bytes);
}

TEST_F(RemovedFile, StaysWholeForWhoeverReadsIt) {
  const Descriptor reader(::open(scratch_.path("data/old").c_str(), O_RDONLY | O_CLOEXEC));
  EXPECT_EQ(slices_of_removal(), 0);
  EXPECT_EQ(calls_.size_of(reader.fd()), int64_t{size_bytes});
}

class DirectWrites : public FileStoreTest {
 protected:
  void SetUp() override {
    const Descriptor any(::open(scratch_.path("data/.lock").c_str(), O_RDONLY | O_CLOEXEC));
    if (!calls_.takes_direct_sectors(any.fd())) GTEST_SKIP() << "not on this file system";
    store_.reset();
    store_ = *FileStore::open({.directory = scratch_.path("data"), .direct_io = true}, calls_);
    ASSERT_TRUE(create("log", expected_.size()));
  }
  // Writes, compares the whole file, and says whether a direct write was tried.
  bool tries_direct(size_t offset, size_t bytes, Sync sync = Sync::yes) {
    const int before = calls_.direct_writes;
    const std::string rest(bytes - 1, ++letter_);
    EXPECT_TRUE(write("log", offset, {"<", "", rest}, sync));
    expected_.replace(offset, bytes, "<" + rest);
    EXPECT_TRUE(store_->load("log")->view() == expected_);
    return calls_.direct_writes > before;
  }

  std::string expected_ = std::string(2 * direct_buffer_bytes, '\0');
  char letter_ = 'a';
};

TEST_F(DirectWrites, AreForWholeSectorsAndMixWithOthers) {
  EXPECT_TRUE(tries_direct(512, 1024));
  EXPECT_FALSE(tries_direct(100, 512));
  EXPECT_FALSE(tries_direct(1024, 100));
  EXPECT_TRUE(tries_direct(1536, direct_buffer_bytes));
  EXPECT_FALSE(tries_direct(2048, direct_buffer_bytes + 512));
  EXPECT_FALSE(tries_direct(expected_.size(), 512));
  EXPECT_FALSE(tries_direct(0, 512, Sync::no));
  EXPECT_FALSE(tries_direct(512, 512)) << "its sync is also for the write before";
  EXPECT_TRUE(tries_direct(1024, 512));
}

TEST_F(DirectWrites, FallBackOnThePageCache) {
  calls_.direct_write_error = ENOSPC;
  EXPECT_TRUE(tries_direct(0, 512));
  calls_.direct_write_error = EINVAL;
  EXPECT_TRUE(tries_direct(512, 512));
  EXPECT_FALSE(tries_direct(1024, 512));
  EXPECT_EQ(calls_.synced_writes, 3);
}

TEST_F(DirectWrites, ThatFailOnceFailForGood) {
  calls_.direct_write_error = EIO;
  EXPECT_EQ(fault(write("log", 0, {std::string(512, 'x')})), Fault::io);
  calls_.direct_write_error = 0;
  EXPECT_EQ(fault(write("log", 0, {std::string(512, 'x')})), Fault::io);
}

TEST_F(FileStoreTest, EveryLevelOfANewDirectoryIsSynced) {
  const std::string top = std::filesystem::canonical(scratch_.path()).string();
  const auto synced_by_opening = [&](const std::string& directory) {
    FaultyCalls calls;
    EXPECT_TRUE(FileStore::open({.directory = directory}, calls));
    return calls.fully_synced();
  };
  const std::string above = std::filesystem::path(top).parent_path().string();
  EXPECT_EQ(synced_by_opening(top + "/a/b/c"),
            (std::vector<std::string>{above, top, top + "/a", top + "/a/b"}));
  // An earlier start may have ended before it synced what it had made.
  EXPECT_EQ(synced_by_opening(top + "/a/b/c"), std::vector<std::string>{top + "/a/b"});
  EXPECT_EQ(synced_by_opening(top + "/a/b/d/"),
            (std::vector<std::string>{top + "/a", top + "/a/b"}));
  FaultyCalls failing;
  failing.full_sync_error = EIO;
  EXPECT_EQ(FileStore::open({.directory = top + "/e"}, failing).error().fault, Fault::io);
}

TEST_F(FileStoreTest, AFileSystemThatCannotSyncDirectoriesWorksAndIsNamed) {
  EXPECT_EQ(store_->durability_warning(), "");
  calls_.directory_sync_error = EINVAL;
  open();
  EXPECT_TRUE(create("segment", 4096));
  EXPECT_THAT(store_->durability_warning(),
              testing::ContainsRegex("is on the .+ file system at /.*cannot sync directories"));
  calls_.full_sync_error = EINVAL;
  EXPECT_FALSE(create("other", 4096)) << "a file must be synced all the same";
}

TEST_F(FileStoreTest, AnyOtherErrorFromSyncingTheDirectoryFailsAndNamesTheFileSystem) {
  for (const int error : {EIO, EROFS}) {
    calls_.directory_sync_error = error;
    const auto created = create("segment" + std::to_string(error), 4096);
    ASSERT_FALSE(created);
    EXPECT_THAT(created.error().message, testing::ContainsRegex("on the .+ file system at /"));
  }
  EXPECT_EQ(describe_file_system("/proc/not/there"), "the proc file system at /proc");
}

TEST_F(FileStoreTest, ADirectoryThatCannotBeMadeSaysWhy) {
  std::ofstream(scratch_.path("file")) << "x";
  for (const char* path : {"file", "file/data"}) {
    const auto opened = FileStore::open({.directory = scratch_.path(path)}, calls_);
    ASSERT_FALSE(opened) << path;
    EXPECT_EQ(opened.error().fault, Fault::io) << path;
    EXPECT_THAT(opened.error().message, testing::HasSubstr("Not a directory"));
  }
  EXPECT_TRUE(FileStore::open({.directory = scratch_.path("new/and/deep")}, calls_));
}

TEST_F(FileStoreTest, ASignalDuringTheAllocationIsNotItsFailure) {
  calls_.allocate_error = EINTR;
  ASSERT_TRUE(create("segment", 2u << 20));
  EXPECT_EQ(content("segment").size(), 2u << 20);
}

TEST_F(FileStoreTest, CreatedFilesAreZerosAndSyncedWithTheirDirectory) {
  calls_.full_syncs = 0;
  ASSERT_TRUE(create("segment", (3u << 20) + 5));
  EXPECT_EQ(content("segment"), std::string((3u << 20) + 5, '\0'));
  EXPECT_EQ(calls_.full_syncs, 2) << "the file, the directory";
  EXPECT_EQ(fault(create("segment", 1)), Fault::refused);
  EXPECT_EQ(content("segment").size(), (3u << 20) + 5);
}

TEST_F(FileStoreTest, AFileThatCannotBeMadeLeavesNothing) {
  calls_.allocate_error = ENOSPC;
  EXPECT_EQ(fault(create("segment", 4096)), Fault::no_space);
  calls_.allocate_error = EOPNOTSUPP;  // such file systems there are: filling still finds out
  calls_.room_bytes = 1u << 20;
  EXPECT_EQ(fault(create("segment", 2u << 20)), Fault::no_space);
  calls_.room_bytes = INT64_MAX;
  calls_.full_sync_error = EIO;
  EXPECT_EQ(fault(create("segment", 4096)), Fault::io);
  calls_.full_sync_error = 0;
  EXPECT_TRUE(store_->list()->empty());
  EXPECT_TRUE(create("segment", 4096));
}

TEST_F(FileStoreTest, WhatACrashLeftHalfMadeIsRemoved) {
  ASSERT_TRUE(create("whole", 10));
  store_.reset();
  const std::string half = scratch_.path("data/.unfinished-half");
  ::close(::open(half.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0640));
  ASSERT_TRUE(std::filesystem::exists(half));
  open();
  EXPECT_FALSE(std::filesystem::exists(half));
  const auto files = store_->list();
  ASSERT_EQ(files->size(), 1u);
  EXPECT_EQ(files->front().name, "whole");
  EXPECT_EQ(files->front().size_bytes, 10u);
}

TEST_F(FileStoreTest, ASingleSyncedWriteIsOneCall) {
  ASSERT_TRUE(create("f", 100));
  calls_.plain_writes = 0;
  ASSERT_TRUE(write("f", 10, {"abc", "", "def"}));
  EXPECT_EQ(calls_.synced_writes, 1);
  EXPECT_EQ(calls_.plain_writes, 0);
  EXPECT_EQ(calls_.syncs, 0);
  EXPECT_EQ(content("f").substr(9, 8), std::string("\0abcdef\0", 8));
}

TEST_F(FileStoreTest, WhereThereIsNoSuchCallItIsTwo) {
  ASSERT_TRUE(create("f", 100));
  calls_.synced_write_error = EOPNOTSUPP;
  ASSERT_TRUE(write("f", 0, {"abc"}));
  EXPECT_EQ(calls_.syncs, 1);
  calls_.synced_write_error = 0;
  ASSERT_TRUE(write("f", 0, {"abc"}));
  EXPECT_EQ(calls_.synced_writes, 0) << "it is not tried again";
  EXPECT_EQ(calls_.syncs, 2);
}

TEST_F(FileStoreTest, OneSyncServesAllWritesOfAGroup) {
  ASSERT_TRUE(create("f", 100));
  const auto one = write_task("f", 0, {"a"}, Sync::yes);
  const auto two = write_task("f", 1, {"b"}, Sync::no);
  const auto three = write_task("f", 2, {"c"}, Sync::yes);
  DiskTask* group[] = {one.get(), two.get(), three.get()};
  store_->write(group);
  EXPECT_TRUE(one->result && two->result && three->result);
  EXPECT_EQ(calls_.syncs, 1);
  EXPECT_EQ(content("f").substr(0, 3), "abc");
  const auto four = write_task("f", 0, {"x"}, Sync::no);
  DiskTask* unsynced[] = {four.get()};
  store_->write(unsynced);
  EXPECT_EQ(calls_.syncs, 1);
}

TEST_F(FileStoreTest, AFullDiskLeavesTheFileAsLongAsItWas) {
  ASSERT_TRUE(create("f", 3));
  ASSERT_TRUE(write("f", 0, {"abc"}));
  for (const Sync sync : {Sync::no, Sync::yes}) {
    calls_.room_bytes = 5;
    EXPECT_EQ(fault(write("f", 3, {"0123456789"}, sync)), Fault::no_space);
    EXPECT_EQ(content("f"), "abc");
  }
  calls_.room_bytes = INT64_MAX;
  EXPECT_TRUE(write("f", 3, {"0123456789"})) << "it heals when there is room";
  EXPECT_EQ(content("f"), "abc0123456789");
}

TEST_F(FileStoreTest, AFailedSyncIsForGood) {
  ASSERT_TRUE(create("f", 3));
  open(false);
  calls_.sync_error = EIO;
  EXPECT_EQ(fault(write("f", 0, {"abc"})), Fault::io);
  calls_.sync_error = 0;
  EXPECT_EQ(fault(write("f", 0, {"abc"})), Fault::io) << "the kernel forgets; we do not";
  EXPECT_EQ(fault(simple(DiskTask::Kind::sync, "f")), Fault::io);
  ASSERT_TRUE(create("other", 3));
  EXPECT_TRUE(write("other", 0, {"abc"}));
}

TEST_F(FileStoreTest, ASyncThatFindsNoSpaceIsAFailureNotAFullDisk) {
  ASSERT_TRUE(create("f", 3));
  open(false);
  calls_.sync_error = ENOSPC;
  EXPECT_EQ(fault(write("f", 0, {"abc"})), Fault::io);
}

TEST_F(FileStoreTest, ASyncedWriteThatFailsIsAFailedSync) {
  ASSERT_TRUE(create("f", 3));
  calls_.synced_write_error = EIO;
  EXPECT_EQ(fault(write("f", 0, {"abc"})), Fault::io);
  calls_.synced_write_error = 0;
  EXPECT_EQ(fault(write("f", 0, {"abc"})), Fault::io);
}

TEST_F(FileStoreTest, ALongSyncGoesInSlicesAndAnErrorOfOneCounts) {
  ASSERT_TRUE(create("f", 0));
  calls_.write_outs = 0;
  ASSERT_TRUE(write("f", 0, {std::string(9u << 20, 'x')}, Sync::no));
  ASSERT_TRUE(simple(DiskTask::Kind::sync, "f"));
  EXPECT_EQ(calls_.write_outs, 2);
  EXPECT_EQ(calls_.syncs, 1);
  ASSERT_TRUE(write("f", 0, {std::string(9u << 20, 'x')}, Sync::no));
  calls_.write_out_error = EIO;
  EXPECT_EQ(fault(simple(DiskTask::Kind::sync, "f")), Fault::io);
  calls_.write_out_error = 0;
  EXPECT_EQ(fault(simple(DiskTask::Kind::sync, "f")), Fault::io);
}

TEST_F(FileStoreTest, ManyPartsAreAllWritten) {
  ASSERT_TRUE(create("f", 0));
  std::vector<std::string> parts;
  std::string all;
  for (int i = 0; i < 1300; ++i) parts.push_back(std::to_string(i)), all += parts.back();
  ASSERT_TRUE(write("f", 0, parts));
  EXPECT_EQ(content("f"), all);
  EXPECT_EQ(calls_.syncs, 1) << "one sync for the three calls";
}

TEST_F(FileStoreTest, RenamingReplacesAndForgetsWhatWasOpen) {
  ASSERT_TRUE(create("a", 0));
  ASSERT_TRUE(create("b", 0));
  ASSERT_TRUE(write("a", 0, {"from a"}));
  ASSERT_TRUE(write("b", 0, {"from b, longer"}));
  ASSERT_TRUE(simple(DiskTask::Kind::rename, "a", "b"));
  EXPECT_EQ(store_->load("b")->text(), "from a");
  EXPECT_EQ(store_->load("a").error().fault, Fault::not_found);
  EXPECT_EQ(store_->load_piece("b", 5, 1)->text(), "a");
  EXPECT_EQ(store_->load_piece("b", 5, 2).error().fault, Fault::invalid);
  EXPECT_EQ(store_->load_piece("b", 6, 0)->size(), 0u);
  EXPECT_EQ(store_->load_piece("a", 0, 0).error().fault, Fault::not_found);
  ASSERT_TRUE(write("b", 0, {"F"}));
  EXPECT_EQ(content("b"), "From a");
  ASSERT_TRUE(simple(DiskTask::Kind::remove, "b"));
  for (const auto& result :
       {write("b", 0, {"x"}), simple(DiskTask::Kind::remove, "b"),
        simple(DiskTask::Kind::sync, "b"), simple(DiskTask::Kind::rename, "b", "c")}) {
    EXPECT_EQ(fault(result), Fault::not_found);
  }
}

TEST_F(FileStoreTest, MoreFilesThanAreKeptOpen) {
  for (int i = 0; i < 70; ++i) {
    ASSERT_TRUE(create(std::to_string(i), 0));
    ASSERT_TRUE(write(std::to_string(i), 0, {"content of " + std::to_string(i)}));
  }
  for (int i = 0; i < 70; ++i)
    EXPECT_EQ(store_->load(std::to_string(i))->text(), "content of " + std::to_string(i));
}

TEST_F(FileStoreTest, NamesStayInsideTheDirectory) {
  for (const char* name : {"", ".", "..", ".lock", "a/b", "/etc/passwd"})
    EXPECT_FALSE(FileStore::name_allowed(name)) << name;
  EXPECT_FALSE(FileStore::name_allowed(std::string(201, 'x')));
  EXPECT_FALSE(FileStore::name_allowed(std::string_view("a\0b", 3)));
  EXPECT_TRUE(FileStore::name_allowed("0000000001.log"));
}

TEST_F(FileStoreTest, ADirectoryServesOneProcess) {
  const pid_t other = ::fork();
  ASSERT_GE(other, 0);
  if (other == 0) {
    FileCalls calls;
    const auto second = FileStore::open({.directory = scratch_.path("data")}, calls);
    const std::string expected = "data directory " + scratch_.path("data") +
                                 " is in use by process " + std::to_string(::getppid()) +
                                 ": stop it or choose another --data";
    ::_exit(!second && second.error().fault == Fault::refused && second.error().message == expected
                ? 0
                : 1);
  }
  int status = 0;
  ASSERT_EQ(::waitpid(other, &status, 0), other);
  EXPECT_EQ(WEXITSTATUS(status), 0);
  EXPECT_FALSE(FileStore::open({.directory = scratch_.path("data")}, calls_)) << "nor twice in one";
  store_.reset();
  EXPECT_TRUE(FileStore::open({.directory = scratch_.path("data")}, calls_));
}

}  // namespace
}  // namespace coterie::world
