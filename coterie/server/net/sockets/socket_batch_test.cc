// A batch gives what recv() and send() would give, with io_uring and without.
#include "coterie/server/net/sockets/socket_batch.h"

#include <array>
#include <cerrno>
#include <string>
#include <thread>

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include "coterie/server/net/sockets/socket.h"

namespace coterie::world {
namespace {

using Direction = SocketBatch::Direction;
using Results = std::array<ssize_t, 3>;

// For the calling thread only, as a container runtime would do it for the process.
void forbid(uint32_t system_call_number) {
  sock_filter rules[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
                         BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, system_call_number, 0, 1),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                         BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
  const sock_fprog program{std::size(rules), rules};
  ASSERT_EQ(::prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L), 0);
  ASSERT_EQ(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
}

class SocketBatchTest : public testing::Test {
 protected:
  using Sockets = std::array<Descriptor, 3>;

  SocketBatchTest() {
    for (size_t i = 0; i < ours_.size(); ++i) {
      int pair[2] = {-1, -1};
      ::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair);
      ours_[i] = Descriptor(pair[0]);
      theirs_[i] = Descriptor(pair[1]);
    }
  }

  Results run(Direction direction, const Sockets& sockets) {
    std::array<SocketBatch::Call, 3> calls;
    for (size_t i = 0; i < calls.size(); ++i) calls[i] = {sockets[i].fd(), bytes_[i]};
    batch_.run(direction, calls);
    return {calls[0].result, calls[1].result, calls[2].result};
  }

  void expect_results_of_ordinary_calls() {
    bytes_ = {"a", "bb", "ccc"};
    EXPECT_EQ(run(Direction::send, theirs_), (Results{1, 2, 3}));
    bytes_.fill("..");
    EXPECT_EQ(run(Direction::receive, ours_), (Results{1, 2, 2}));
    EXPECT_EQ(bytes_[0] + bytes_[1] + bytes_[2], "a.bbcc");
    theirs_[1] = {};
    EXPECT_EQ(run(Direction::receive, ours_), (Results{-EAGAIN, 0, 1}));
    bytes_[0].resize(32u << 20);
    const ssize_t part = run(Direction::send, ours_)[0];
    EXPECT_GT(part, 0);
    EXPECT_LT(part, std::ssize(bytes_[0]));
    EXPECT_EQ(run(Direction::send, ours_), (Results{-EAGAIN, -EPIPE, 2}));
  }

  SocketBatch batch_;
  Sockets ours_, theirs_;
  std::array<std::string, 3> bytes_;
};

TEST_F(SocketBatchTest, NeedsNoOrdinaryCallWithARing) {
  if (!batch_.open_ring()) GTEST_SKIP() << "io_uring is not available";
  std::thread([this] {
    forbid(SYS_sendto);
    forbid(SYS_recvfrom);
    expect_results_of_ordinary_calls();
  }).join();
}

TEST_F(SocketBatchTest, WorksWhereIoUringIsForbidden) {
  std::thread([this] {
    forbid(SYS_io_uring_setup);
    EXPECT_FALSE(batch_.open_ring());
    expect_results_of_ordinary_calls();
  }).join();
}

TEST_F(SocketBatchTest, MakesEachCallOnceWhenTheRingFails) {
  if (!batch_.open_ring()) GTEST_SKIP() << "io_uring is not available";
  std::thread([this] {
    forbid(SYS_io_uring_enter);
    expect_results_of_ordinary_calls();
  }).join();
  EXPECT_FALSE(batch_.has_ring());
}

}  // namespace
}  // namespace coterie::world
