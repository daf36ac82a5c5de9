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
        return commands.push_back(any_bit_command());
      case 0:
        return commands.push_back(any_string_command());
      case 1:
        return commands.push_back(any_key_command());
      case 2:
        return commands.push_back(any_list_command());
      case 3:
        return add_blocking_command(commands);
      case 4:
        return commands.push_back(any_hash_command());
      case 5:
        return commands.push_back(any_set_command());
      case 6:
        return commands.push_back(any_combining_command());
      case 7:
        return commands.push_back(any_sorted_set_command());
      default:
        return commands.push_back(any_range_command());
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

  Words any_string_command() {
    switch (random_.below(20)) {
      case 14:
        return {one_of({"GETRANGE", "SUBSTR"}), key(), small_number(), small_number()};
      case 15:
        return {"SETRANGE", key(), small_number(), value()};
      case 16:
        return {"MSETNX", key(), value(), key(), value()};
      case 17:
        return {"INCRBYFLOAT", "decimal", decimal()};
      case 18:
      case 19:
        return getex_command();
      case 0:
      case 1:
      case 2:
        return set_command();
      case 3:
        return {"GET", key()};
      case 4:
        return {one_of({"INCR", "DECR"}), key()};
      case 5:
        return {one_of({"INCRBY", "DECRBY"}), key(), value()};
      case 6:
        return {"APPEND", key(), value()};
      case 7:
        return {"STRLEN", key()};
      case 8:
        return many("MGET", key(), &RedisCommandMaker::key);
      case 9:
        return random_.chance(0.8) ? Words{"MSET", key(), value(), key(), value()}
                                   : Words{"MSET", key(), value(), key()};
      case 10:
        return {one_of({"SETNX", "GETSET"}), key(), value()};
      case 11:
        return {"GETDEL", key()};
      case 12:
        return {"SETEX", key(), seconds(), value()};
      default:
        return {"PSETEX", key(), milliseconds(), value()};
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

  Words any_key_command() {
    switch (random_.below(14)) {
      case 11:
        return copy_command();
      case 12:
        return {"MOVE", key(), one_of({"0", "15", "16", "-1", "x"})};
      case 13:
        return many("TOUCH", key(), &RedisCommandMaker::key);
      case 0:
        return many(one_of({"DEL", "UNLINK"}), key(), &RedisCommandMaker::key);
      case 1:
        return many("EXISTS", key(), &RedisCommandMaker::key);
      case 2:
        return {"TYPE", key()};
      case 3:
      case 4:
      case 5:
        return expire_command();
      case 6:
      case 7:
        return {one_of({"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"}), key()};
      case 8:
        return {"PERSIST", key()};
      case 9:
        return {one_of({"RENAME", "RENAMENX"}), key(), key()};
      default:
        return random_.chance(0.3) ? Words{"RANDOMKEY"}
                                   : Words{"KEYS", one_of({"*", "[a-c]", "?"})};
    }
  }

  Words any_list_command() {
    switch (random_.below(15)) {
      case 10:
        return {"LINSERT", key(), one_of({"BEFORE", "after", "x"}), value(), value()};
      case 11:
        return position_command();
      case 12:
        return {"RPOPLPUSH", key(), key()};
      case 13:
        return {"LMOVE", key(), key(), side(), side()};
      case 14:
        return taking_command("LMPOP", "LEFT", "RIGHT");
      case 0:
      case 1:
      case 2:
        return many(one_of({"LPUSH", "RPUSH"}), key(), &RedisCommandMaker::value);
      case 3:
        return many(one_of({"LPUSHX", "RPUSHX"}), key(), &RedisCommandMaker::value);
      case 4:
        return {one_of({"LPOP", "RPOP"}), key()};
      case 5:
        return {one_of({"LPOP", "RPOP"}), key(), small_number()};
      case 6:
        return random_.chance(0.3) ? Words{"LLEN", key()} : Words{"LINDEX", key(), small_number()};
      case 7:
        return {one_of({"LRANGE", "LTRIM"}), key(), small_number(), small_number()};
      case 8:
        return {"LSET", key(), small_number(), value()};
      default:
        return {"LREM", key(), small_number(), value()};
    }
  }

  // It never waits: the last of its keys is a list that has been given an element.
  void add_blocking_command(std::vector<Words>& commands) {
    if (random_.chance(0.7)) return commands.push_back(any_list_command());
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
  Words taking_command(std::string name, std::string first, std::string last) {
    Words words = {std::move(name), one_of({"2", "2", "2", "1", "0", "9", "x"}), key(), key(),
                   one_of({first, last, first, "x"})};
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
  Words any_bit_command() {
    Words words;
    switch (random_.below(8)) {
      case 0:
        return {"SETBIT", key(), bit_offset(), one_of({"0", "1", "1", "2"})};
      case 1:
        return {"GETBIT", key(), bit_offset()};
      case 2:
        words = {"BITCOUNT", key()};
        break;
      case 3:
        words = {"BITPOS", key(), one_of({"0", "1", "2"})};
        break;
      case 4:
        return {"BITOP", one_of({"AND", "OR", "xor", "NOT", "x"}), key(), key(), key()};
      case 5:
        return {"BITOP", "NOT", key(), key()};
      default:
        words = {one_of({"BITFIELD", "BITFIELD", "BITFIELD_RO"}), key()};
        for (uint64_t n = random_.below(4); n > 0; --n) {
          const Words more = field_operation();
          words.insert(words.end(), more.begin(), more.end());
        }
        return words;
    }
    for (uint64_t n = random_.below(3); n > 0; --n) words.push_back(small_number());
    if (random_.chance(0.3)) words.push_back(one_of({"BIT", "BYTE", "x"}));
    if (words.size() == 3 && words[0] == "BITCOUNT")
      words.push_back("-1");  // only Valkey needs none
    return words;
  }

  Words any_combining_command() {
    const std::string plain = one_of({"SINTER", "SUNION", "SDIFF"});
    switch (random_.below(8)) {
      case 0:
        return {plain, key(), key()};
      case 1:
        return {plain, key(), key(), key()};
      case 2:
        return {plain + "STORE", key(), key(), key()};
      case 3:
        return {"SINTERCARD", one_of({"2", "1", "0", "5", "x"}), key(), key()};
      case 4:
        return {"SINTERCARD", "2", key(), key(), "LIMIT", small_number()};
      case 5:
        return {"ZINTERCARD", "2", key(), key(), "LIMIT", small_number()};
      default:
        return sorted_combination();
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

  Words any_sorted_set_command() {
    switch (random_.below(14)) {
      default:
        return zadd_command();
      case 5:
        return {"ZINCRBY", key(), score(), member()};
      case 6:
        return many("ZREM", key(), &RedisCommandMaker::member);
      case 7:
        return {"ZCARD", key()};
      case 8:
        return {one_of({"ZSCORE", "ZRANK", "ZREVRANK"}), key(), member()};
      case 9:
        return many("ZMSCORE", key(), &RedisCommandMaker::member);
      case 10:
        return {one_of({"ZPOPMIN", "ZPOPMAX"}), key()};
      case 11:
        return {one_of({"ZPOPMIN", "ZPOPMAX"}), key(), small_number()};
      case 12:
        return taking_command("ZMPOP", "MIN", "MAX");
    }
  }

  Words any_range_command() {
    const auto with_options = [&](Words words) {
      if (random_.chance(0.4)) words.push_back("WITHSCORES");
      if (random_.chance(0.3)) words.insert(words.end(), {"LIMIT", small_number(), small_number()});
      return words;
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
        return {"ZRANGESTORE", key(), key(), small_number(), small_number()};
      case 6:
        return {"ZRANGESTORE", key(),   key(), score_bound(), score_bound(),
                "BYSCORE",     "LIMIT", "0",   small_number()};
      case 7:
        return {"ZREMRANGEBYRANK", key(), small_number(), small_number()};
      case 8:
        return {"ZREMRANGEBYSCORE", key(), score_bound(), score_bound()};
      default:
        return {"ZCOUNT", key(), score_bound(), score_bound()};
    }
  }

  Words any_hash_command() {
    switch (random_.below(12)) {
      case 10:
        return {"HINCRBYFLOAT", "decimals", member(), decimal()};
      case 11:
        return {"HSTRLEN", key(), member()};
      case 0:
      case 1:
      case 2:
        return pairs(one_of({"HSET", "HMSET"}), key());
      case 3:
        return {one_of({"HGET", "HEXISTS"}), key(), member()};
      case 4:
        return many("HMGET", key(), &RedisCommandMaker::member);
      case 5:
        return many("HDEL", key(), &RedisCommandMaker::member);
      case 6:
        return {"HGETALL", key()};
      case 7:
        return {one_of({"HLEN", "HKEYS", "HVALS"}), key()};
      case 8:
        return {"HINCRBY", key(), member(), value()};
      default:
        return {"HSETNX", key(), member(), value()};
    }
  }

  Words any_set_command() {
    switch (random_.below(8)) {
      case 6:
        return {"SMOVE", key(), key(), member()};
      case 7:  // all of them: which ones go is chance
        return {"SPOP", key(), one_of({"100", "0", "-1", "x"})};
      case 0:
      case 1:
        return many("SADD", key(), &RedisCommandMaker::member);
      case 2:
        return many("SREM", key(), &RedisCommandMaker::member);
      case 3:
        return {"SISMEMBER", key(), member()};
      case 4:
        return many("SMISMEMBER", key(), &RedisCommandMaker::member);
      default:
        return {one_of({"SMEMBERS", "SCARD"}), key()};
    }
  }

  Random random_;
};

}  // namespace coterie::state
