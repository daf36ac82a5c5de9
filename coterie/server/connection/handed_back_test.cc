// Cursors, fencing tokens and ids, which clients send back as they got them, pass through a double
// unchanged: JavaScript knows no other numbers, nor do many readers of JSON.
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/connection/testing/test_client.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::server {
namespace {

using state::ReplyValue;

// A client that turns every number into a double.
class DoublesClient {
 public:
  explicit DoublesClient(StateNode& node) : node_(node), client_(node.hub) {}

  ReplyValue ask(const std::vector<std::string>& words) {
    return ReplyValue::parse(node_.call(client_, words));
  }
  // As it comes back from the client. It must be what it was.
  static std::string handed_back(const std::string& number) {
    const auto rounded = static_cast<uint64_t>(std::stod(number));
    EXPECT_EQ(std::to_string(rounded), number);
    EXPECT_LT(rounded, uint64_t{1} << 53);
    return std::to_string(rounded);
  }

 private:
  StateNode& node_;
  TestClient client_;
};

TEST(HandedBack, CursorsOfScanFindEachKeyOnceAlsoOnAnotherNode) {
  StateNode one, other;
  DoublesClient client(one), elsewhere(other);
  constexpr int keys = 2'000;
  for (int i = 0; i < keys; ++i) {
    const std::vector<std::string> set{"SET", (i % 2 == 0 ? "{t}" : "") + std::to_string(i), "v"};
    client.ask(set);
    elsewhere.ask(set);
  }
  std::map<std::string, int> seen;
  std::string cursor = "0";
  int calls = 0;
  do {
    DoublesClient& now = ++calls % 2 == 0 ? client : elsewhere;
    const ReplyValue reply = now.ask({"SCAN", cursor});
    ASSERT_EQ(reply.elements.size(), 2u);
    cursor = DoublesClient::handed_back(reply.elements[0].text);
    for (const ReplyValue& key : reply.elements[1].elements) ++seen[key.text];
  } while (cursor != "0");
  EXPECT_EQ(seen.size(), size_t{keys});
  for (const auto& [key, times] : seen) EXPECT_EQ(times, 1) << key;
}

TEST(HandedBack, TokensIdsAndNumbersOfOnce) {
  StateNode node;
  DoublesClient client(node), other(node);
  const auto number = [](const ReplyValue& reply) {
    return DoublesClient::handed_back(reply.text);
  };
  const std::string token = number(client.ask({"SET", "lock", "me", "NX", "TOKEN"}));
  EXPECT_EQ(client.ask({"FENCE", "resource", token, "INCR", "n"}).text, "1");
  client.ask({"DEL", "lock"});
  const std::string next = number(client.ask({"SET", "lock", "me", "NX", "TOKEN"}));
  EXPECT_EQ(client.ask({"FENCE", "resource", next, "INCR", "n"}).text, "2");
  EXPECT_EQ(client.ask({"FENCE", "resource", token, "INCR", "n"}).type, '-');
  const std::string id = number(other.ask({"CLIENT", "ID"}));
  EXPECT_EQ(client.ask({"CLIENT", "KILL", "ID", id}).text, "1");
  const std::string last = std::to_string((uint64_t{1} << 53) - 1);
  EXPECT_EQ(client.ask({"ONCE", "c", last, "INCR", "m"}).text, "1");
  EXPECT_EQ(client.ask({"ONCE", "c", DoublesClient::handed_back(last), "INCR", "m"}).text, "1");
}

}  // namespace
}  // namespace coterie::server
