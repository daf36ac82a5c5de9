// What a feed records, what it tells its readers, and what may not harm it.
#include "coterie/server/state/changes/feed_test_util.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class ChangeFeed : public ::testing::Test, public FeedDriver {
 protected:
  ChangeFeed() { create({"prefix", "u:"}); }
  std::string id() const { return position.substr(2); }
  void fill(int count) {
    for (int i = 0; i < count; ++i) ask({"set", "u:a", std::string(100, 'x')});
  }
};

TEST_F(ChangeFeed, RecordsEachTypeWholeAndOnlyUnderItsPrefix) {
  for (const Words& words : std::vector<Words>{{"set", "u:s", "v", "px", "500"},
                                               {"set", "other", "v"},
                                               {"hset", "u:h", "a", "1"},
                                               {"rpush", "u:l", "x", "y"},
                                               {"sadd", "u:t", "m"},
                                               {"zadd", "u:z", "1.5", "m"},
                                               {"xadd", "u:x", "7-1", "a", "b"},
                                               {"sadd", "u:t", "m"},
                                               {"del", "u:none"},
                                               {"spop", "u:t"}})
    ask(words);
  ask({"set", "u:s", "in another database"}, 1);
  EXPECT_THAT(shown(),
              ElementsAre("event=set op=put end=1 key=u:s type=string expires=1500 value=v",
                          "event=hset op=put end=1 key=u:h type=hash +a=1",
                          "event=rpush op=put end=1 key=u:l type=list +0=x +1=y",
                          "event=sadd op=put end=1 key=u:t type=set +m=",
                          "event=zadd op=put end=1 key=u:z type=zset +m=1.5",
                          "event=xadd op=put end=1 key=u:x type=stream +7-1 a=b",
                          "event=del op=delete end=1 key=u:t"));
}

TEST_F(ChangeFeed, RecordsWhatConsumersDoButNotThatTheyPoll) {
  const Words read{"xreadgroup", "group", "g", "c", "streams", "u:x", ">"};
  ask({"xadd", "u:x", "1-1", "a", "b"});
  entries();
  for (const Words& words :
       {Words{"xgroup", "create", "u:x", "g", "0"}, read,
        Words{"xclaim", "u:x", "g", "d", "0", "1-1"}, Words{"xack", "u:x", "g", "1-1"}}) {
    ask(words);
    EXPECT_THAT(shown(), ElementsAre(HasSubstr("+1-1 a=b omits=1"))) << words[0];
  }
  ask(read);
  ask({"xreadgroup", "group", "g", "c", "streams", "u:x", "0"});
  ask({"xtrim", "u:x", "maxlen", "9"});
  EXPECT_THAT(shown(), IsEmpty());
  ask({"xgroup", "destroy", "u:x", "g"});
  EXPECT_THAT(shown(),
              ElementsAre("event=xgroup-destroy op=put end=1 key=u:x type=stream +1-1 a=b"));
}

TEST_F(ChangeFeed, AnEntryHasTheRevisionOfItsChangeAndTakesNone) {
  const std::string token = ask({"set", "u:a", "1", "token"}).text;
  EXPECT_EQ(entries().at(0)["revision"], token);
  EXPECT_EQ(std::to_string(state.revision().value), token);
}

TEST_F(ChangeFeed, ATransactionHasOneEntryForEachKeyAndMarksItsEnd) {
  exec(
      {{"incr", "u:a"}, {"set", "u:b", "1"}, {"incr", "u:a"}, {"set", "u:c", "1"}, {"del", "u:c"}});
  ask({"rename", "u:b", "u:d"});
  EXPECT_THAT(shown(), ElementsAre("event=incrby op=put end=0 key=u:a type=string value=2",
                                   "event=set op=put end=1 key=u:b type=string value=1",
                                   "event=rename_from op=delete end=0 key=u:b",
                                   "event=rename_to op=put end=1 key=u:d type=string value=1"));
  std::vector<Words> many(300);
  for (size_t i = 0; i < many.size(); ++i) many[i] = {"incr", "u:" + std::to_string(i % 100)};
  exec(many);
  EXPECT_EQ(entries().size(), 100u);
}

TEST_F(ChangeFeed, UndoneWorkIsNotRecorded) {
  ask({"set", "u:old", "1"});
  entries();
  ask({"#8", "script-steps-max", "10000"});
  const std::string endless =
      "redis.call('set', 'u:a', 'undone') redis.call('del', 'u:old') redis.call('flushall') while "
      "true do end";
  EXPECT_THAT(exec({{"onerror", "rollback"}, {"set", "u:old", "2"}, {"lpop", "u:old"}}),
              StartsWith("-EXECABORT"));
  EXPECT_THAT(ask({"eval", endless, "0"}).text, HasSubstr("undone"));
  EXPECT_THAT(shown(), IsEmpty());
  exec({{"incr", "u:a"}, {"set", "u:old", "3", "nx"}, {"eval", endless, "0"}});
  EXPECT_THAT(shown(), ElementsAre("event=incrby op=put end=1 key=u:a type=string value=1"));
}

TEST_F(ChangeFeed, RecordsExpiryAndEviction) {
  ask({"set", "u:a", "1", "px", "10"});
  ask({"hset", "u:h", "stays", "1", "goes", "2"});
  ask({"hpexpire", "u:h", "20", "fields", "1", "goes"});
  entries();
  stamp(now_ms + 10);
  stamp(now_ms + 10);
  ask({"#8", "maxmemory", "1000000", "maxmemory-policy", "allkeys-lru"});
  EXPECT_EQ(evictable_keys(state.data()), 1u);
  apply_as_leader({"#10", "f", "u:h"});
  EXPECT_THAT(shown(), ElementsAre("event=expired op=delete end=1 key=u:a",
                                   "event=hexpired op=put end=1 key=u:h type=hash +stays=1",
                                   "event=evicted op=delete end=1 key=u:h"));
}

TEST_F(ChangeFeed, OutlivesFlushesAndSwaps) {
  ask({"set", "u:a", "1"});
  exec({{"set", "u:b", "1"}, {"flushall"}, {"set", "u:c", "1"}});
  ask({"flushdb"}, 1);
  ask({"swapdb", "0", "1"});
  EXPECT_THAT(shown(), ElementsAre(HasSubstr("key=u:a"), "event=flush op=flush end=0",
                                   HasSubstr("key=u:c"), "event=swapdb op=reset end=1"));
  EXPECT_EQ(ask({"keys", "*"}, 1).shown(), "*[$u:c ]");
  ask({"set", "f", "data"}, 1);
  EXPECT_THAT(ask({"swapdb", "1", "0"}).text, HasSubstr("a key of the same name"));
}

TEST_F(ChangeFeed, OnlyTheFeedWritesItsStream) {
  ask({"set", "k", "v"}, 1);
  fill(2);
  for (const Words& words : std::vector<Words>{{"del", "x", "f"},
                                               {"set", "f", "v"},
                                               {"xadd", "f", "*", "a", "b"},
                                               {"xdel", "f", "1-1"},
                                               {"xsetid", "f", "9999-1"},
                                               {"expire", "f", "1"},
                                               {"rename", "u:a", "f"},
                                               {"move", "f", "1"},
                                               {"once", "c", "1", "del", "f"},
                                               {"eval", "return redis.call('del', 'f')", "0"}})
    EXPECT_THAT(ask(words).text, HasSubstr("only the feed may write")) << words[0];
  EXPECT_THAT(ask({"copy", "k", "f", "db", "0", "replace"}, 1).text, HasSubstr("only the feed"));
  EXPECT_EQ(ask({"set", "f", "v"}, 1).text, "OK");
  EXPECT_EQ(ask({"copy", "k", "f", "replace"}, 1).text, "1");
  EXPECT_EQ(ask({"set", "k", "f"}).text, "OK");
  EXPECT_EQ(ask({"xgroup", "create", "f", "g", "0"}).text, "OK");
  EXPECT_EQ(ask({"xreadgroup", "group", "g", "c", "streams", "f", ">"}).type, '{');
  EXPECT_EQ(entries().size(), 2u);
}

TEST_F(ChangeFeed, AFeedOfAllKeysRecordsNoFeed) {
  const std::string all = ask({"feed", "create", "g", "prefix", ""}).text;
  ask({"feed", "create", "h", "prefix", "g"});
  ask({"set", "u:a", "1"});
  ask({"xtrim", "f", "maxlen", "0"});
  ask({"feed", "drop", "h"});
  EXPECT_EQ(ask({"feed", "read", "g", all}).elements.at(2).elements.size(), 1u);
  EXPECT_EQ(ask({"feed", "list"}).shown(), "*[$f $g ]");
}

TEST_F(ChangeFeed, IsBoundedAndTellsEveryKindOfReaderThatItWasOvertaken) {
  ask({"feed", "create", "f", "prefix", "u:", "maxbytes", "8kb"});
  ask({"xgroup", "create", "f", "g", "$"});
  fill(200);
  EXPECT_LE(stream_of(state.data(), state.data().feeds->all[0])->entries.content_bytes(), 8'192u);
  EXPECT_THAT(ask({"feed", "read", "f", position}).text, StartsWith("OVERTAKEN"));
  EXPECT_THAT(ask({"xread", "streams", "f", id()}).text, StartsWith("OVERTAKEN"));
  EXPECT_THAT(ask({"xreadgroup", "group", "g", "c", "streams", "f", ">"}).text,
              StartsWith("OVERTAKEN"));
  EXPECT_EQ(ask({"xread", "streams", "f", "0"}).type, '{');
  const auto info = ask({"feed", "info", "f"}).elements;
  position = info.at(13).text;
  EXPECT_EQ(std::to_string(entries().size()), info.at(11).text);
  EXPECT_EQ(position, info.at(15).text);
}

TEST_F(ChangeFeed, FeedsTakeAQuarterOfTheMemoryAtMost) {
  ask({"#8", "maxmemory", "40000"});
  fill(500);
  EXPECT_LE(counted_bytes(state.data()), 13'000u);
}

TEST_F(ChangeFeed, APositionMeansNothingInAnotherLifeOfTheFeed) {
  const std::string old = position;
  EXPECT_EQ(ask({"feed", "drop", "f"}).text, "1");
  EXPECT_THAT(ask({"feed", "read", "f", old}).text, StartsWith("NOFEED"));
  reload();
  create({"prefix", "u:"});
  EXPECT_THAT(ask({"feed", "read", "f", old}).text, StartsWith("OVERTAKEN"));
}

TEST_F(ChangeFeed, AfterARestoreOnlyReadersWhoSawLostEntriesAreOvertaken) {
  fill(2);
  entries();
  const std::string kept = position;
  const State backup = reloaded();
  fill(2);
  entries();
  state = backup;
  apply_as_leader({"#14", "1000000"});
  fill(5);
  EXPECT_THAT(ask({"feed", "read", "f", position}).text, StartsWith("OVERTAKEN"));
  position = kept;
  EXPECT_EQ(entries().size(), 5u);
}

TEST_F(ChangeFeed, TheReadersOfAnEmptyFeedGoOnAfterARestartOfAllNodes) {
  apply_as_leader({"#14", "1000000"});
  fill(3);
  reload();
  EXPECT_EQ(entries().size(), 3u);
}

TEST_F(ChangeFeed, AReadEndsAtItsCountOrPosition) {
  fill(5);
  const auto two = ask({"feed", "read", "f", position, "count", "2"}).elements;
  EXPECT_EQ(two.at(1).text, "3");
  EXPECT_EQ(ask({"feed", "read", "f", position, "until", two[0].text}).elements, two);
  EXPECT_THAT(ask({"feed", "read", "f", two[0].text, "until", position}).text,
              HasSubstr("earlier"));
  EXPECT_THAT(ask({"feed", "read", "f", "5-1"}).text, HasSubstr("not a position"));
}

TEST_F(ChangeFeed, WakesItsReadersAlsoForWhatAWaiterChanges) {
  const SessionId reader = open(2), plain = open(3), popper = open(4);
  EXPECT_EQ(run(popper, {"blmove", "jobs", "u:taken", "left", "left", "0"}), "");
  EXPECT_EQ(run(reader, {"feed", "read", "f", position, "block", "0"}), "");
  EXPECT_EQ(run(plain, {"xread", "block", "0", "streams", "f", "$"}), "");
  reload();
  ask({"rpush", "jobs", "j"});
  EXPECT_THAT(reply_of(reader, 1), HasSubstr("u:taken"));
  EXPECT_THAT(reply_of(plain, 1), HasSubstr("u:taken"));
  const std::string start = ask({"feed", "create", "claim", "prefix", "x"}).text;
  EXPECT_EQ(run(reader, {"feed", "read", "claim", start, "block", "5"}), "");
  stamp(now_ms + 5);
  EXPECT_NE(reply_of(reader, 2), "");
  EXPECT_EQ(run(reader, {"feed", "read", "claim", start, "block", "0"}), "");
  ask({"feed", "drop", "claim"});
  EXPECT_THAT(reply_of(reader, 3), StartsWith("-NOFEED"));
}

TEST_F(ChangeFeed, RefusesBadRulesAndChangesNothing) {
  ask({"set", "taken", "v"});
  const uint64_t rules = reloaded().data().feeds->all.size();
  const std::pair<Words, std::string> cases[] = {
      {{"f", "prefix", "v:"}, "other prefixes"},
      {{"taken", "prefix", "v:"}, "a key of that name"},
      {{"g", "maxbytes", "1mb"}, "takes PREFIX"},
      {{"g", "prefix", "v", "maxbytes", "10"}, "MAXBYTES takes a size"},
      {{"g", "prefix", "v", "whole", "1gb"}, "WHOLE takes a size"},
      {{"g", "prefix", "v", "whole"}, "syntax"},
      {{std::string(1'025, 'g'), "prefix", "v"}, "at most 1024 bytes"}};
  for (auto [words, error] : cases) {
    words.insert(words.begin(), {"feed", "create"});
    EXPECT_THAT(ask(words).text, HasSubstr(error));
  }
  EXPECT_THAT(exec({{"feed", "drop", "f"}}), HasSubstr("not allowed inside a transaction"));
  EXPECT_EQ(state.data().feeds->all.size(), rules);
  EXPECT_EQ(ask({"feed", "create", "f", "prefix", "u:1", "prefix", "u:"}).text, position);
  for (size_t i = 1; i < Feeds::feeds_max; ++i)
    EXPECT_EQ(ask({"feed", "create", std::to_string(i), "prefix", "v"}).type, '$');
  EXPECT_THAT(ask({"feed", "create", "g", "prefix", "v"}).text, HasSubstr("64 feeds already"));
  EXPECT_EQ(reloaded().digest(), state.digest());
}

TEST_F(ChangeFeed, ItsCreatorMustBeAllowedToReadAllThatItCovers) {
  ask({"#13", "set", "default", "resetkeys", "~a:*", "%W~b:*", "~c:?*", "~g*"});
  for (const char* prefix : {"a", "b:", "c:", ""})
    EXPECT_THAT(ask({"feed", "create", "g", "prefix", prefix}).text, StartsWith("NOPERM"))
        << prefix;
  EXPECT_EQ(ask({"feed", "create", "g", "prefix", "a:1"}).type, '$');
}

TEST_F(ChangeFeed, HasNoGapsAfterATrimOfWhatWasAcknowledged) {
  fill(3);
  ask({"xgroup", "create", "f", "g", "0"});
  ask({"xreadgroup", "group", "g", "c", "streams", "f", ">"});
  ask({"xack", "f", "g", id().substr(0, id().size() - 1) + "2"});
  EXPECT_EQ(ask({"xtrim", "f", "maxlen", "0", "acked"}).text, "0");
  EXPECT_EQ(entries().size(), 3u);
}

TEST_F(ChangeFeed, ShrinksToALowerLimitWithoutFurtherChanges) {
  fill(1'000);
  ask({"#8", "maxmemory", "40000"});
  stamp(now_ms);
  EXPECT_LE(counted_bytes(state.data()), 13'000u);
}

TEST_F(ChangeFeed, NamesTheEventOfACommandThatNotifiesFirst) {
  ask({"sadd", "u:a", "x", "y"});
  entries();
  ask({"smove", "u:a", "other", "x"});
  ask({"move", "u:a", "1"});
  EXPECT_THAT(shown(), ElementsAre(StartsWith("event=srem"), StartsWith("event=move_from")));
}

TEST(ChangeFeedLevel, CommandsOfLevel8DoNotAbortAnEarlierTransactionAtTheMemoryLimit) {
  SessionDriver log(7);
  log.run({"set", "b", "v"});
  log.run({"#8", "maxmemory", "1"});
  const std::string commands = encoded({"del", "b"}) + encoded({"json.set", "j", "$", "1"});
  EXPECT_THAT(log.run({"#5", encode_guards({}), commands}), StartsWith("*2\r\n:1\r\n"));
}

TEST(ChangeFeedLevel, IsUnknownBelowLevel8) {
  SessionDriver log(7);
  EXPECT_THAT(log.run({"feed", "create", "f", "prefix", "u:"}), HasSubstr("unknown"));
}

}  // namespace
}  // namespace coterie::state
