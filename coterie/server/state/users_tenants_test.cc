// What keeps one user from reading or using up the feeds and the ONCE records of another.
#include <gmock/gmock.h>

#include "coterie/server/state/access.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/tenant_driver.h"

namespace coterie::state {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Tenants : public ::testing::Test, public TenantDriver {
 protected:
  std::string create_feed(Caller caller, const std::string& name, const std::string& prefix) {
    return ask(caller, {"feed", "create", "feeds:" + name, "prefix", prefix});
  }
  uint64_t limit_of(const std::string& name) const {
    return feed_limit_bytes(state.data(), *find_feed(state.data(), 0, "feeds:" + name));
  }

  const std::string closed = "NOPERM this user may not read every key";
};

TEST_F(Tenants, NoCommandReachesAFeedWithoutItsPrefixes) {
  EXPECT_FALSE(reads_feed_of_other_user(*this));
  const std::string feed = "feeds:shop";
  ask(shop, {"xgroup", "create", feed, "g", "0"});
  const Words requests[] = {{"xrevrange", feed, "+", "-"},
                            {"xread", "streams", "blog:s", feed, "0", "0"},
                            {"xread", "block", "0", "streams", feed, "$"},
                            {"xreadgroup", "group", "g", "c", "streams", feed, ">"},
                            {"xautoclaim", feed, "g", "c", "0", "0"},
                            {"xinfo", "stream", feed, "full"},
                            {"xgroup", "destroy", feed, "g"},
                            {"xtrim", feed, "maxlen", "0"},
                            {"dump", feed},
                            {"copy", feed, "blog:copy"},
                            {"rename", feed, "blog:copy"},
                            {"feed", "read", feed, "1:0-0"},
                            {"feed", "info", feed},
                            {"feed", "drop", feed},
                            {"view", "open", "feed", feed},
                            {"once", "c", "1", "copy", feed, "blog:copy"},
                            {"fence", "blog:lock", "1", "copy", feed, "blog:copy"},
                            {"#5", encode_guards({}), encoded({"xrange", feed, "-", "+"})},
                            {"eval", "return redis.call('xrange', ARGV[1], '-', '+')", "0", feed},
                            {"eval_ro", "return redis.call('dump', ARGV[1])", "0", feed}};
  for (const Words& words : requests) EXPECT_THAT(ask(blog, words), HasSubstr(closed)) << words[0];
  EXPECT_THAT(
      ask(blog, {"eval", "redis.call('select', 0) return redis.call('dump', ARGV[1])", "0", feed},
          1),
      HasSubstr(closed));
  EXPECT_EQ(ask(blog, {"xrange", feed, "-", "+"}, 1), "*0\r\n") << "another database has no feed";
  const std::string_view args[] = {feed, "-", "+"};
  EXPECT_TRUE(refuse_read(state, blog, *find_command("xrange"), 0, args));
  EXPECT_FALSE(refuse_read(state, shop, *find_command("xrange"), 0, args));
  EXPECT_THAT(ask(shop, {"xrange", feed, "-", "+"}), HasSubstr("secret"));
}

TEST_F(Tenants, AFeedIsListedOnlyForThoseWhoMayReadIt) {
  create_feed(shop, "shop", "shop:");
  create_feed(blog, "blog", "blog:");
  ask(admin, {"feed", "create", "hidden", "prefix", "blog:"});
  EXPECT_EQ(ask(blog, {"feed", "list"}), "*1\r\n" + bulk("feeds:blog"));
  EXPECT_EQ(ask(blog, {"eval", "return redis.call('feed', 'list')", "0"}),
            "*1\r\n" + bulk("feeds:blog"));
  EXPECT_THAT(ask(admin, {"feed", "list"}), StartsWith("*3"));
}

TEST_F(Tenants, AWaitingReaderGetsNothingThatItMayNotRead) {
  acknowledge_all = false;
  create_feed(shop, "shop", "shop:");
  ASSERT_EQ(ask(shop, {"xread", "block", "0", "streams", "feeds:shop", "$"}), "");
  uint64_t waiting = last(session);
  set_user("shop", {"resetkeys", "~feeds:*"});
  EXPECT_THAT(reply_of(session, waiting), HasSubstr(closed));

  ASSERT_EQ(ask(blog, {"xread", "block", "0", "streams", "feeds:later", "0"}), "");
  waiting = last(session);
  create_feed(admin, "later", "shop:");
  ask(admin, {"set", "shop:1", "secret"});
  EXPECT_THAT(state.kept_reply(session, waiting)->text(), HasSubstr(closed));
}

TEST_F(Tenants, OnlyItsOwnerDropsOrTrimsAFeed) {
  set_user("blog", {"%R~shop:*"});
  create_feed(shop, "shop", "shop:");
  create_feed(admin, "common", "shop:");
  reload();
  for (const Words& words :
       {Words{"xtrim", "feeds:shop", "maxlen", "0"}, Words{"feed", "drop", "feeds:shop"},
        Words{"feed", "create", "feeds:shop", "prefix", "shop:", "maxbytes", "4096"}})
    EXPECT_THAT(ask(blog, words), HasSubstr("belongs to another user")) << words[1];
  EXPECT_THAT(create_feed(blog, "shop", "shop:"), StartsWith("$")) << "that changes nothing";
  EXPECT_EQ(ask(blog, {"xtrim", "feeds:common", "maxlen", "0"}), ":0\r\n");
  EXPECT_EQ(ask(shop, {"xtrim", "feeds:shop", "maxlen", "0"}), ":0\r\n");
  EXPECT_EQ(ask(admin, {"xtrim", "feeds:shop", "maxlen", "0"}), ":0\r\n");
  ask(admin, {"#13", "delete", "shop"});
  EXPECT_EQ(ask(blog, {"feed", "drop", "feeds:shop"}), ":1\r\n");
}

TEST_F(Tenants, OneUserTakesNeitherAllFeedsNorTheirMemory) {
  ask(admin, {"#8", "maxmemory", "64mb"});
  for (int i = 0; i < 16; ++i)
    EXPECT_THAT(create_feed(shop, std::to_string(i), "shop:"), StartsWith("$"));
  EXPECT_THAT(create_feed(shop, "more", "shop:"), HasSubstr("has its share"));
  EXPECT_THAT(create_feed(blog, "blog", "blog:"), StartsWith("$"));
  EXPECT_EQ(limit_of("blog"), 8u << 20);
  EXPECT_EQ(limit_of("0"), 512u << 10);
}

TEST_F(Tenants, LargeRepliesDisplaceOnlyThoseOfTheirUser) {
  EXPECT_TRUE(keeps_reply_beside_large_ones(*this));
  EXPECT_THAT(ask(shop, {"once", "0", "1", "getex", "shop:large"}), StartsWith("-ONCEEXPIRED"));
  EXPECT_THAT(ask(shop, {"once", "59", "1", "getex", "shop:large"}), StartsWith("$100000"));
  EXPECT_LE(state.data().once.kept_bytes(), 4u << 20);
}

TEST_F(Tenants, ManyNamesDisplaceOnlyTheClientsOfTheirUser) {
  ask(blog, {"once", "client", "1", "incr", "blog:n"});
  EXPECT_EQ(use_new_names(shop, Limits::once_clients_max + 100), 0u);
  EXPECT_EQ(state.data().once.clients(), Limits::once_clients_max);
  EXPECT_EQ(ask(blog, {"once", "client", "1", "incr", "blog:n"}), ":1\r\n");
  EXPECT_THAT(ask(shop, {"once", "1", "1", "del", "feeds:none"}), StartsWith("-ONCEEXPIRED"));
}

TEST(TenantsOfOnce, EachHasAReserveOfNamesInAFullTable) {
  constexpr int64_t hour_ms = 3'600'000;
  const OnceRetention retention{4u << 20, hour_ms, 10'000, 500};
  const Reply reply = reply_ok();
  OnceTable table;
  uint64_t names = 0;
  const auto admitted = [&](int user, uint64_t count, int64_t now_ms) {
    uint64_t kept = 0;
    for (; count > 0; --count) {
      const std::string name =
          std::string(once_user_mark) + std::to_string(user) + ":" + std::to_string(++names);
      if (!table.has_room_for(name, now_ms, retention)) continue;
      table.keep(name, 1, reply, now_ms, retention);
      ++kept;
    }
    return kept;
  };
  EXPECT_LT(admitted(1, 600'000, 0), 5 * FingerprintTable::buckets_max + 1'000);
  EXPECT_LT(admitted(1, 500, 0), 100u);
  EXPECT_EQ(admitted(2, 500, 0), 500u);
  EXPECT_LT(admitted(2, 2'000, 0), 500u) << "its reserve is bounded too";
  EXPECT_EQ(admitted(1, 500, hour_ms + 60'000), 500u);
}

TEST(TenantsAtLevel9, AreTreatedAsThatLevelWasReleased) {
  TenantDriver log(9);
  EXPECT_TRUE(reads_feed_of_other_user(log));
  EXPECT_FALSE(keeps_reply_beside_large_ones(log));
  EXPECT_THAT(log.ask(log.blog, {"feed", "list"}), HasSubstr("feeds:shop"));
  EXPECT_THAT(log.ask(log.admin, {"eval", "return redis.call('pubsub', 'numpat')", "0"}),
              HasSubstr("not allowed from script"));
  EXPECT_THAT(log.ask(log.admin, {"#13", "set", "blog", "-@search"}), StartsWith("-ERR"));
  log.feature_level = 10;
  EXPECT_THAT(log.ask(log.blog, {"xrange", "feeds:shop", "-", "+"}), Not(HasSubstr("secret")));
}

}  // namespace
}  // namespace coterie::state
