// For tests only: random commands on streams, right and wrong. Few keys, groups and ids, so that
// they meet.
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::state {

class RedisStreamMaker {
 public:
  using Words = std::vector<std::string>;

  explicit RedisStreamMaker(Random& random) : random_(random) {}

  // One that Redis 7 has, that does not wait, and whose effect does not depend on the clock.
  Words next() {
    Words words = sometimes_damaged(well_formed());
    const bool reads = words[0] == "XREAD" || words[0] == "XREADGROUP";
    return reads && std::ranges::count(words, "+") > 0 ? next() : words;  // Redis 7.4 brought it
  }

  // The same, or one that Redis 8.8 has. With CLAIM it asks for entries that were idle for so long.
  Words next_of_redis_8(const std::string& idle_ms) {
    if (random_.chance(0.7)) return next();
    const Words references = {one_of({"KEEPREF", "DELREF", "ACKED", "acked"})};
    const Words ids = {"IDS", "3", id(), id(), id()};
    switch (random_.below(8)) {
      case 0:
        return sometimes_damaged(with(with({"XDELEX", key()}, 0.8, {references}), 1, {ids}));
      case 1:
        return sometimes_damaged(
            with(with({"XACKDEL", key(), group()}, 0.8, {references}), 1, {ids}));
      case 2:
        return sometimes_damaged(with({"XTRIM", key()}, 1, {trim(), references}));
      case 3:
        return with_fields(with({"XADD", key()}, 1, {references, trim(), {std::to_string(++ms_)}}));
      case 4:
        return read({"XREAD"}, "+");
      case 5:
        return read({"XREADGROUP", "GROUP", group(), consumer(), "CLAIM", idle_ms}, ">");
      default:
        return sometimes_damaged(
            with(with({"XNACK", key(), group(), one_of({"SILENT", "FAIL", "FATAL"})}, 1, {ids}),
                 0.2, {{"RETRYCOUNT", count()}, {"FORCE"}}));
    }
  }

  // The others too.
  Words beyond_comparison() {
    const std::string wait = one_of({"0", "300"});
    switch (random_.below(16)) {
      case 0:
        return with_fields({"XADD", key(), "IDMP", consumer(), count(), "*"});
      case 1:
        return with_fields({"XADD", key(), "IDMPAUTO", consumer(), "MAXLEN", "40", "*"});
      case 2:
        return {"XCFGSET", key(), one_of({"IDMP-DURATION", "IDMP-MAXSIZE"}), "3"};
      case 3:
        return {"XREAD", "BLOCK", wait, "STREAMS", key(), key(), "$", "$"};
      case 4:
        return {"XREADGROUP", "GROUP", group(), consumer(), "BLOCK", wait, "STREAMS", key(), ">"};
      case 5:
        return {"XAUTOCLAIM", key(), group(), consumer(), "50", "-"};
      case 6:
        return random_.chance(0.1) ? Words{"PEXPIRE", key(), "100"} : Words{"PERSIST", key()};
      default:
        return next();
    }
  }

 private:
  Words sometimes_damaged(Words words) {
    const size_t name_words = words[0] == "XGROUP" || words[0] == "XINFO" ? 2 : 1;
    if (random_.chance(0.02)) words.push_back(odd_word());
    if (random_.chance(0.02) && words.size() > name_words) words.pop_back();
    if (random_.chance(0.06) && words.size() > name_words)
      words[name_words + random_.below(words.size() - name_words)] = odd_word();
    return words;
  }
  std::string one_of(std::initializer_list<const char*> choices) {
    return choices.begin()[random_.below(choices.size())];
  }
  std::string key() { return one_of({"x1", "x1", "x1", "x2"}); }
  std::string group() { return one_of({"g", "g", "g", "group with a long name"}); }
  std::string consumer() { return one_of({"ann", "consumer 1", "consumer 2", "\xff"}); }
  std::string count() { return one_of({"1", "2", "3", "5", "20", "0"}); }
  std::string idle() { return one_of({"0", "0", "0", "5000000"}); }
  std::string id() {
    return std::to_string(ms_ - random_.below(10)) + one_of({"", "-0", "-1", "-2"});
  }
  std::string bound(const char* end) {
    return random_.chance(0.5) ? end : one_of({"", "("}) + id();
  }
  std::string odd_word() {
    return one_of({"",
                   "x",
                   "-1",
                   "0",
                   "0-0",
                   "(0-0",
                   "-",
                   "+",
                   "(",
                   "(+",
                   "$",
                   ">",
                   "~",
                   "=",
                   "1-",
                   "1-2-3",
                   "1--2",
                   "1-2-*",
                   "0-*",
                   "+7-007",
                   " 7",
                   "text",
                   "COUNT",
                   "LIMIT",
                   "NOACK",
                   "MINID",
                   "-9223372036854775808",
                   "18446744073709551616",
                   "9-18446744073709551615",
                   "18446744073709551615-18446744073709551615",
                   "(18446744073709551615-18446744073709551615"});
  }
  std::string value() {
    if (random_.chance(0.1)) return std::string(random_.below(300), 'v');
    if (random_.chance(0.5))
      return std::to_string(static_cast<int64_t>(random_.next()) >> random_.below(64));
    return one_of({"", "v", "007", "-0", "line\r\nbreak"});
  }

  // Each option with that probability.
  Words with(Words words, double probability, std::initializer_list<Words> options) {
    for (const Words& option : options) {
      if (random_.chance(probability)) words.insert(words.end(), option.begin(), option.end());
    }
    return words;
  }
  Words with_fields(Words words) {
    words.insert(words.end(), {"f", value()});
    return with(std::move(words), 0.2, {{value(), value()}});
  }
  Words trim() {
    Words words = {"MAXLEN", one_of({"=", "~", "~"}), std::to_string(random_.below(40))};
    if (random_.chance(0.3)) words = {"MINID", words[1], id()};
    return with(std::move(words), 0.2, {{"LIMIT", count()}});
  }
  Words add() {
    ms_ += random_.below(2);
    Words words = with({"XADD", key()}, 0.1, {{"NOMKSTREAM"}, trim()});
    words.push_back(std::to_string(ms_) + one_of({"-*", "-*", "-*", "-2", ""}));
    return with_fields(std::move(words));
  }
  Words read(Words words, const char* usual_id) {
    const auto from = [&] { return random_.chance(0.7) ? usual_id : id(); };
    const Words streams = random_.chance(0.7) ? Words{"STREAMS", key(), from()}
                                              : Words{"STREAMS", key(), key(), from(), from()};
    words = with(std::move(words), 0.7, {{"COUNT", count()}});
    return with(std::move(words), 1, {streams});
  }

  Words well_formed() {
    if (random_.chance(0.3)) return add();
    if (random_.chance(0.6)) return about_groups();
    switch (random_.below(9)) {
      case 0:
        return {"XLEN", key()};
      case 1:
        return with({"XRANGE", key(), bound("-"), bound("+")}, 0.5, {{"COUNT", count()}});
      case 2:
        return with({"XREVRANGE", key(), bound("+"), bound("-")}, 0.5, {{"count", count()}});
      case 3:
        return {"XDEL", key(), id(), id()};
      case 4:
        return with({"XTRIM", key()}, 1, {trim()});
      case 5:
        return with({"XSETID", key(), random_.chance(0.5) ? id() : std::to_string(++ms_)}, 0.2,
                    {{"ENTRIESADDED", count()}, {"MAXDELETEDID", id()}});
      case 6:
        return read({"XREAD"}, random_.chance(0.3) ? "$" : "0");
      case 7:
        return with({"XINFO", "STREAM", key()}, 0.5, {{"FULL"}, {"COUNT", count()}});
      default:
        if (random_.chance(0.8)) return {"TYPE", key()};
        return random_.chance(0.5) ? Words{"DEL", "x2"} : Words{"COPY", "x1", "x2", "REPLACE"};
    }
  }

  Words about_groups() {
    const std::string start = random_.chance(0.5) ? id() : one_of({"$", "0"});
    switch (random_.below(14)) {
      case 0:
      case 1:
        return with({"XGROUP", "CREATE", key(), group(), start}, 0.3,
                    {{"MKSTREAM"}, {"ENTRIESREAD", count()}});
      case 2:
        if (random_.chance(0.2)) return {"XGROUP", "DESTROY", key(), group()};
        return with({"XGROUP", "SETID", key(), group(), start}, 0.3, {{"ENTRIESREAD", count()}});
      case 3:
        return {"XGROUP", one_of({"CREATECONSUMER", "DELCONSUMER"}), key(), group(), consumer()};
      case 4:
        return {"XACK", key(), group(), id(), id()};
      case 5:
        return with({"XCLAIM", key(), group(), consumer(), idle(), id(), id()}, 0.2,
                    {{"FORCE"},
                     {"JUSTID"},
                     {"IDLE", "9000000"},
                     {"TIME", "5"},
                     {"RETRYCOUNT", count()},
                     {"LASTID", id()}});
      case 6:
        return with({"XAUTOCLAIM", key(), group(), consumer(), idle(), bound("-")}, 0.5,
                    {{"COUNT", count()}, {"JUSTID"}});
      case 7:
        return {"XPENDING", key(), group()};
      case 8: {
        Words words = with({"XPENDING", key(), group()}, 0.4, {{"IDLE", idle()}});
        words.insert(words.end(), {bound("-"), bound("+"), count()});
        return with(std::move(words), 0.4, {{consumer()}});
      }
      case 9:
        return {"XINFO", "GROUPS", key()};
      case 10:
        return {"XINFO", "CONSUMERS", key(), group()};
      default:
        return read(with({"XREADGROUP", "GROUP", group(), consumer()}, 0.1, {{"NOACK"}}), ">");
    }
  }

  Random& random_;
  uint64_t ms_ = 10;  // of the newest ids
};

}  // namespace coterie::state
