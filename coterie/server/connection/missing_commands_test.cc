// The table of missing commands on the page of differences names exactly those of Redis that
// Coterie does not know, or knows only to refuse them.
#include <fstream>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "coterie/base/test_paths.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::server {
namespace {

// What stands in backticks in the first column, as "ACL|SETUSER".
std::set<std::string> documented() {
  std::ifstream page(source_path("docs/reference/differences-from-redis.md"));
  std::set<std::string> names;
  bool within = false;
  for (std::string line; std::getline(page, line);) {
    if (line.starts_with('#')) within = line == "## Missing commands";
    if (!within || !line.starts_with("| `")) continue;
    const size_t column_end = line.find('|', 1);
    EXPECT_GT(line.size(), column_end + 10) << "no reason: " << line;
    for (size_t open = line.find('`'); open < column_end;) {
      const size_t close = line.find('`', open + 1);
      std::string name = line.substr(open + 1, close - open - 1);
      std::replace(name.begin(), name.end(), ' ', '|');
      names.insert(name);
      open = line.find('`', std::min(close, column_end) + 1);
    }
  }
  return names;
}

TEST(MissingCommands, AreThoseOnThePageOfDifferences) {
  if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
  const auto server = state::RedisServer::start();
  ASSERT_NE(server, nullptr);
  const auto redis = server->connect();
  ASSERT_NE(redis, nullptr);
  // What 7.2 has more than the 7.0 that is asked.
  std::set<std::string> of_redis = {"client|no-touch", "client|setinfo", "cluster|myshardid",
                                    "waitaof"};
  const auto listed = state::ReplyValue::parse(redis->ask({"COMMAND", "LIST"}));
  for (const state::ReplyValue& name : listed.elements) of_redis.insert(name.text);
  ASSERT_GT(of_redis.size(), 350u);
  std::set<std::string> on_page = documented();
  for (const std::string& name : of_redis) {
    const state::CommandDefinition* command = find_by_whole_name(name);
    const bool missing = command == nullptr || command->summary.starts_with("Refused");
    EXPECT_EQ(on_page.erase(upper_case(name)) == 1, missing) << name;
  }
  EXPECT_EQ(on_page, std::set<std::string>{}) << "Redis has no such commands";
}

}  // namespace
}  // namespace coterie::server
