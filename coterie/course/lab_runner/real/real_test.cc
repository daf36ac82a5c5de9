// Workers end when they should, sockets carry every byte, and errors name their cause.
#include <atomic>

#include <gmock/gmock.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coterie/course/lab_runner/real/measure.h"
#include "coterie/course/lab_runner/real/socket.h"
#include "coterie/course/lab_runner/real/worker.h"

namespace coterie::real {

namespace {

using testing::HasSubstr;

[[noreturn]] Result<void> wait_for_ever() {
  while (true) pause();
}

TEST(RealWorker, SharesOnlySharedMemory) {
  const auto shared = shared_memory<std::atomic<int>>().value();
  int own = 0;
  auto worker = Worker::start([&]() -> Result<void> {
    *shared = own = 7;
    return {};
  });
  EXPECT_TRUE(worker->wait());
  EXPECT_EQ(*shared, 7);
  EXPECT_EQ(own, 0);
}

TEST(RealWorker, ReportsThatItFailed) {
  auto worker = Worker::start([]() -> Result<void> { return fail(Fault::io, ""); });
  EXPECT_THAT(worker->wait().error().message, HasSubstr("code 1"));
}

TEST(RealWorker, EndsWithItsOwner) {
  os::ProcessId id;
  {
    const auto worker = Worker::start(wait_for_ever);
    id = os::identify(worker->pid());
    EXPECT_TRUE(os::is_alive(id));
  }
  EXPECT_FALSE(os::is_alive(id));
}

TEST(RealWorker, EndsWhenItsParentIsKilled) {
  SocketPair pair = unix_pair().value();
  auto parent = Worker::start([&]() -> Result<void> {
    const auto child = Worker::start([&]() -> Result<void> {
      COTERIE_CHECK(pair.server.send("!"));
      return wait_for_ever();
    });
    return wait_for_ever();
  });
  pair.server.close();
  ASSERT_TRUE(pair.client.receive_value<char>());
  parent->kill();
  // The stream ends when the last process that has the other socket is gone.
  EXPECT_THAT(pair.client.receive_value<char>().error().message, HasSubstr("closed"));
}

TEST(RealSocket, CarriesMoreThanItsBuffersHold) {
  std::string sent(8'000'000, 0);
  for (size_t i = 0; i < sent.size(); i += 97) sent[i] = static_cast<char>(i);
  for (const auto make : {unix_pair, tcp_pair}) {
    const SocketPair pair = make().value();
    auto worker = Worker::start([&] { return pair.server.send(sent); });
    std::string received(sent.size(), 0);
    ASSERT_TRUE(pair.client.receive(received));
    EXPECT_TRUE(received == sent);
    pair.server.finish_sending();
    EXPECT_EQ(pair.client.receive_some(received).value(), 0u);
  }
}

TEST(RealSocket, GivesUpOnASilentOrClosedPeer) {
  SocketPair pair = unix_pair().value();
  pair.client.set_patience(milliseconds(1));
  EXPECT_THAT(pair.client.receive_value<int>().error().message, HasSubstr("timed out"));
  pair.server.close();
  EXPECT_FALSE(pair.client.send_value(1));
}

TEST(RealSocket, FailsWithoutDescriptors) {
  auto worker = Worker::start([]() -> Result<void> {
    const rlimit none{0, 0};
    setrlimit(RLIMIT_NOFILE, &none);
    if (unix_pair() || tcp_pair()) return fail(Fault::invalid, "");
    return {};
  });
  EXPECT_TRUE(worker->wait());
}

TEST(RealMeasure, LeavesTheWarmUpOut) {
  const std::vector<double> values = {1000, 3, 90, 1, 2, 4};
  size_t next = 0;
  const Summary summary = repeat([&]() -> Result<double> { return values[next++]; }).value();
  EXPECT_EQ(summary.median, 3);
  EXPECT_EQ(summary.least, 1);
  EXPECT_EQ(summary.most, 90);
}

TEST(RealMeasure, AnErrorBecomesARowThatIsNotOk) {
  const auto summary = repeat([]() -> Result<double> { return fail(Fault::io, "no socket"); });
  const lab::Row failed = failure_row(summary.error());
  EXPECT_FALSE(failed.ok());
  EXPECT_EQ(failed.reference, "no socket");
}

}  // namespace

}  // namespace coterie::real
