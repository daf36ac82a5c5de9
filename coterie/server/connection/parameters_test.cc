// CONFIG SET and the table of parameters. Their errors are compared in redis_comparison_test.cc.
#include "coterie/server/connection/commands/parameters.h"

#include <gmock/gmock.h>

#include "coterie/base/test_golden.h"
#include "coterie/server/connection/testing/test_answers.h"

namespace coterie::server {
namespace {

using testing::HasSubstr;

TEST(Parameters, EachTakesItsOwnValueAndIsDocumented) {
  const std::string page = file_text(source_path("docs/reference/parameters.md"));
  for (const Parameter& parameter : parameters()) {
    Settings node;
    state::SettingValues cluster;
    EXPECT_EQ(find_parameter(parameter.name), &parameter) << parameter.name;
    EXPECT_TRUE(parameter.assign(parameter.value({}, {}), node, cluster)) << parameter.name;
    EXPECT_NE(page.find("`" + std::string(parameter.name) + "`"), page.npos) << parameter.name;
  }
}

TEST(Parameters, ThoseOfTheNodeChangeOnlyWithThoseOfTheCluster) {
  FakeNode node;
  TestClient client(node.hub);
  for (const std::string answer : {"-CLUSTERDOWN no\r\n", "+OK\r\n"}) {
    EXPECT_EQ(client.call({"CONFIG", "SET", "tracking-table-max-keys", "7", "maxmemory", "1k"}),
              "");
    EXPECT_EQ(node.gateway.lines().back(), "log: configure maxmemory 1000");
    node.gateway.answer(node.gateway.asked.size() - 1, answer);
    EXPECT_EQ(client.take(), answer);
    EXPECT_EQ(node.hub.settings().tracking_table_max_keys == 7, answer[0] == '+');
  }
  EXPECT_THAT(client.call({"CONFIG", "SET", "save", std::string(parameter_bytes_max + 1, '1')}),
              HasSubstr("at most"));
}

TEST(Parameters, LimitsOfClientsHoldAtOnce) {
  using Command = std::vector<std::string>;
  for (const Command& command :
       {Command{"CONFIG", "SET", "client-output-buffer-limit", "normal 1k 0 0"},
        Command{"CONFIG", "SET", "maxmemory", "10k", "maxmemory-clients", "10%"}}) {
    StateNode node;
    TestClient client(node.hub);
    client.ask(command);
    node.gateway.run_until_idle(node.hub);
    for (const bool beyond : {false, true}) {
      client.ask({"ECHO", std::string(600, 'x')});
      node.turn();
      EXPECT_EQ(client.closed(), beyond);
    }
  }
}

}  // namespace
}  // namespace coterie::server
