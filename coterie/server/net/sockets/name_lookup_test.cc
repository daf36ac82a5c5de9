// Names that are slow, unknown or have several addresses: for peers and for where one listens.
#include "coterie/server/net/sockets/name_lookup.h"

#include <atomic>
#include <condition_variable>
#include <cstring>
#include <map>
#include <mutex>

#include <dlfcn.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include "coterie/server/net/sockets/tcp_listener.h"
#include "coterie/server/net/testing/loop_for_test.h"
#include "coterie/server/net/testing/names_for_test.h"

namespace coterie::world {
namespace {

struct Named {
  std::vector<std::string> addresses;
  bool waits = false;
};
std::mutex names_mutex;
std::condition_variable names_changed;
std::map<std::string, Named> names;

}  // namespace

NamedForTest::NamedForTest(std::string name, std::vector<std::string> addresses)
    : name_(std::move(name)) {
  const std::lock_guard guard(names_mutex);
  names[name_] = {std::move(addresses), false};
}
NamedForTest::~NamedForTest() {
  const std::lock_guard guard(names_mutex);
  names.erase(name_);
  names_changed.notify_all();
}
void NamedForTest::keep_waiting() {
  const std::lock_guard guard(names_mutex);
  names.at(name_).waits = true;
}
void NamedForTest::answer() {
  const std::lock_guard guard(names_mutex);
  names.at(name_).waits = false;
  names_changed.notify_all();
}

}  // namespace coterie::world

// In place of the C library's, which answers for the other names. An answer is put together from
// those for the numbers.
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* wanted,
                           addrinfo** found) {
  using namespace coterie::world;
  using Function = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto real = reinterpret_cast<Function>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  std::unique_lock lock(names_mutex);
  const std::string name = host == nullptr ? "" : host;
  names_changed.wait(lock, [&] { return !names.contains(name) || !names[name].waits; });
  if (name.ends_with(".invalid")) return EAI_NONAME;  // no test asks the machine's name service
  if (!names.contains(name)) return real(host, service, wanted, found);
  *found = nullptr;
  for (const std::string& address : names[name].addresses) {
    addrinfo* one = nullptr;
    if (const int error = real(address.c_str(), service, wanted, &one); error != 0) return error;
    addrinfo** last = found;
    while (*last != nullptr) last = &(*last)->ai_next;
    *last = one;
  }
  return *found == nullptr ? EAI_AGAIN : 0;
}

namespace coterie::world {
namespace {

TEST(NameLookup, GivesEachAddressOnceWithThePort) {
  const NamedForTest name("several.test", {"127.0.0.1", "::1", "127.0.0.1"});
  const auto found = look_up_now({"several.test", 7379});
  ASSERT_TRUE(found) << found.error().message;
  ASSERT_EQ(found->size(), 2u);
  EXPECT_EQ((*found)[0].host_port().host, "127.0.0.1");
  EXPECT_EQ((*found)[1].host_port().host, "::1");
  EXPECT_EQ((*found)[1].port(), 7379);
}

TEST(NameLookup, AServiceThatIsNotUpIsATemporaryFailure) {
  const NamedForTest name("later.test", {});
  EXPECT_EQ(look_up_now({"later.test", 1}).error().fault, Fault::timed_out);
}

TEST(NameLookup, AnswersInTheLoopUnlessForgotten) {
  NamedForTest name("slow.test", {"127.0.0.1"});
  name.keep_waiting();
  Poller poller;
  int answers = 0;
  {
    NameLookup gone(poller);
    gone.start({"slow.test", 1}, [&](const auto&) { ++answers; });
  }
  NameLookup lookup(poller);
  lookup.start({"slow.test", 1}, [&](const auto&) { answers += 100; });
  lookup.start({"slow.test", 2}, [&](const auto& found) {
    EXPECT_EQ(found->front().port(), 2);
    ++answers;
  });
  lookup.start({"slow.test", 2}, [&](const auto&) { answers += 100; });
  name.answer();
  while (answers == 0) {
    poller.wait(seconds(10));
    poller.dispatch_one();
  }
  EXPECT_EQ(answers, 1);
}

class PeersByName : public testing::Test {
 protected:
  // Node 1 knows node 2 by a name of the test's.
  std::unique_ptr<NetWorld> world(uint64_t self, const std::string& peer,
                                  RecordingProcess& process) {
    NetOptions options = options_for_test(scratch_, self);
    options.nodes[NodeId(1)] = loopback(1);
    options.nodes[NodeId(2)] = peer;
    options.peers.attempt_timeout = milliseconds(50);
    options.peers.backoff_most = milliseconds(40);
    auto world = open_for_test(std::move(options));
    world->attach(process);
    return world;
  }
  ScratchDir scratch_;
  RecordingProcess processes_[2];
};

TEST_F(PeersByName, ANameServiceSlowerThanAnAttemptIsAwaited) {
  NamedForTest name("peer.test", {"127.0.0.1"});
  name.keep_waiting();
  const auto two = world(2, loopback(1), processes_[1]);
  const auto one = world(1, "peer.test:" + std::to_string(two->peer_port()), processes_[0]);
  const auto log = [&] { return text_of_file(scratch_.path("log-1")); };
  run_until({one.get()},
            [&] { return log().find("the name service is silent") != std::string::npos; });
  EXPECT_FALSE(one->network().connected(NodeId(2)));
  name.answer();
  run_until({one.get(), two.get()}, [&] { return one->network().connected(NodeId(2)); });
}

// At the first address a socket listens that nobody serves: it accepts, and never answers.
TEST_F(PeersByName, AllAddressesOfAPeerAreTried) {
  const NamedForTest name("peer.test", {"127.0.0.2", "127.0.0.1"});
  const auto two = world(2, loopback(1), processes_[1]);
  TcpListener silent(two->poller(), two->timers(), "nobody", nullptr);
  ASSERT_TRUE(silent.open({"127.0.0.2", two->peer_port()}));
  const auto one = world(1, "peer.test:" + std::to_string(two->peer_port()), processes_[0]);
  run_until({one.get(), two.get()}, [&] { return one->network().connected(NodeId(2)); });
}

}  // namespace
}  // namespace coterie::world
