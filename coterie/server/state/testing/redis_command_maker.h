// For tests only: commands for the differential test. Few keys and few values, so that types clash,
// fields repeat and lists run empty; options at random, right and wrong.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::state {

class RedisCommandMaker {
 public:
  using Words = std::vector<std::string>;

  explicit RedisCommandMaker(uint64_t seed) : random_(seed) {}

  // Appends one command, or a few that belong together.
  void add(std::vector<Words>& commands) {
    switch (random_.below(10)) {
      case 9:
        return add_bit_command(commands);
      case 0:
        return add_string_command(commands);
      case 1:
        return add_key_command(commands);
      case 2:
        return add_list_command(commands);
      case 3:
        return add_blocking_command(commands);
      case 4:
        return add_hash_command(commands);
      case 5:
        return add_set_command(commands);
      case 6:
        return add_combining_command(commands);
      case 7:
        return add_sorted_set_command(commands);
      default:
        return add_range_command(commands);
    }
  }

 private:
  std::string one_of(const std::vector<std::string>& choices) {
    return choices[random_.below(choices.size())];
  }
  std::string key() { return one_of({"a", "b", "c", "d", "e", "f"}); }
  std::string value() {
    return one_of({"", "x", "y", "hello", "1", "2", "10", "-7", "007", "3.5", "9223372036854775806",
                   "-9223372036854775807", "a longer value that is not kept in place",
                   "line\r\nbreak"});
  }
  std::string member() { return one_of({"m1", "m2", "m3", "m4", "5", ""}); }
  std::string small_number() {
    return one_of({"0", "1", "2", "3", "-1", "-2", "-3", "100", "-100", "x", "1.5"});
  }
  // Seconds that hardly ever come twice: deadlines that are alike would depend on the milliseconds
  // that pass in Redis.
  std::string seconds() {
    if (random_.chance(0.1))
      return one_of({"0", "-1", "x", "9223372036854775807", "-9223372036854775808"});
    return std::to_string(random_.between(100, 100'000) * 100);
  }
  std::string milliseconds() {
    const std::string text = seconds();
    return text.size() < 12 && text[0] != '-' && text != "0" && text != "x" ? text + "000" : text;
  }

  Words many(std::string name, std::string first, std::string (RedisCommandMaker::*make)()) {
    Words words = {std::move(name), std::move(first)};
    for (uint64_t n = 1 + random_.below(4); n > 0; --n) words.push_back((this->*make)());
    return words;
  }
  Words pairs(std::string name, std::string first) {
    Words words = {std::move(name), std::move(first)};
    for (uint64_t n = 1 + random_.below(3); n > 0; --n) {
      words.push_back(member());
      words.push_back(value());
    }
    if (random_.chance(0.1)) words.push_back("odd");
    return words;
  }

  Words set_command() {
    Words words = {"SET", key(), value()};
    for (uint64_t n = random_.below(4); n > 0; --n) {
      const std::string option =
          one_of({"NX", "XX", "GET", "get", "KEEPTTL", "EX", "PX", "nonsense", "EXAT", "PXAT"});
      words.push_back(option);
      if (option == "EX") words.push_back(seconds());
      if (option == "PX") words.push_back(milliseconds());
      if (option == "EXAT") words.push_back(one_of({"9000000000", "1", "0", "-1", "x"}));
      if (option == "PXAT") words.push_back(one_of({"9000000000000", "1", "0", "-1", "x"}));
    }
    return words;
  }

  void add_string_command(std::vector<Words>& commands) {
    switch (random_.below(20)) {
      case 14:
        return commands.push_back(
            {one_of({"GETRANGE", "SUBSTR"}), key(), small_number(), small_number()});
      case 15:
        return commands.push_back({"SETRANGE", key(), small_number(), value()});
      case 16:
        return commands.push_back({"MSETNX", key(), value(), key(), value()});
      case 17:
        return commands.push_back({"INCRBYFLOAT", "decimal", decimal()});
      case 18:
      case 19:
        return commands.push_back(getex_command());
      case 0:
      case 1:
      case 2:
        return commands.push_back(set_command());
      case 3:
        return commands.push_back({"GET", key()});
      case 4:
        return commands.push_back({one_of({"INCR", "DECR"}), key()});
      case 5:
        return commands.push_back({one_of({"INCRBY", "DECRBY"}), key(), value()});
      case 6:
        return commands.push_back({"APPEND", key(), value()});
      case 7:
        return commands.push_back({"STRLEN", key()});
      case 8:
        return commands.push_back(many("MGET", key(), &RedisCommandMaker::key));
      case 9:
        return commands.push_back(random_.chance(0.8)
                                      ? Words{"MSET", key(), value(), key(), value()}
                                      : Words{"MSET", key(), value(), key()});
      case 10:
        return commands.push_back({one_of({"SETNX", "GETSET"}), key(), value()});
      case 11:
        return commands.push_back({"GETDEL", key()});
      case 12:
        return commands.push_back({"SETEX", key(), seconds(), value()});
      default:
        return commands.push_back({"PSETEX", key(), milliseconds(), value()});
    }
  }

  Words expire_command() {
    Words words;
    switch (random_.below(4)) {
      case 0:
        words = {"EXPIRE", key(), seconds()};
        break;
      case 1:
        words = {"PEXPIRE", key(), milliseconds()};
        break;
      case 2:
        words = {"EXPIREAT", key(),
                 one_of({"9000000000", "9000000001", "1", "-5", "x", "9223372036854775807"})};
        break;
      default:
        words = {"PEXPIREAT", key(), one_of({"9000000000000", "9000000000500", "1", "-5", "x"})};
    }
    for (uint64_t n = random_.below(3); n > 0; --n)
      words.push_back(one_of({"NX", "XX", "GT", "LT", "gt", "QQ"}));
    return words;
  }

  void add_key_command(std::vector<Words>& commands) {
    switch (random_.below(14)) {
      case 11:
        return commands.push_back(copy_command());
      case 12:
        return commands.push_back({"MOVE", key(), one_of({"0", "15", "16", "-1", "x"})});
      case 13:
        return commands.push_back(many("TOUCH", key(), &RedisCommandMaker::key));
      case 0:
        return commands.push_back(many(one_of({"DEL", "UNLINK"}), key(), &RedisCommandMaker::key));
      case 1:
        return commands.push_back(many("EXISTS", key(), &RedisCommandMaker::key));
      case 2:
        return commands.push_back({"TYPE", key()});
      case 3:
      case 4:
      case 5:
        return commands.push_back(expire_command());
      case 6:
      case 7:
        return commands.push_back({one_of({"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"}), key()});
      case 8:
        return commands.push_back({"PERSIST", key()});
      case 9:
        return commands.push_back({one_of({"RENAME", "RENAMENX"}), key(), key()});
      default:
        return commands.push_back(random_.chance(0.3) ? Words{"RANDOMKEY"}
                                                      : Words{"KEYS", one_of({"*", "[a-c]", "?"})});
    }
  }

  void add_list_command(std::vector<Words>& commands) {
    switch (random_.below(15)) {
      case 10:
        return commands.push_back(
            {"LINSERT", key(), one_of({"BEFORE", "after", "x"}), value(), value()});
      case 11:
        return commands.push_back(position_command());
      case 12:
        return commands.push_back({"RPOPLPUSH", key(), key()});
      case 13:
        return commands.push_back({"LMOVE", key(), key(), side(), side()});
      case 14:
        return commands.push_back(taking_command("LMPOP", {}, "LEFT", "RIGHT"));
      case 0:
      case 1:
      case 2:
        return commands.push_back(
            many(one_of({"LPUSH", "RPUSH"}), key(), &RedisCommandMaker::value));
      case 3:
        return commands.push_back(
            many(one_of({"LPUSHX", "RPUSHX"}), key(), &RedisCommandMaker::value));
      case 4:
        return commands.push_back({one_of({"LPOP", "RPOP"}), key()});
      case 5:
        return commands.push_back({one_of({"LPOP", "RPOP"}), key(), small_number()});
      case 6:
        return commands.push_back(random_.chance(0.3) ? Words{"LLEN", key()}
                                                      : Words{"LINDEX", key(), small_number()});
      case 7:
        return commands.push_back(
            {one_of({"LRANGE", "LTRIM"}), key(), small_number(), small_number()});
      case 8:
        return commands.push_back({"LSET", key(), small_number(), value()});
      default:
        return commands.push_back({"LREM", key(), small_number(), value()});
    }
  }

  // It never waits: the last of its keys is a list that has been given an element.
  void add_blocking_command(std::vector<Words>& commands) {
    if (random_.chance(0.7)) return add_list_command(commands);
    commands.push_back({"DEL", "always"});
    const std::string timeout = one_of({"0", "1", "0.5", "-1", "x"});
    if (random_.chance(0.4)) {
      commands.push_back({"ZADD", "always", "1.5", member()});
      if (random_.chance(0.5))
        return commands.push_back({one_of({"BZPOPMIN", "BZPOPMAX"}), key(), "always", timeout});
      return commands.push_back(
          {"BZMPOP", timeout, "2", key(), "always", one_of({"MIN", "MAX", "x"})});
    }
    commands.push_back({"RPUSH", "always", value()});
    switch (random_.below(4)) {
      case 0:
        return commands.push_back({"BLMOVE", "always", key(), side(), side(), timeout});
      case 1:
        return commands.push_back({"BRPOPLPUSH", "always", key(), timeout});
      case 2:
        return commands.push_back({"BLMPOP", timeout, "2", key(), "always", side()});
      default:
        return commands.push_back({one_of({"BLPOP", "BRPOP"}), key(), key(), "always", timeout});
    }
  }

  std::string side() { return one_of({"LEFT", "RIGHT", "left", "x"}); }
  // Sums that long double has exactly.
  std::string decimal() {
    return one_of({"0.5", "-0.25", "3", "1e3", "-2.5e-1", "0", "x", "", "1.5.5", " 1", "+7"});
  }
  // Whole numbers and halves: Redis 7.0 prints others with more digits than are needed.
  std::string score() {
    return one_of({"1", "2", "2.5", "-3", "0", "-0", "1e3", "inf", "-inf", "nan", "x", "1", "2"});
  }
  std::string score_bound() {
    return one_of({"-inf", "+inf", "(1", "1", "2", "(2.5", "x", "(", "3"});
  }
  std::string member_bound() {
    return one_of({"-", "+", "[m1", "(m2", "[m3", "(m4", "m1", "", "["});
  }

  Words getex_command() {
    switch (random_.below(5)) {
      case 0:
        return {"GETEX", key()};
      case 1:
        return {"GETEX", key(), one_of({"PERSIST", "persist", "NX", "KEEPTTL", "GET"})};
      case 2:
        return {"GETEX", key(), "EX", seconds()};
      case 3:
        return {"GETEX", key(), "PX", milliseconds()};
      default:
        return {"GETEX", key(), "PERSIST", "EX", seconds()};
    }
  }
  Words copy_command() {
    Words words = {"COPY", key(), key()};
    if (random_.chance(0.5)) words.push_back(one_of({"REPLACE", "replace", "x", "DB"}));
    if (random_.chance(0.2)) words.insert(words.end(), {"DB", one_of({"0", "99", "x"})});
    return words;
  }
  Words position_command() {
    Words words = {"LPOS", key(), value()};
    for (uint64_t n = random_.below(3); n > 0; --n) {
      words.push_back(one_of({"RANK", "COUNT", "MAXLEN", "x"}));
      words.push_back(small_number());
    }
    return words;
  }
  // LMPOP, ZMPOP.
  Words taking_command(std::string name, Words before, std::string first, std::string last) {
    Words words = {std::move(name)};
    words.insert(words.end(), before.begin(), before.end());
    words.insert(words.end(), {one_of({"2", "2", "2", "1", "0", "9", "x"}), key(), key(),
                               one_of({first, last, first, "x"})});
    if (random_.chance(0.5)) words.insert(words.end(), {one_of({"COUNT", "x"}), small_number()});
    return words;
  }

  std::string bit_offset() {
    return one_of({"0", "1", "7", "8", "9", "30", "100", "-1", "x", "#1", "#3"});
  }
  Words field_operation() {
    const std::string type =
        one_of({"u1", "u4", "i5", "u8", "i8", "i16", "u63", "i64", "u64", "x"});
    switch (random_.below(4)) {
      case 0:
        return {"GET", type, bit_offset()};
      case 1:
        return {"SET", type, bit_offset(), small_number()};
      case 2:
        return {"INCRBY", type, bit_offset(),
                one_of({"1", "-1", "100", "-100", "9223372036854775807", "x"})};
      default:
        return {"OVERFLOW", one_of({"WRAP", "SAT", "FAIL", "sat", "x"})};
    }
  }
  void add_bit_command(std::vector<Words>& commands) {
    Words words;
    switch (random_.below(8)) {
      case 0:
        return commands.push_back({"SETBIT", key(), bit_offset(), one_of({"0", "1", "1", "2"})});
      case 1:
        return commands.push_back({"GETBIT", key(), bit_offset()});
      case 2:
        words = {"BITCOUNT", key()};
        break;
      case 3:
        words = {"BITPOS", key(), one_of({"0", "1", "2"})};
        break;
      case 4:
        return commands.push_back(
            {"BITOP", one_of({"AND", "OR", "xor", "NOT", "x"}), key(), key(), key()});
      case 5:
        return commands.push_back({"BITOP", "NOT", key(), key()});
      default:
        words = {one_of({"BITFIELD", "BITFIELD", "BITFIELD_RO"}), key()};
        for (uint64_t n = random_.below(4); n > 0; --n) {
          const Words more = field_operation();
          words.insert(words.end(), more.begin(), more.end());
        }
        return commands.push_back(std::move(words));
    }
    for (uint64_t n = random_.below(3); n > 0; --n) words.push_back(small_number());
    if (random_.chance(0.3)) words.push_back(one_of({"BIT", "BYTE", "x"}));
    if (words.size() == 3 && words[0] == "BITCOUNT")
      words.push_back("-1");  // only Valkey needs none
    commands.push_back(std::move(words));
  }

  void add_combining_command(std::vector<Words>& commands) {
    const std::string plain = one_of({"SINTER", "SUNION", "SDIFF"});
    switch (random_.below(8)) {
      case 0:
        return commands.push_back({plain, key(), key()});
      case 1:
        return commands.push_back({plain, key(), key(), key()});
      case 2:
        return commands.push_back({plain + "STORE", key(), key(), key()});
      case 3:
        return commands.push_back({"SINTERCARD", one_of({"2", "1", "0", "5", "x"}), key(), key()});
      case 4:
        return commands.push_back({"SINTERCARD", "2", key(), key(), "LIMIT", small_number()});
      case 5:
        return commands.push_back({"ZINTERCARD", "2", key(), key(), "LIMIT", small_number()});
      default:
        return commands.push_back(sorted_combination());
    }
  }
  Words sorted_combination() {
    const bool store = random_.chance(0.5);
    const std::string name = one_of({"ZUNION", "ZINTER", "ZDIFF"});
    Words words = {name + (store ? "STORE" : "")};
    if (store) words.push_back(key());
    words.insert(words.end(), {one_of({"2", "2", "2", "1", "0", "x"}), key(), key()});
    if (random_.chance(0.4)) words.insert(words.end(), {"WEIGHTS", score(), score()});
    if (random_.chance(0.4))
      words.insert(words.end(), {"AGGREGATE", one_of({"SUM", "MIN", "max", "x"})});
    if (random_.chance(0.4)) words.push_back("WITHSCORES");
    return words;
  }

  Words zadd_command() {
    Words words = {"ZADD", key()};
    for (uint64_t n = random_.below(3); n > 0; --n)
      words.push_back(one_of({"NX", "XX", "GT", "LT", "CH", "INCR", "ch"}));
    for (uint64_t n = 1 + random_.below(3); n > 0; --n) {
      words.push_back(score());
      words.push_back(member());
    }
    return words;
  }

  void add_sorted_set_command(std::vector<Words>& commands) {
    switch (random_.below(14)) {
      default:
        return commands.push_back(zadd_command());
      case 5:
        return commands.push_back({"ZINCRBY", key(), score(), member()});
      case 6:
        return commands.push_back(many("ZREM", key(), &RedisCommandMaker::member));
      case 7:
        return commands.push_back({"ZCARD", key()});
      case 8:
        return commands.push_back({one_of({"ZSCORE", "ZRANK", "ZREVRANK"}), key(), member()});
      case 9:
        return commands.push_back(many("ZMSCORE", key(), &RedisCommandMaker::member));
      case 10:
        return commands.push_back({one_of({"ZPOPMIN", "ZPOPMAX"}), key()});
      case 11:
        return commands.push_back({one_of({"ZPOPMIN", "ZPOPMAX"}), key(), small_number()});
      case 12:
        return commands.push_back(taking_command("ZMPOP", {}, "MIN", "MAX"));
    }
  }

  void add_range_command(std::vector<Words>& commands) {
    const auto with_options = [&](Words words) {
      if (random_.chance(0.4)) words.push_back("WITHSCORES");
      if (random_.chance(0.3)) words.insert(words.end(), {"LIMIT", small_number(), small_number()});
      commands.push_back(std::move(words));
    };
    switch (random_.below(10)) {
      case 0:
        return with_options({"ZRANGE", key(), small_number(), small_number()});
      case 1:
        return with_options({"ZRANGE", key(), score_bound(), score_bound(), "BYSCORE"});
      case 2:
        return with_options({"ZRANGE", key(), score_bound(), score_bound(), "BYSCORE", "REV"});
      case 3:
        return with_options({"ZREVRANGE", key(), small_number(), small_number()});
      case 4:
        return with_options(
            {one_of({"ZRANGEBYSCORE", "ZREVRANGEBYSCORE"}), key(), score_bound(), score_bound()});
      case 5:
        return commands.push_back({"ZRANGESTORE", key(), key(), small_number(), small_number()});
      case 6:
        return commands.push_back({"ZRANGESTORE", key(), key(), score_bound(), score_bound(),
                                   "BYSCORE", "LIMIT", "0", small_number()});
      case 7:
        return commands.push_back({"ZREMRANGEBYRANK", key(), small_number(), small_number()});
      case 8:
        return commands.push_back({"ZREMRANGEBYSCORE", key(), score_bound(), score_bound()});
      default:
        return commands.push_back({"ZCOUNT", key(), score_bound(), score_bound()});
    }
  }

  void add_hash_command(std::vector<Words>& commands) {
    switch (random_.below(12)) {
      case 10:
        return commands.push_back({"HINCRBYFLOAT", "decimals", member(), decimal()});
      case 11:
        return commands.push_back({"HSTRLEN", key(), member()});
      case 0:
      case 1:
      case 2:
        return commands.push_back(pairs(one_of({"HSET", "HMSET"}), key()));
      case 3:
        return commands.push_back({one_of({"HGET", "HEXISTS"}), key(), member()});
      case 4:
        return commands.push_back(many("HMGET", key(), &RedisCommandMaker::member));
      case 5:
        return commands.push_back(many("HDEL", key(), &RedisCommandMaker::member));
      case 6:
        return commands.push_back({"HGETALL", key()});
      case 7:
        return commands.push_back({one_of({"HLEN", "HKEYS", "HVALS"}), key()});
      case 8:
        return commands.push_back({"HINCRBY", key(), member(), value()});
      default:
        return commands.push_back({"HSETNX", key(), member(), value()});
    }
  }

  void add_set_command(std::vector<Words>& commands) {
    switch (random_.below(8)) {
      case 6:
        return commands.push_back({"SMOVE", key(), key(), member()});
      case 7:  // all of them: which ones go is chance
        return commands.push_back({"SPOP", key(), one_of({"100", "0", "-1", "x"})});
      case 0:
      case 1:
        return commands.push_back(many("SADD", key(), &RedisCommandMaker::member));
      case 2:
        return commands.push_back(many("SREM", key(), &RedisCommandMaker::member));
      case 3:
        return commands.push_back({"SISMEMBER", key(), member()});
      case 4:
        return commands.push_back(many("SMISMEMBER", key(), &RedisCommandMaker::member));
      default:
        return commands.push_back({one_of({"SMEMBERS", "SCARD"}), key()});
    }
  }

  Random random_;
};

}  // namespace coterie::state
