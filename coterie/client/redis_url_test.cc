#include "coterie/client/redis_url.h"

#include <gtest/gtest.h>

namespace coterie::client {
namespace {

TEST(RedisUrl, WhatPeopleWrite) {
  EXPECT_EQ(parse_redis_url("redis://10.0.0.1:7380").value(), (RedisUrl{"10.0.0.1", 7380, ""}));
  EXPECT_EQ(parse_redis_url("10.0.0.1:7380").value(), (RedisUrl{"10.0.0.1", 7380, ""}));
  EXPECT_EQ(parse_redis_url("redis://db.example").value(), (RedisUrl{"db.example", 7379, ""}));
  EXPECT_EQ(parse_redis_url("redis://db:1/0").value(), (RedisUrl{"db", 1, ""}));
  EXPECT_EQ(parse_redis_url("redis://:p%40ss@db:1").value(), (RedisUrl{"db", 1, "p@ss"}));
  EXPECT_EQ(parse_redis_url("redis://default:a:b@db:1").value(), (RedisUrl{"db", 1, "a:b"}));
  EXPECT_EQ(parse_redis_url("redis://:100%@db").value().password, "100%");
  EXPECT_EQ(parse_redis_url("redis://[::1]:7379").value(), (RedisUrl{"::1", 7379, ""}));
  EXPECT_EQ(parse_redis_url("[::1]").value().address(), "[::1]:7379");
}

TEST(RedisUrl, UsersAndTls) {
  using Words = std::vector<std::string>;
  const RedisUrl url = parse_redis_url("rediss://app%2F1:p@db:1/0").value();
  EXPECT_TRUE(url.use_tls);
  EXPECT_EQ(url.login(), (Words{"AUTH", "app/1", "p"}));
  EXPECT_EQ(parse_redis_url("redis://app:@db")->login(), (Words{"AUTH", "app", ""}));
  EXPECT_EQ(parse_redis_url("redis://default:p@db")->login(), (Words{"AUTH", "p"}));
  EXPECT_EQ(parse_redis_url("rediss://db")->login(), Words{});
  EXPECT_EQ(url.at(parse_redis_url("other:2").value()),
            parse_redis_url("rediss://app%2F1:p@other:2").value());
}

TEST(RedisUrl, NoErrorShowsThePassword) {
  for (const char* text : {"redis://:secret@db:0", "rediss://app:secret@", "http://app:secret@db",
                           "redis://secret@db", "redis://:secret/secret@db", ":secret@secret@db:x",
                           "app:secret://secret@db", "redis://secret@secret:secret@db:x"}) {
    const Result<RedisUrl> url = parse_redis_url(text);
    ASSERT_FALSE(url) << text;
    EXPECT_EQ(url.error().message.find("secret"), std::string::npos) << url.error().message;
  }
  EXPECT_EQ(without_password("rediss://app:secret@db:1"), "rediss://app:***@db:1");
}

TEST(RedisUrl, WhatIsWrongIsSaid) {
  for (const char* text :
       {"", "redis://", "redis://:7379", "http://a:1", "redis://a:0", "redis://a:65536",
        "redis://a:x", "redis://a:", "redis://pass@a", "::1:7379", "[::1", "[::1]7379",
        "redis://a b:1", "redis://a?db=one", "redis://:a/b@db"}) {
    const Result<RedisUrl> url = parse_redis_url(text);
    ASSERT_FALSE(url) << text;
    EXPECT_EQ(url.error().fault, Fault::invalid);
    EXPECT_NE(url.error().message.find("redis://HOST:PORT"), std::string::npos);
  }
}

TEST(RedisUrl, ACommaSeparatesUrlsButNotAPassword) {
  const auto urls = parse_redis_urls("redis://:a,b@one:1,two:2, redis://:c,@three:3");
  ASSERT_TRUE(urls);
  ASSERT_EQ(urls->size(), 3u);
  EXPECT_EQ((*urls)[0].password, "a,b");
  EXPECT_EQ((*urls)[1].address(), "two:2");
  EXPECT_EQ((*urls)[2].password, "c,");
  EXPECT_FALSE(parse_redis_urls("one:1,"));
}

}  // namespace
}  // namespace coterie::client
