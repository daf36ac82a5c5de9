// Expiry of the fields of a hash. Debian's redis-server has none, so the commands are compared with
// a model that drops each field at its deadline, while the keyspace removes them late or never.
#include <map>
#include <string>

#include <gtest/gtest.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/testing/command_runner.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {
namespace {

using Words = std::vector<std::string>;
using std::to_string;

class Comparison {
 public:
  explicit Comparison(uint64_t seed) : random_(seed), removes_(seed % 2 == 0) {}

  void step() {
    const Keyspace before = runner_.keyspace;
    const uint64_t digest_before = before.digest();
    change("k" + to_string(random_.below(keys)), "f" + to_string(random_.below(4)));
    runner_.now_ms += static_cast<int64_t>(random_.below(3));
    if (removes_ && random_.chance(0.1)) remove_expired(1 + random_.below(3));
    EXPECT_EQ(before.digest(), digest_before);

    const auto over = [&](const auto& one) { return one.second.deadline <= runner_.now_ms; };
    for (auto& [key, hash] : model_) std::erase_if(hash.fields, over);
    std::erase_if(model_, [&](const auto& one) { return over(one) || one.second.fields.empty(); });
    expect("dbsize", ":" + to_string(model_.size()));
    EXPECT_EQ(ask("keys *").elements.size(), model_.size());
    compare("k" + to_string(random_.below(keys)));
  }

  void expect_nothing_left_over() {
    for (const auto& [key, hash] : model_) ask("hpexpire " + key + " 5 fields 4 f0 f1 f2 f3");
    runner_.now_ms += 5;
    remove_expired(UINT64_MAX);
    EXPECT_EQ(runner_.keyspace.records(0), 0u);
    EXPECT_EQ(runner_.keyspace.memory_bytes(), 0u);
    EXPECT_EQ(runner_.keyspace.next_deadline_ms(), no_deadline);
  }

 private:
  static constexpr uint64_t keys = 3;
  struct Field {
    int64_t value = 0;
    int64_t deadline = no_deadline;
  };
  struct Hash {
    std::map<std::string, Field> fields;
    int64_t deadline = no_deadline;
  };

  ReplyValue ask(const std::string& line) { return ReplyValue::parse(runner_.run(words_of(line))); }
  void expect(const std::string& line, const std::string& reply) {
    EXPECT_EQ(ask(line).shown(), reply) << line;
  }
  void remove_expired(uint64_t most) {
    runner_.keyspace.remove_expired(runner_.now_ms, most);
    runner_.keyspace.remove_expired_fields(runner_.now_ms, most, runner_.revision);
  }

  void change(const std::string& key, const std::string& name) {
    const bool key_there = model_.contains(key);
    Hash& hash = model_[key];
    const bool there = hash.fields.contains(name);
    const Field old = there ? hash.fields[name] : Field{};
    const std::string old_value = there ? "*[$" + to_string(old.value) + " ]" : "*[_ ]";
    const auto ms = static_cast<int64_t>(random_.below(30));
    const int64_t deadline = runner_.now_ms + ms;
    const std::string number = " " + to_string(ms), list = " fields 1 " + name;
    switch (random_.below(16)) {
      case 0:
        hash.fields[name] = {ms};
        return expect("hset " + key + " " + name + number, there ? ":0" : ":1");
      case 1:
        hash.fields.insert({name, {ms}});
        return expect("hsetnx " + key + " " + name + number, there ? ":0" : ":1");
      case 2:
        hash.fields[name].value += ms;
        return expect("hincrby " + key + " " + name + number, ":" + to_string(old.value + ms));
      case 3:
        hash.fields.erase(name);
        return expect("hdel " + key + " " + name, there ? ":1" : ":0");
      case 4:
        hash.fields.erase(name);
        return expect("hgetdel " + key + list, old_value);
      case 5:
        if (there) hash.fields[name].deadline = deadline;
        return expect("hgetex " + key + " pxat " + to_string(deadline) + list, old_value);
      case 6:
        if (!there) return expect("hpersist " + key + list, "*[:-2 ]");
        hash.fields[name].deadline = no_deadline;
        return expect("hpersist " + key + list, old.deadline == no_deadline ? "*[:-1 ]" : "*[:1 ]");
      case 7:
        hash.fields[name].value = ms;
        return expect("hsetex " + key + " keepttl" + list + number, ":1");
      case 8:
        hash.deadline = deadline;
        return expect("pexpire " + key + number, key_there ? ":1" : ":0");
      case 9:
        if (key_there) model_["k0"] = std::exchange(hash, {});
        return expect("rename " + key + " k0", key_there ? "+OK" : "-ERR no such key");
      case 10:
      case 11:
        return expire_if("hpexpire " + key + number + list, there ? &hash.fields[name] : nullptr,
                         deadline);
      case 12:
        hash.fields.insert({name, {ms, deadline}});
        return expect("hsetex " + key + " fnx px" + number + list + number, there ? ":0" : ":1");
      default:
        hash.fields[name] = {ms, deadline};
        return expect("hsetex " + key + " px" + number + list + number, ":1");
    }
  }

  void expire_if(const std::string& command, Field* field, int64_t deadline) {
    if (field == nullptr) return expect(command, "*[:-2 ]");
    const int64_t old = field->deadline;
    const std::pair<const char*, bool> conditions[] = {{"", true},
                                                       {" nx", old == no_deadline},
                                                       {" xx", old != no_deadline},
                                                       {" gt", deadline > old},
                                                       {" lt", deadline < old}};
    const auto [word, holds] = conditions[random_.below(std::size(conditions))];
    if (!holds) return expect(command + word, "*[:0 ]");
    field->deadline = deadline;
    expect(command + word, deadline == runner_.now_ms ? "*[:2 ]" : "*[:1 ]");
  }

  void compare(const std::string& key) {
    const Hash hash = model_.contains(key) ? model_[key] : Hash{};
    expect("exists " + key, hash.fields.empty() ? ":0" : ":1");
    expect("hlen " + key, ":" + to_string(hash.fields.size()));
    std::vector<ReplyValue> all;
    for (const std::string name : {"f0", "f1", "f2", "f3"}) {
      int64_t left = -2;
      if (const auto found = hash.fields.find(name); found != hash.fields.end()) {
        const auto [value, deadline] = found->second;
        left = deadline == no_deadline ? -1 : deadline - runner_.now_ms;
        all.insert(all.end(), {{'$', name, {}}, {'$', to_string(value), {}}});
      }
      expect("hget " + key + " " + name, left == -2 ? "_" : all.back().shown());
      expect("hpttl " + key + " fields 1 " + name, "*[:" + to_string(left) + " ]");
    }
    EXPECT_EQ(ask("hgetall " + key).sorted(true).elements, all);
    EXPECT_EQ(ask("hrandfield " + key + " 9 withvalues").sorted(true).elements, all);
    ReplyValue scanned;
    std::string cursor = "1";  // from 0, a small hash would come whole
    do {
      const ReplyValue page = ask("hscan " + key + " " + cursor + " count 1");
      cursor = page.elements.at(0).text;
      for (const ReplyValue& one : page.elements.at(1).elements) scanned.elements.push_back(one);
    } while (cursor != "0");
    EXPECT_EQ(scanned.sorted(true).elements, all);
  }

  Random random_;
  bool removes_;
  CommandRunner runner_;
  std::map<std::string, Hash> model_;
};

TEST(HashExpiryModel, NoCommandSeesAFieldAfterItsDeadline) {
  for (uint64_t seed = 1; seed <= 10 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Comparison comparison(seed);
    for (int i = 0; i < 1'000 && !HasFailure(); ++i) comparison.step();
    comparison.expect_nothing_left_over();
  }
}

class HashExpiry : public testing::Test {
 protected:
  std::string ask(const std::string& line) { return log.reply_to(words_of(line)).shown(); }
  // So many fields that it takes `entries` to remove them.
  void add_many(const std::string& key, int ms, uint64_t entries) {
    const uint64_t count = entries * Limits::expired_fields_removed_per_entry_max;
    std::string line = "hsetex " + key + " px " + to_string(ms) + " fields " + to_string(count);
    for (uint64_t i = 0; i < count; ++i) line += " " + to_string(i) + " value";
    ASSERT_EQ(ask(line), ":1");
  }
  Guard watch(const std::string& key) { return {0, key, seen(log.state.data(), 0, key)}; }
  bool holds(const Guard& guard) { return unchanged(log.state.data(), guard); }

  SessionDriver log;
};

TEST_F(HashExpiry, MemoryComesBackWithoutAccessInBoundedSteps) {
  ask("hset h stays 1");
  const uint64_t before = log.state.memory_bytes();
  add_many("h", 100, 3);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(log.state.next_deadline_ms(), 1'100);  // so the leader writes an entry
    EXPECT_GT(log.state.memory_bytes(), before);
    log.stamp(1'100);
  }
  EXPECT_EQ(log.state.memory_bytes(), before);
  EXPECT_GT(log.state.next_deadline_ms(), 1'100);
}

TEST_F(HashExpiry, WatchNoticesAFieldThatExpiresRemovedOrNot) {
  ask("hset busy stays 1");
  add_many("busy", 50, 1);
  ask("hset h stays 1 goes 2");
  ask("hpexpire h 100 fields 1 goes");
  const Guard guard = watch("h");
  ask("hpexpire h 500 nx fields 2 goes absent");
  ask("hgetex h persist fields 1 stays");
  EXPECT_TRUE(holds(guard));
  log.stamp(1'100);  // removes those of `busy` alone
  EXPECT_FALSE(holds(guard));
  log.stamp(1'100);
  EXPECT_FALSE(holds(guard));
  EXPECT_TRUE(holds(watch("h")));
}

TEST_F(HashExpiry, WatchTakesAHashWithoutLiveFieldsForAbsent) {
  ask("hset busy stays 1");
  add_many("busy", 50, 3);
  ask("hsetex left px 100 fields 1 f v");
  ask("hsetex replaced px 100 fields 1 f v");
  log.stamp(1'100);
  const Guard left = watch("left"), replaced = watch("replaced");
  ask("set replaced 1");
  ask("del replaced");
  log.stamp(1'100);
  EXPECT_TRUE(holds(left));
  EXPECT_FALSE(holds(replaced));
}

TEST_F(HashExpiry, ChangesAreNotified) {
  ask("#8 notify-keyspace-events KA");
  const auto events = [&] {
    std::string all;
    for (const Published& one : log.effects.published) all += one.message.text() + " ";
    return all;
  };
  const std::pair<const char*, const char*> cases[] = {
      {"hsetex h px 0 fields 1 a 1", "hset hdel del "},
      {"hsetex h px 100 fields 3 a 1 b 2 c 3", "hset hexpire "},
      {"hpersist h fields 2 a b", "hpersist "},
      {"hpersist h fields 2 a b", ""},
      {"hgetdel h fields 1 a", "hdel "},
      {"hgetex h px 200 fields 1 b", "hexpire "}};
  for (const auto& [line, expected] : cases) {
    ask(line);
    EXPECT_EQ(events(), expected) << line;
  }
  log.stamp(1'100);
  EXPECT_EQ(events(), "hexpired ");
  log.stamp(1'200);
  EXPECT_EQ(events(), "hexpired del ");
}

TEST(HashValue, ReadsNoDeadlineThatNoCommandCanSet) {
  constexpr int64_t most = HashValue::deadline_ms_max;
  for (const int64_t deadline : {INT64_MIN, int64_t{0}, most, most + 1, no_deadline}) {
    std::string element(16, '\0');  // with an empty field and value
    store_le(element.data(), deadline);
    snapshot::FrameReader in(element);
    EXPECT_EQ(HashValue().read_element(in, true), deadline == most || deadline == no_deadline);
  }
}

TEST_F(HashExpiry, ARestoredReplicaGoesOnAlike) {
  ask("hset h stays 1");
  ask("hsetex h px 200 fields 1 large " + std::string(100'000, 'x'));
  add_many("h", 100, 12);  // several frames
  log.stamp(1'100);
  LogDriver restored;
  restored.state = log.reloaded();
  for (int64_t now_ms = 1'100; now_ms < 1'300; now_ms += 10) {
    ASSERT_EQ(restored.state.digest(), log.state.digest());
    ASSERT_EQ(restored.state.memory_bytes(), log.state.memory_bytes());
    log.stamp(now_ms);
    restored.stamp(now_ms);
  }
  EXPECT_EQ(ask("hkeys h"), "*[$stays ]");
}

TEST_F(HashExpiry, CornersAreAnsweredAsByRedis8) {
  const std::pair<const char*, const char*> cases[] = {
      {"hsetex h fields 1 a 1 px 1001", ":1"},
      {"hincrbyfloat h a 0.5", "$1.5"},
      {"httl h fields 2 a b", "*[:2 :-2 ]"},
      {"hexpiretime h fields 1 a", "*[:3 ]"},
      {"ttl h", ":-1"},
      {"hscan h 0 novalues", "*[$0 *[$a ] ]"},
      {"hsetex h fxx fields 2 a 1 b 2", ":0"},
      {"hpexpireat h 70368744177663 fields 1 a", "*[:1 ]"},
      {"hpexpireat h 70368744177664 fields 1 a",
       "-ERR invalid expire time in 'hpexpireat' command"},
      {"hexpire h -1 fields 1 a", "-ERR invalid expire time, must be >= 0"},
      {"hexpire h 1 nx xx fields 1 a", "-ERR Multiple condition flags specified"},
      {"hexpire h 1 fields 2 a", "-ERR wrong number of arguments"},
      {"hexpire h 1 fields 1 a b", "-ERR unknown argument: b"},
      {"httl h fields 0 a", "-ERR Number of fields must be a positive integer"},
      {"hgetex h fields 1 a ex", "-ERR missing expire time"},
      {"hsetex h fields 9223372036854775807 a 1", "-ERR invalid number of fields"},
      {"hexpireat h 0 fields 2 a a", "*[:2 :-2 ]"},
      {"exists h", ":0"}};
  for (const auto& [line, reply] : cases) EXPECT_EQ(ask(line), reply) << line;
}

TEST(HashExpiryLevel, NoValuesIsNoOptionBelowLevelFour) {
  SessionDriver log(3);
  log.run({"hset", "h", "a", "1"});
  EXPECT_EQ(log.run({"hscan", "h", "0", "novalues"}), "-ERR syntax error\r\n");
}

}  // namespace
}  // namespace coterie::state
