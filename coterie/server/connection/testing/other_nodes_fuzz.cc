// The input as the answer of other nodes, and as their question: the reply is one whole RESP value.
#include <sstream>

#include "coterie/base/assert.h"
#include "coterie/server/connection/testing/test_client.h"

namespace coterie::server {
namespace {

struct GatewayOfTwo : FakeGateway {
  GatewayOfTwo() { current.members.resize(2); }
  node::Ticket ask_others(const std::vector<std::string>&, Duration) override { return 1; }
};

void check_is_one_value(std::string_view bytes) {
  resp::ReplyParser parser;
  parser.feed(bytes);
  const auto value = parser.next();
  COTERIE_ASSERT(value && *value && parser.waiting_bytes() == 0);
}

void run(std::string_view input) {
  TestNode<GatewayOfTwo> node;
  TestClient client(node.hub);
  for (const char* command : {"PUBSUB NUMSUB a b\n", "PUBSUB CHANNELS\n", "PUBSUB NUMPAT\n",
                              "CLIENT LIST\n", "CLIENT KILL ID 9\n", "FAILOVER\n"}) {
    client.send(command);
    node.hub.on_answers(1, {Payload::copy_of(input), Payload::copy_of(input)});
    check_is_one_value(client.take());
  }
  std::istringstream text{std::string(input)};
  std::vector<std::string> words;
  for (std::string word; text >> word;) words.push_back(word);
  check_is_one_value(node.hub.on_question(words).view());
}

}  // namespace
}  // namespace coterie::server

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  coterie::server::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
