// For tests: a RandomLog makes entries of random commands of several sessions, as nodes send them
// and as they should not: with numbers again, gaps, acknowledgements too early or too high,
// transactions, ONCE, FENCE, waiting and cancelling, deadlines, sessions that come and go, and now
// and then bytes that are no block at all. It begins at feature level 1, and is raised on its way.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_stream_maker.h"

namespace coterie::state {

class RandomLog {
 public:
  explicit RandomLog(uint64_t seed) : random_(seed), raised_at_(random_.below(500)) {}

  // The next entry for states that stand where `state` does.
  Entry next(const State& state) {
    now_ms_ +=
        static_cast<int64_t>(random_.chance(0.05) ? random_.below(5'000) : random_.below(20));
    const uint64_t index = state.applied().value + 1;
    revision_ = state.revision();
    const uint16_t level = index < raised_at_ ? 1 : feature_level_known;
    if (random_.chance(0.1)) return entry_of(index, now_ms_, "", EntryKind::stamp, level);
    std::string body;
    if (random_.chance(0.03) || index < 4) body += session_request(state);
    if (random_.chance(0.05)) body += eviction();
    for (uint64_t blocks = random_.below(4); blocks > 0; --blocks) body += block(state);
    if (random_.chance(0.02))
      body += std::string(random_.below(60), static_cast<char>(random_.next()));
    return entry_of(index, now_ms_, body, EntryKind::commands, level);
  }
  Random& random() { return random_; }

 private:
  using Words = std::vector<std::string>;

  std::string session_request(const State& state) {
    const uint64_t node = 1 + random_.below(3);
    const auto open = state.sessions_of(NodeId(node));
    if (!open.empty() && random_.chance(0.2)) {
      return block_of({}, {encoded({"#2", std::to_string(open[0].value)})});
    }
    return block_of({}, {encoded({"#1", std::to_string(node), "000102030405060708090a0b0c0d0e0f",
                                  std::to_string(random_.below(100))})});
  }

  std::string eviction() {
    return block_of(
        {}, {encoded({"#10", key(), key()}), encoded({"#11", random_.chance(0.1) ? "1" : "0"})});
  }
  std::string configure() {
    Words words = random_.chance(0.5) ? Words{"#8"} : Words{"#9", std::to_string(random_.below(3))};
    words.insert(words.end(), {"maxmemory", std::to_string(random_.below(3))});
    if (random_.chance(0.5))
      words.insert(words.end(),
                   {"maxmemory-policy", random_.chance(0.5) ? "allkeys-lfu" : "volatile-ttl"});
    if (random_.chance(0.5)) words.insert(words.end(), {"notify-keyspace-events", "KEAn"});
    return encoded(words);
  }

  std::string block(const State& state) {
    const auto sessions = state.sessions_of(NodeId(1 + random_.below(3)));
    if (sessions.empty()) return "";
    const auto view = state.session(sessions[0]);
    SectionHeader header{.session = sessions[0], .first_number = view->last_applied + 1};
    if (random_.chance(0.1))
      header.first_number -= std::min<uint64_t>(header.first_number, random_.below(10));
    if (random_.chance(0.03)) header.first_number += random_.below(3);
    header.acknowledged =
        view->last_applied - std::min<uint64_t>(view->last_applied, random_.below(30));
    if (random_.chance(0.02)) header.acknowledged = random_.next();
    std::vector<std::string> commands;
    for (uint64_t count = random_.below(12); count > 0; --count)
      commands.push_back(command(view->last_applied));
    return block_of(header, commands);
  }

  std::string command(uint64_t last_applied) {
    const auto db = static_cast<uint8_t>(random_.chance(0.9) ? 0 : random_.below(databases));
    if (random_.chance(0.02))
      return encoded(
          {"#3", std::to_string(last_applied - std::min(last_applied, random_.below(50)))});
    if (random_.chance(0.005)) return configure();
    if (random_.chance(0.04)) return encoded(script(), db);
    if (random_.chance(0.04)) return transaction(db);
    if (random_.chance(0.06)) return encoded(wrapped(), db);
    if (random_.chance(0.05))
      return encoded({std::vector<std::string>{"blpop", "brpop", "bzpopmin"}[random_.below(3)],
                      key(), key(), random_.chance(0.3) ? "0" : "0.7"},
                     db);
    return encoded(data(), db);
  }

  std::string transaction(uint8_t db) {
    std::vector<Guard> guards;
    for (uint64_t count = random_.below(2); count > 0; --count)
      guards.push_back({db, key(), random_.chance(0.2) ? 0 : seen_absent | revision_.value});
    std::string all = random_.chance(0.3) ? encoded({"onerror", "rollback"}) : "";
    for (uint64_t count = random_.below(6); count > 0; --count) all += encoded(data(), db);
    return encoded({"#5", encode_guards(guards), all});
  }

  // Some are undone, and they store what would show the history of the interpreter.
  Words script() {
    const std::string body =
        "redis.pcall(unpack(ARGV)) redis.call('set', 'seen', tostring({}) .. math.random()) "
        "if math.random(4) == 1 then ('x'):rep(2^30) end return " +
        std::to_string(random_.below(9));
    if (random_.chance(0.03)) return {random_.chance(0.5) ? "script" : "function", "flush"};
    if (random_.chance(0.05)) return {"script", "load", body};
    if (random_.chance(0.1)) {
      return {"function", "load", "replace",
              "#!lua name=l\nredis.register_function('f', function(_, ARGV) " + body + " end)"};
    }
    Words words = random_.chance(0.5) ? Words{"eval", body, "0"} : Words{"fcall", "f", "0"};
    for (const std::string& word : data()) words.push_back(word);
    return words;
  }

  Words wrapped() {
    Words words;
    if (random_.chance(0.6))
      words = {"once", "client" + std::to_string(random_.below(5)),
               std::to_string(random_.below(200))};
    if (words.empty() || random_.chance(0.3)) {
      for (const std::string& word : Words{"fence", "resource" + std::to_string(random_.below(5)),
                                           std::to_string(random_.below(50))}) {
        words.push_back(word);
      }
    }
    for (const std::string& word : data()) words.push_back(word);
    return words;
  }

  Words data() {
    if (random_.chance(0.08)) return other_data();
    if (random_.chance(0.05)) return expiring_fields();
    if (random_.chance(0.12)) return RedisStreamMaker(random_).beyond_comparison();
    switch (random_.below(19)) {
      case 16:
      case 17:
      case 18:
        return newer_data();
      case 0:
        return {"set", key(), text()};
      case 1:
        return {"set", key(), text(), "PX", std::to_string(1 + random_.below(300))};
      case 2:
        return {"incr", key()};
      case 3:
        return {"append", key(), text()};
      case 4:
        return {"del", key(), key()};
      case 5:
        return {"pexpire", key(), std::to_string(random_.below(200))};
      case 6:
        return {"persist", key()};
      case 7:
        return {"rpush", key(), text(), text()};
      case 8:
        return {"lpush", key(), text()};
      case 9:
        return {"lpop", key()};
      case 10:
        return {"hset", key(), text(), text(), text(), text()};
      case 11:
        return {"hdel", key(), text()};
      case 12:
        return {"sadd", key(), text(), text(), text()};
      case 13:
        return {"srem", key(), text()};
      case 14:
        return {"get", key()};
      default:
        if (random_.chance(0.01)) return {"flushall"};
        return {"rename", key(), key()};
    }
  }
  Words other_data() {
    if (random_.chance(0.05)) return {"msetex", "2", key(), text(), key(), text(), "PX", "99"};
    if (random_.chance(0.05)) return {"delex", key(), "IFNE", text()};
    if (random_.chance(0.1)) return {"dump", key()};
    std::vector<Words> commands;
    RedisDataMaker(random_).add(commands);
    return commands[random_.below(commands.size())];
  }
  // Of feature level 3: before it is reached they are unknown.
  Words newer_data() {
    switch (random_.below(12)) {
      case 0:
      case 1:
      case 2:
        return {"zadd", key(), number(), text(), number(), text()};
      case 3:
        return {"zincrby", key(), number(), text()};
      case 4:
        return {"zrem", key(), text()};
      case 5:
        return {"zpopmin", key()};
      case 6:
        return {"zunionstore", key(), "2", key(), key()};
      case 7:
        return {"sdiffstore", key(), key(), key()};
      case 8:
        return {"spop", key()};
      case 9:
        return {"lmove", key(), key(), "left", "right"};
      case 10:
        return {"hincrbyfloat", key(), text(), "0.1"};
      default:
        return {"copy", key(), key(), "replace"};
    }
  }
  // Of feature level 4: hashes whose fields expire.
  Words expiring_fields() {
    const std::string hash = "h" + std::to_string(random_.below(4));
    const std::string ms = std::to_string(random_.below(2'000));
    switch (random_.below(6)) {
      case 0:
        return {"hpexpire", hash, ms, "fields", "3", text(), text(), text()};
      case 1:
        return {"hgetex", hash, "persist", "fields", "3", text(), text(), text()};
      case 2:
        return {"hgetdel", hash, "fields", "2", text(), text()};
      default:
        return {"hsetex", hash, "px", ms, "fields", "2", text(), text(), text(), text()};
    }
  }
  std::string number() { return std::to_string(random_.below(100)) + ".5"; }
  // Keys of one kind mostly keep their type, so that values grow.
  std::string key() {
    return std::string(1, "slhqz"[random_.below(5)]) + std::to_string(random_.below(25));
  }
  std::string text() {
    if (random_.chance(0.002)) return std::string(70'000 + random_.below(100'000), 't');
    return std::to_string(random_.below(60)) +
           std::string(random_.chance(0.2) ? random_.below(60) : 0, 'x');
  }

  Random random_;
  uint64_t raised_at_;
  Revision revision_;
  int64_t now_ms_ = 1'000;
};

}  // namespace coterie::state
