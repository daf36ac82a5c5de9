// What a group publishes and answers.
#include "coterie/server/node/messages/catalog.h"

#include <gtest/gtest.h>

#include "coterie/server/node/messages/response.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::node {
namespace {

TEST(Catalogs, AreRenewedForRulesAndNotForKeys) {
  state::LogDriver log;
  const SessionId session = log.open(1);
  CatalogPublisher publisher;
  const auto renews = [&](const state::LogDriver::Words& words) {
    const Catalog* before = &publisher.newest(log.state.data());
    EXPECT_FALSE(log.run(session, words).starts_with('-')) << words[0];
    publisher.state_changed();
    return &publisher.newest(log.state.data()) != before;
  };
  EXPECT_TRUE(renews({"ft.create", "index", "schema", "title", "text"}));
  EXPECT_TRUE(renews({"ft.aliasadd", "alias", "index"}));
  EXPECT_FALSE(renews({"hset", "key", "title", "words"}));
  EXPECT_TRUE(renews({"eval", "return 1", "0"}));
  EXPECT_FALSE(renews({"eval", "return 1", "0"}));
  const Catalog old = publisher.newest(log.state.data());
  EXPECT_TRUE(renews({"#8", "maxmemory", "123456789"}));
  EXPECT_EQ(publisher.newest(log.state.data()).settings().maxmemory, 123'456'789);
  EXPECT_EQ(old.settings().maxmemory, 0);
  EXPECT_EQ(old.data().keyspace.records(), 0u);
}

TEST(Responses, NoScriptCanPassForAnUnknownOutcome) {
  const Response unknown = Response::unknown();
  EXPECT_EQ(unknown.failure(), Failure::unknown);
  EXPECT_EQ(Response(Payload::copy_of(unknown.view())).failure(), Failure::other);
  EXPECT_EQ(Response(reply_error("UNBLOCKED")).failure(), Failure::withdrawn);
  EXPECT_EQ(Response(reply_error("ERRATIC job")).failure(), Failure::other);
  EXPECT_EQ(Response(reply_ok()).failure(), Failure::none);
}

}  // namespace
}  // namespace coterie::node
