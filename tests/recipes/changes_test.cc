// The C++ readers of feeds and views against real nodes.
#include <map>

#include <gmock/gmock.h>

#include "coterie/client/changes/feed_reader.h"
#include "coterie/client/changes/view.h"
#include "tests/recipes/cluster_for_test.h"

namespace coterie::changes {
namespace {

using ::testing::HasSubstr;

void write_to(const client::Client& client, const client::Command& command) {
  const Result<resp::Value> reply = answer_of(client.write(command));
  ASSERT_TRUE(reply) << reply.error().message;
}

// The example of docs/data/views.md.
Result<void> mirror_users(const client::Client& client, std::map<std::string, Record>& users) {
  COTERIE_CHECK(create_feed(client, "users-feed", {.prefixes = {"user:"}}));
  COTERIE_TRY(view, View::open(client, {.feed = "users-feed"}));
  for (Scanner scanner = view.scan(); !scanner.is_done();) {
    COTERIE_TRY(records, scanner.next());
    for (Record& record : records) users[record.key] = record;
  }
  FeedReader reader(client, "users-feed", view.info().position);
  write_to(client, {"DEL", "user:1"});
  COTERIE_TRY(batch, reader.read({.block = seconds(1)}));
  for (Change& change : batch.changes) {
    if (change.op == Op::put) users[change.key] = change;
    if (change.op == Op::remove) users.erase(change.key);
  }
  return {};
}

TEST(Changes, ABackfillContinuesInTheFeed) {
  const ClusterForTest cluster;
  const client::Client client = cluster.client();
  write_to(client, {"MSET", "user:1", "a", "user:2", "b", "other", "c"});
  std::map<std::string, Record> users;
  ASSERT_TRUE(mirror_users(client, users));
  ASSERT_EQ(users.size(), 1u);
  EXPECT_EQ(users["user:2"].value, "b");
  EXPECT_EQ(client.read({"VIEW", "LIST"})->elements.size(), 0u);
}

TEST(Changes, AReaderWaitsAndIsToldWhenItIsOvertaken) {
  const ClusterForTest cluster;
  const client::Client client = cluster.client();
  FeedReader reader(client, "f", create_feed(client, "f", {{""}, 4'096}).value());
  EXPECT_TRUE(reader.read({.block = milliseconds(20)}).value().changes.empty());
  write_to(client, {"SET", "k", "v", "PX", "300"});
  EXPECT_EQ(reader.read({.count = 1}).value().changes.at(0).event, "set");
  std::vector<Change> next;
  while (next.empty()) next = reader.read({.block = seconds(60)}).value().changes;
  EXPECT_EQ(next[0].event, "expired");
  for (int i = 0; i < 30; ++i) write_to(client, {"SET", "k", std::string(500, 'v')});
  EXPECT_TRUE(is_overtaken(reader.read().error()));
  EXPECT_EQ(feed_info(client, "f").value().max_bytes, 4'096u);
  EXPECT_TRUE(drop_feed(client, "f").value());
  EXPECT_TRUE(is_no_feed(reader.read().error()));
}

TEST(Changes, AViewRenewsItselfAndJoinsLargeValues) {
  const ClusterForTest cluster;
  const client::Client client = cluster.client();
  const std::string large(3'000'000, 'v');
  write_to(client, {"SET", "large", large});
  View view = View::open(client, {.ttl = seconds(9)}).value();
  const auto deadline = [&] {
    return client.read({"VIEW", "INFO", view.info().id}).value().elements.at(11).integer;
  };
  const int64_t first = deadline();
  EXPECT_TRUE(eventually([&] { return deadline() > first; }));
  EXPECT_TRUE(view.get("large").value().value().value == large);
  EXPECT_EQ(view.get("absent").value(), std::nullopt);
  const Result<View> attached = View::attach(client, view.info().id, {}, 1'000'000);
  EXPECT_EQ(attached.value().get("large").value().value().op, Op::too_large);
  ASSERT_TRUE(view.close());
  EXPECT_TRUE(is_view_gone(attached->get("large").error()));
}

TEST(Changes, AUserWhoMayOnlyReadHasViews) {
  const ClusterForTest cluster;
  write_to(cluster.client(), {"MSET", "user:1", "a", "other", "b"});
  ASSERT_EQ(cluster.command(1, {"ACL", "SETUSER", "ann", "on", ">pw", "+@read", "~user:*"}).text,
            "OK");
  client::RedisUrl url = cluster.url(1);
  url.user = "ann";
  url.password = "pw";
  const client::Client client =
      client::Client::create({.urls = {url}, .timeout = test_patience}).value();
  Result<View> view = View::open(client);
  ASSERT_TRUE(view) << view.error().message;
  EXPECT_EQ(view->scan().next().value().size(), 1u);
  EXPECT_TRUE(view->close());
}

TEST(Changes, AScanMovesOnUntilNoNodeHasACopy) {
  ClusterForTest cluster(3);
  const client::Client client = cluster.client();
  for (int i = 0; i < 40; ++i) write_to(client, {"SET", std::to_string(i), "v"});
  const View view = View::open(client, {.ttl = seconds(600)}).value();
  const auto lose_copy = [&](int node) {
    ASSERT_FALSE(cluster.command(node, {"GET", "0"}).is_error());  // it has applied the opening
    ASSERT_EQ(cluster.command(node, {"SAVE"}).text, "OK");
    cluster.kill(node);
    cluster.start(node);
  };
  Scanner scanner = view.scan({}, 2);
  std::map<std::string, int> seen;
  for (int call = 0; call < 19; ++call) {
    if (call == 3 || call == 9) lose_copy(call == 3 ? 1 : 2);
    const Result<std::vector<Record>> records = scanner.next();
    ASSERT_TRUE(records) << records.error().message;
    for (const Record& record : *records) EXPECT_EQ(++seen[record.key], 1);
  }
  EXPECT_EQ(seen.size(), 38u);
  lose_copy(3);
  const Error error = scanner.next().error();
  EXPECT_TRUE(is_view_gone(error));
  EXPECT_THAT(error.message, HasSubstr("open a new one"));
}

}  // namespace
}  // namespace coterie::changes
