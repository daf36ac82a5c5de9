// Views, as docs/data/views.md describes them.
#include <map>
#include <set>

#include <fmt/format.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/changes/feed_test_util.h"
#include "coterie/server/state/changes/view_figures.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::state {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::Ge;
using ::testing::HasSubstr;
using ::testing::Le;
using ::testing::StartsWith;

class Views : public FeedDriver, public ::testing::Test {
 protected:
  // The fields of each key, with its pieces joined, and without the key, the revision and `more`.
  using Contents = std::map<std::string, std::string>;

  static std::string field(const ReplyValue& map, std::string_view name) {
    for (size_t i = 0; i + 1 < map.elements.size(); i += 2) {
      if (map.elements[i].text == name) return map.elements[i + 1].text;
    }
    return "";
  }
  std::string open_view(Words options = {}, uint8_t db = 0) {
    options.insert(options.begin(), {"view", "open"});
    return field(ask(options, db), "id");
  }
  // Past the log.
  static ReplyValue read_of(const State& from, const Words& words, uint32_t user = 0) {
    const std::vector<std::string_view> all(words.begin(), words.end());
    const CommandDefinition& command = *command_table().find(all);
    return ReplyValue::parse(
        from.read(command, 0, std::span(all).subspan(command.name_words), 0, user).view());
  }
  ReplyValue read(const Words& words, uint32_t user = 0) { return read_of(state, words, user); }
  std::string error_of_scan(const std::string& id) { return read({"view", "scan", id, "0"}).text; }

  Contents pages_of(Words words, size_t cursor_at, uint32_t user = 0) {
    Contents all;
    do {
      const ReplyValue reply = read(words, user);
      if (reply.elements.size() != 2) return {{"error", reply.text}};
      size_t bytes = 0;
      for (const ReplyValue& record : reply.elements[1].elements) bytes += join(record, all);
      EXPECT_LT(bytes, 1'400'000u);
      words[cursor_at] = reply.elements[0].text;
      ++pages;
    } while (words[cursor_at] != "0");
    return all;
  }
  Contents scan(const std::string& id, Words options = {}, uint32_t user = 0) {
    options.insert(options.begin(), {"view", "scan", id, "0"});
    return pages_of(options, 3, user);
  }
  void fill(const std::string& prefix, int count, const std::string& value = "v") {
    Words words{"mset"};
    for (int i = 0; i < count; ++i) words.insert(words.end(), {prefix + std::to_string(i), value});
    ask(words);
  }
  // Adds elements of 100 bytes, with a number before each if `numbered`.
  void grow(Words command, int count, bool numbered) {
    for (int i = 0; i < count; ++i) {
      if (numbered) command.push_back(std::to_string(i));
      command.push_back(fmt::format("{:0100}", i));
    }
    ask(command);
  }
  uint32_t user_with(Words rules) {
    rules.insert(rules.begin(), {"#13", "set", "ann", "reset", "on", "nopass"});
    EXPECT_EQ(ask(rules).text, "OK");
    return state.users()->named("ann")->id;
  }
  ReplyValue ask_as(uint32_t user, const Words& words) {
    return ReplyValue::parse(run_as({user, Caller::confirmed}, words));
  }
  uint64_t pinned() const { return view_figures(state.data()).pinned_bytes; }

  size_t pages = 0;

 private:
  static size_t join(const ReplyValue& record, Contents& all) {
    const bool is_first = !all.contains(field(record, "key"));
    std::string& text = all[field(record, "key")];
    const size_t before = text.size();
    for (size_t i = 0; i + 1 < record.elements.size(); i += 2) {
      const std::string &name = record.elements[i].text, &value = record.elements[i + 1].text;
      if (name == "value") text += value;
      if (name[0] == '+') text += name + "=" + value + " ";
      if (is_first && (name == "type" || name == "expires")) text += value + " ";
    }
    return text.size() - before;
  }
};

TEST_F(Views, KeepEveryTypeAsItWas) {
  for (const Words& words : std::vector<Words>{{"set", "s", "text", "pxat", "5000"},
                                               {"hset", "h", "f", "v"},
                                               {"rpush", "l", "a", "b"},
                                               {"sadd", "e", "m"},
                                               {"zadd", "z", "1.5", "m"},
                                               {"xadd", "x", "1-1", "f", "v"},
                                               {"json.set", "j", "$", "[1]"}})
    ask(words);
  const std::string id = open_view();
  ask({"lpop", "l"}), ask({"hset", "h", "f", "w"}), ask({"set", "new", "v"});
  ask({"swapdb", "0", "1"}), ask({"flushall"});
  stamp(9'000);
  const Contents expected = {{"s", "string 5000 text"}, {"h", "hash +f=v "},
                             {"l", "list +0=a +1=b "},  {"e", "set +m= "},
                             {"z", "zset +m=1.5 "},     {"x", "stream +1-1 f=v "},
                             {"j", "json [1]"}};
  EXPECT_EQ(scan(id, {"count", "2"}), expected);
  EXPECT_EQ(pages, 4u);
  EXPECT_EQ(pages_of({"view", "get", id, "h", "0"}, 4), (Contents{{"h", "hash +f=v "}}));
  EXPECT_EQ(pages_of({"view", "get", id, "new", "0"}, 4), Contents());
  EXPECT_EQ(scan(open_view()), Contents());
}

TEST_F(Views, DumpAKeyAsItWas) {
  ask({"xadd", "x", "1-1", "f", "v"}), ask({"xgroup", "create", "x", "g", "0"});
  ask({"setrange", "large", "17000000", "v"});
  const std::string id = open_view(), payload = ask({"dump", "x"}).text;
  ask({"xgroup", "destroy", "x", "g"}), ask({"set", "new", "v"});
  EXPECT_EQ(read({"view", "get", id, "x", "dump"}).text, payload);
  EXPECT_EQ(read({"view", "get", id, "new", "dump"}).text, "");
  EXPECT_THAT(read({"view", "get", id, "large", "dump"}).text, testing::HasSubstr("larger than"));
}

TEST_F(Views, AndFeedsFromLevel19OnShowDeadlinesAndSayWhatTheyOmit) {
  ask({"hset", "h", "f", "v", "g", "w"}), ask({"hpexpireat", "h", "90000", "fields", "1", "g"});
  ask({"xadd", "x", "1-1", "f", "v"}), ask({"xgroup", "create", "x", "g", "0"});
  const auto record = [&](const char* key) {
    return read({"view", "get", open_view(), key, "0"}).elements.at(1).elements.at(0);
  };
  EXPECT_EQ(field(record("h"), "@g") + field(record("h"), "@f"), "90000");
  EXPECT_EQ(field(record("x"), "omits"), "1");
  for (const int level : {18, 19}) {
    SessionDriver log(static_cast<uint16_t>(level));
    log.run({"feed", "create", "f", "prefix", "h"});
    log.run({"hset", "h", "f", "v"});
    log.run({"hpexpireat", "h", "90000", "fields", "1", "f"});
    const std::string entries = log.run({"xrange", "f", "-", "+"});
    EXPECT_THAT(entries, testing::HasSubstr("hexpire"));
    EXPECT_EQ(entries.find("@f") != std::string::npos, level == 19);
  }
}

TEST_F(Views, LeaveOutWhatHasExpiredButIsNotYetRemoved) {
  Words many{"msetex", "3000"};
  for (int i = 0; i < 3'000; ++i) many.insert(many.end(), {"k" + std::to_string(i), "v"});
  many.insert(many.end(), {"pxat", "2000"});
  ask(many), ask({"set", "stays", "v"});
  now_ms = 2'000;
  const std::string id = open_view();
  ASSERT_GT(state.data().keyspace.records(0), 1u);
  EXPECT_EQ(scan(id), (Contents{{"stays", "string v"}}));
}

TEST_F(Views, NameTheFeedsPositionAndLeaveOutItsStream) {
  create({"prefix", "f"});
  ask({"set", "f1", "v"}), ask({"set", "other", "v"});
  const ReplyValue opened = ask({"view", "open", "feed", "f"});
  ask({"set", "f2", "v"});
  EXPECT_EQ(scan(field(opened, "id")), (Contents{{"f1", "string v"}}));
  position = field(opened, "position");
  EXPECT_THAT(shown(), ElementsAre(HasSubstr("key=f2")));
  EXPECT_EQ(scan(open_view({"feed", "f", "prefix", "o"})), (Contents{{"other", "string v"}}));
  EXPECT_THAT(ask({"view", "open", "feed", "g"}).text, StartsWith("NOFEED"));
}

TEST_F(Views, HaveEqualPartsEvenInOneSlot) {
  fill("{tag}", 2'100);
  const std::string id = open_view();
  Contents all;
  for (int part = 0; part < 7; ++part) {
    Contents own = scan(id, {"part", std::to_string(part), "7", "count", "64"});
    EXPECT_EQ(own.size(), 300u);
    all.merge(own);
  }
  EXPECT_EQ(all.size(), 2'100u);
  EXPECT_EQ(scan(id, {"part", "0", "5000"}), Contents());
}

TEST_F(Views, LookAtABoundedNumberOfKeysInOneCall) {
  fill("k", 25'000), fill("rare", 2);
  EXPECT_EQ(scan(open_view({"prefix", "rare"})).size(), 2u);
  EXPECT_EQ(pages, 3u);
}

TEST_F(Views, CutLargeValuesAtTheSamePlacesOnEveryReplica) {
  grow({"rpush", "l"}, 20'000, false), grow({"hset", "h"}, 20'000, true);
  const std::string text(2'500'000, 'x'),
      document = fmt::format(R"({{"a":[1,["{}"]],"b":2}})", text);
  ask({"set", "s", text}), ask({"json.set", "j", "$", document});
  FeedDriver other;
  other.state = reloaded();
  const std::string id = open_view();
  ASSERT_EQ(field(other.ask({"view", "open"}), "id"), id);
  for (Words words{"view", "scan", id, "0"};;) {
    const ReplyValue reply = read(words);
    ASSERT_TRUE(reply == read_of(other.state, words));
    if ((words[3] = reply.elements.at(0).text) == "0") break;
  }
  Contents all = scan(id);
  EXPECT_TRUE(all["s"] == "string " + text && all["j"] == "json " + document);
  EXPECT_EQ(std::ranges::count(all["l"], '+'), 20'000);
  EXPECT_EQ(std::ranges::count(all["h"], '+'), 20'000);
  EXPECT_TRUE(pages_of({"view", "get", id, "j", "0"}, 4)["j"] == all["j"]);
}

TEST_F(Views, RefuseBadInput) {
  ask({"json.set", "j", "$", "[1]"});
  const std::string id = open_view();
  for (const char* cursor : {"", "x", "-1", "1", "0.", "0.0.7", "0.9", "99999999999999999999"}) {
    EXPECT_THAT(read({"view", "scan", id, cursor}).text, StartsWith("ERR invalid cursor"))
        << cursor;
    EXPECT_THAT(read({"view", "get", id, "j", cursor}).text, StartsWith("ERR invalid cursor"));
  }
  for (const Words& options : std::vector<Words>{
           {"part", "1", "1"}, {"part", "-1", "2"}, {"part", "0", "-1"}, {"count", "0"}, {"part"}})
    EXPECT_THAT(scan(id, options)["error"], StartsWith("ERR"));
  for (const char* ttl : {"0", "99", "86400001", "soon"})
    EXPECT_THAT(ask({"view", "open", "ttl", ttl}).text, StartsWith("ERR TTL"));
  EXPECT_THAT(ask({"view", "open", "prefix", std::string(1'025, 'p')}).text, HasSubstr("1024"));
  EXPECT_THAT(error_of_scan("-5"), StartsWith("NOVIEW"));
  EXPECT_THAT(error_of_scan("999-00"), StartsWith("VIEWLOST this node has not applied"));
}

TEST_F(Views, ExpireUnlessRenewedAndNeverShareAnId) {
  const std::string id = open_view({"ttl", "500"});
  EXPECT_EQ(state.next_deadline_ms(), 1'500);
  now_ms = 1'499;
  EXPECT_EQ(ask({"view", "renew", id, "ttl", "200"}).text, "OK");
  stamp(1'698);
  EXPECT_EQ(field(read({"view", "info", id}), "expires"), "1699");
  stamp(1'699);
  EXPECT_THAT(error_of_scan(id), StartsWith("NOVIEW"));
  EXPECT_THAT(ask({"view", "renew", id}).text, StartsWith("NOVIEW"));
  EXPECT_EQ(view_figures(state.data()).copies, 0u);

  FeedDriver restored;  // its indexes repeat, at a later time
  restored.state = reloaded();
  restored.now_ms = now_ms + 1;
  EXPECT_NE(field(restored.ask({"view", "open"}), "id"), open_view());
}

TEST_F(Views, AreLimitedInNumberForEachUser) {
  std::set<std::string> ids;
  for (int i = 0; i < 256; ++i) ids.insert(open_view());
  EXPECT_EQ(ids.size(), 256u);
  EXPECT_THAT(ask({"view", "open"}).text, HasSubstr("too many views"));
  EXPECT_NE(field(ask_as(user_with({"+@read"}), {"view", "open"}), "id"), "");
  EXPECT_EQ(ask({"view", "close", *ids.begin()}).text, "1");
  EXPECT_EQ(ask({"view", "close", *ids.begin()}).text, "0");
  EXPECT_NE(open_view(), "");
}

TEST_F(Views, AreNeverReadInTheLogOrOpenedInATransaction) {
  const std::string id = open_view();
  EXPECT_THAT(ask({"once", "c", "1", "view", "scan", id, "0"}).text, HasSubstr("by itself"));
  EXPECT_THAT(ask({"fence", "r", "1", "view", "get", id, "k", "0"}).text, HasSubstr("by itself"));
  for (const char* call : {"'view', 'open'", "'view', 'scan', ARGV[1], '0'"})
    EXPECT_THAT(ask({"eval", fmt::format("return redis.call({})", call), "0", id}).text,
                HasSubstr("not allowed from script"));
  for (const Words& words : std::vector<Words>{
           {"view", "open"}, {"once", "c", "2", "view", "open"}, {"view", "scan", id, "0"}})
    EXPECT_THAT(exec({words}), HasSubstr("not allowed inside a transaction"));
  EXPECT_THAT(exec({{"onerror", "rollback"}, {"view", "close", id}, {"view", "renew", id}}),
              StartsWith("-EXECABORT"));
  EXPECT_EQ(scan(id), Contents());
  EXPECT_EQ(read({"view", "list"}).elements.size(), 1u);
}

TEST_F(Views, HaveTheirLeasesInSnapshotsButNotTheirCopies) {
  ask({"set", "k", "old"});
  const uint64_t before = state.digest();
  const std::string id = open_view({"prefix", "k"}), closed = open_view();
  const State older = state;
  ask({"set", "k", "new"}), ask({"view", "close", closed});
  const uint64_t digest = state.digest();
  state = reloaded();
  EXPECT_TRUE(state.digest() == digest && digest != before);
  EXPECT_THAT(error_of_scan(id), StartsWith("VIEWLOST"));
  state.keep_view_copies_of(older);
  EXPECT_EQ(scan(id), (Contents{{"k", "string old"}}));
  EXPECT_EQ(view_figures(state.data()).copies, 1u);
  EXPECT_EQ(view_figures(older.data()).copies, 2u);
}

TEST_F(Views, MayBeOverdueInASnapshot) {
  open_view();
  const_cast<StateData&>(state.data()).now_ms += 86'400'000;  // as a transaction can
  EXPECT_EQ(reloaded().digest(), state.digest());
}

TEST_F(Views, ShowWhatTheirUserMayReadNow) {
  create({"prefix", ""});
  fill("a", 1), fill("b", 1), fill("c", 1);
  const std::string foreign = open_view();
  const uint32_t ann = user_with({"+@read", "%R~a*", "%W~b*", "(+get ~c*)"});
  EXPECT_THAT(ask_as(ann, {"view", "open", "feed", "f"}).text, StartsWith("NOPERM"));
  const std::string id = field(ask_as(ann, {"view", "open"}), "id");
  EXPECT_EQ(scan(id, {}, ann), (Contents{{"a0", "string v"}}));
  EXPECT_EQ(pages_of({"view", "get", id, "b0", "0"}, 4, ann), Contents());
  user_with({"+@read", "~b*"});
  EXPECT_EQ(scan(id, {}, ann), (Contents{{"b0", "string v"}}));
  EXPECT_THAT(scan(foreign, {}, ann)["error"], StartsWith("NOVIEW"));
  EXPECT_EQ(ask_as(ann, {"view", "close", foreign}).text, "0");
  EXPECT_EQ(read({"view", "list"}, ann).elements.size(), 1u);
  EXPECT_EQ(ask({"view", "close", id}).text, "1");
}

TEST_F(Views, AUserWhoPinsTooMuchLosesItsOwnFirst) {
  ask({"#8", "view-memory", "4mb"});
  const std::string value(10'000, 'v');
  fill("k", 50, value);
  const std::string oldest = open_view();
  const uint32_t ann = user_with({"+@read", "~k*"});
  for (int i = 0; i < 12; ++i) {
    fill("k", 50, value);
    ask_as(ann, {"view", "open"});
  }
  EXPECT_GT(view_figures(state.data()).lost, 0u);
  EXPECT_EQ(scan(oldest).size(), 50u);
}

TEST_F(Views, PinEachOldVersionOnce) {
  const auto about = [](uint64_t bytes) { return AllOf(Ge(bytes), Le(bytes + 400'000)); };
  const std::string value(10'000, 'v');
  fill("k", 200, value);
  const std::string first = open_view(), second = open_view();
  EXPECT_EQ(pinned(), 0u);
  fill("k", 100, value), fill("k", 100, value);
  EXPECT_THAT(pinned(), about(1'000'000));
  const std::string third = open_view();
  fill("k", 200, value);
  EXPECT_THAT(pinned(), about(3'000'000));
  ask({"view", "close", third}), ask({"view", "close", second});
  EXPECT_THAT(pinned(), about(2'000'000));
  ask({"view", "close", first});
  EXPECT_EQ(pinned(), 0u);
}

TEST_F(Views, PinOnlyTheChangedPartsOfLargeValues) {
  grow({"rpush", "l"}, 10'000, false), grow({"hset", "h"}, 10'000, true);
  grow({"sadd", "s"}, 10'000, false), grow({"zadd", "z"}, 10'000, true);
  ask({"json.set", "j", "$", fmt::format(R"({{"a":"{}","n":1}})", std::string(1'000'000, 'x'))});
  open_view();
  ask({"lpop", "l", "10"}), ask({"rpush", "l", "x"}), ask({"hset", "h", "5", "x"});
  ask({"spop", "s"}), ask({"zadd", "z", "1", "x"}), ask({"json.set", "j", "$.n", "2"});
  for (int i = 0; i < 5; ++i) stamp(now_ms);
  EXPECT_THAT(pinned(), AllOf(Ge(20'000u), Le(150'000u)));
  ask({"del", "h"});
  EXPECT_THAT(pinned(), AllOf(Ge(1'000'000u), Le(1'700'000u)));
}

TEST_F(Views, AreLostOldestFirstAtTheLimitAndNeverStopAWrite) {
  const std::string value(10'000, 'v');
  ask({"#8", "view-memory", "1500000"}), ask({"set", "k", "v"}, 1);
  fill("k", 100, value);
  const std::string elsewhere = open_view({}, 1), first = open_view();
  fill("k", 100, value);
  const std::string second = open_view();
  EXPECT_EQ(scan(first).size(), 100u);
  EXPECT_EQ(ask({"flushdb"}).text, "OK");
  EXPECT_THAT(error_of_scan(first), StartsWith("VIEWLOST"));
  EXPECT_EQ(scan(second).size(), 100u);
  EXPECT_EQ(scan(elsewhere), (Contents{{"k", "string v"}}));
  EXPECT_EQ(view_figures(state.data()).lost, 1u);
  EXPECT_EQ(state.digest(), reloaded().digest());
}

}  // namespace
}  // namespace coterie::state
