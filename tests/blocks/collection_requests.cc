// See collection_requests.h.
#include "tests/blocks/collection_requests.h"

#include <sstream>

#include <fmt/format.h>

namespace coterie::state::blocks {

namespace {

// All keys have one slot. A word that begins with @ is drawn, and @*WORDS stands for many of those.
constexpr const char* growing_forms[] = {
    "lpush @l @*n",        "rpush @l @*n",
    "rpush {c}same @*x",   "hset @h @*nn",
    "sadd @s @*n",         "zadd @z @*sn",
    "zadd {c}names @*0n",  "hsetex @h PX @t FIELDS 2 @n @n @n @n",
    "setbit {c}bits @b 1", "geoadd {c}places @g @g @n @g @g @n"};
constexpr const char* other_forms[] = {"lpop @l @c",
                                       "rpop @l @c",
                                       "lpop {c}same @c",
                                       "lpush {c}same x",
                                       "lmove @l @l LEFT RIGHT",
                                       "lmpop 2 @l @l RIGHT COUNT @c",
                                       "lrange @l @r @r",
                                       "lindex @l @r",
                                       "lset @l @r @n",
                                       "linsert @l BEFORE @n @n",
                                       "lrem @l -2 @n",
                                       "lpos @l @n RANK -1 COUNT 0",
                                       "ltrim @l @c -9",
                                       "ltrim {c}l1 @r @r",
                                       "llen @l",
                                       "hget @h @n",
                                       "hmget @h @n @n @n @n @n @n",
                                       "hdel @h @n @n @n",
                                       "hincrby @h @n 1",
                                       "hgetall @h",
                                       "hlen @h",
                                       "hscan @h @u COUNT @c",
                                       "hrandfield @h @c WITHVALUES",
                                       "hpexpire @h @t FIELDS 3 @n @n @n",
                                       "hpexpireat @h 90000 FIELDS 3 @n @n @n",
                                       "hpersist @h FIELDS 2 @n @n",
                                       "hpttl @h FIELDS 2 @n @n",
                                       "hgetdel @h FIELDS 1 @n",
                                       "srem @s @n @n @n",
                                       "smismember @s @n @n",
                                       "spop @s @c",
                                       "srandmember @s @c",
                                       "smove @s @s @n",
                                       "sscan @s @u COUNT @c",
                                       "sinter @s @s",
                                       "sintercard 2 @s @s LIMIT @c",
                                       "sdiffstore {c}result @s @s",
                                       "sunionstore {c}result @s @s",
                                       "zincrby @z @q @n",
                                       "zrem @z @n @n",
                                       "zrem {c}names @n @n",
                                       "zscore @z @n",
                                       "zrank @z @n WITHSCORE",
                                       "zrevrank {c}names @n",
                                       "zrange @z @r @r REV WITHSCORES",
                                       "zrangebyscore @z @q @q LIMIT @c @c",
                                       "zcount @z @q @q",
                                       "zrangebylex {c}names @[ @[ LIMIT 0 @c",
                                       "zlexcount {c}names @[ @[",
                                       "zlexcount @z @[ @[",
                                       "zpopmin @z @c",
                                       "zpopmax @z",
                                       "zremrangebyscore @z 7 7",
                                       "zremrangebyrank @z 40 50",
                                       "zrangestore {c}result @z @r @r",
                                       "zinterstore {c}result 2 @z @s",
                                       "zintercard 2 @z @z",
                                       "zunion 2 @z @z",
                                       "zscan @z @u COUNT @c",
                                       "geosearch {c}places FROMLONLAT @g @g BYRADIUS 500 km ASC",
                                       "sort @l ALPHA LIMIT @c @c",
                                       "sort @s ALPHA GET {c}h0->* GET #",
                                       "getbit {c}bits @b",
                                       "bitcount {c}bits",
                                       "getrange {c}bits 60000 140000",
                                       "append {c}bits @n",
                                       "digest {c}bits",
                                       "dump @h",
                                       "dump @z",
                                       "copy @z {c}result REPLACE",
                                       "object encoding @l"};

}  // namespace

std::vector<std::string> CollectionRequests::next() {
  std::istringstream form(random_.chance(0.3)
                              ? growing_forms[random_.below(std::size(growing_forms))]
                              : other_forms[random_.below(std::size(other_forms))]);
  std::vector<std::string> words;
  for (std::string word; form >> word;) expand(word, words);
  return words;
}

// Some are short, some share more than a stored leaf's prefix, and a few exceed a block.
std::string CollectionRequests::name() {
  const int64_t number = random_.between(0, names_);
  if (number % 97 == 0) return std::to_string(number) + std::string(3'000, 'v');
  if (number % 3 == 0) return std::string(60, 'p') + std::to_string(number);
  return fmt::format("{}{}", number, std::string(static_cast<size_t>(number % 40), 'n'));
}

void CollectionRequests::expand(const std::string& word, std::vector<std::string>& out) {
  const auto number = [&](int64_t least, int64_t most) {
    out.push_back(std::to_string(random_.between(least, most)));
  };
  if (word[0] != '@') return out.push_back(word);
  if (word[1] == '*') {
    for (int64_t left = random_.between(1, names_ / 20); left > 0; --left) {
      for (const char part : word.substr(2))
        expand(part == 'n' ? "@n" : part == 's' ? "@q" : std::string(1, part), out);
    }
    return;
  }
  switch (word[1]) {
    case 'n':
      return out.push_back(name());
    case '[':
      return out.push_back((random_.chance(0.5) ? "[" : "(") + name());
    case 'q':  // a score; many are equal
      return number(0, random_.chance(0.5) ? 9 : 1'000);
    case 'c':
      return number(1, 20);
    case 'r':
      return number(-names_, names_);
    case 't':
      return number(1, 2'000);
    case 'b':
      return number(0, 8'000'000);
    case 'g':
      return number(0, 20);
    case 'u':  // a cursor
      return number(0, int64_t{1} << 53);
    default:
      return out.push_back(fmt::format("{{c}}{}{}", word[1], random_.below(2)));
  }
}

}  // namespace coterie::state::blocks
