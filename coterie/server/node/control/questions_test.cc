#include "coterie/server/node/control/questions.h"

#include <cstdlib>
#include <ranges>

#include <gmock/gmock.h>

#include "coterie/server/host/testing/still_world.h"

namespace coterie::node {
namespace {

using ::testing::ElementsAre;

// A node that is asked. It notes the answers that it sends.
class AskedNode final : public ClientSink {
 public:
  AskedNode() { world_.is_connected = true; }

  void ask(uint64_t number, int64_t asked_ns = 1) {
    questions_.on_question(NodeId(2), {number, asked_ns, {"client", "unblock", "7"}});
  }

  Payload reply = reply_integer(1);
  bool defers = false;
  std::function<void(Payload)> deferred;
  int executions = 0;

  Payload on_question(const std::vector<std::string>& /*words*/) override {
    ++executions;
    if (std::exchange(defers, false)) deferred = questions_.defer_answer();
    return std::exchange(reply, reply_integer(0));
  }
  std::vector<std::string> frames() const {
    return world_.sent | std::views::transform(&Payload::text) | std::ranges::to<std::vector>();
  }

  void on_reply(Ticket /*ticket*/, Reply /*reply*/) override {}
  void on_published(const Payload& /*channel*/, const Payload& /*message*/) override {}

 private:
  sim::SimDisk disk_{1};
  testing::StillWorld world_{disk_};
  Questions questions_{world_, *this};
};

auto says(const char* reply) { return ::testing::HasSubstr(reply); }

TEST(Questions, OneThatArrivesTwiceGetsItsFirstAnswerAgain) {
  AskedNode node;
  node.ask(5);
  node.ask(5);
  node.ask(5, 2);  // from a later process of the peer
  EXPECT_EQ(node.executions, 2);
  EXPECT_THAT(node.frames(), ElementsAre(says(":1\r\n"), says(":1\r\n"), says(":0\r\n")));
}

TEST(Questions, ARepetitionDoesNotOvertakeADeferredAnswer) {
  AskedNode node;
  node.defers = true;
  node.ask(5);
  node.ask(5);
  node.deferred(reply_integer(1));
  EXPECT_EQ(node.executions, 1);
  EXPECT_THAT(node.frames(), ElementsAre(says(":1\r\n")));
}

TEST(Questions, NeitherLongNorOldAnswersAreKept) {
  AskedNode node;
  node.reply = reply_error(std::string(1'000, 'x'));
  node.ask(1);
  node.ask(1);
  EXPECT_EQ(node.executions, 2);
  for (uint64_t number = 2; number < 2 + Questions::remembered_max; ++number) node.ask(number);
  node.executions = 0;
  node.ask(1);
  EXPECT_EQ(node.executions, 1);
}

}  // namespace
}  // namespace coterie::node
