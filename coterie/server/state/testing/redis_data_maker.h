// For tests only: commands on HyperLogLogs and places, SORT, LCS, RESTORE and others for the
// differential test (redis_command_maker.h) and the random log. Each is made from a pattern.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {

class RedisDataMaker {
 public:
  using Words = std::vector<std::string>;

  explicit RedisDataMaker(Random& random) : random_(random) {}

  // Appends one command, or a few that belong together.
  void add(std::vector<Words>& commands) {
    for (const std::string& pattern : split_at(patterns[random_.below(std::size(patterns))], ';'))
      expand(pattern, commands.emplace_back());
  }

 private:
  // a|b is one of both, ?a is there half of the time, a,b are two words, $name is drawn below.
  // Where Redis leaves an order free nothing depends on it: no two places or weights are equal.
  static constexpr const char* patterns[] = {
      "PFADD $sketch ?$number ?$text ?$many",
      "PFADD $sketch $many;GET $sketch",
      "PFCOUNT $sketch ?$sketch",
      "SET|RPUSH not-a-sketch|not-a-map x",
      "PFMERGE $sketch ?$sketch ?$sketch",
      "PFDEBUG ENCODING|DECODE|decode|TODENSE|x $sketch",
      ("PFADD damaged $text;APPEND,damaged,x|SETRANGE,damaged,4,x;PFCOUNT|PFMERGE damaged;DEL "
       "damaged"),
      "GEOADD $map ?NX|XX|CH|ch ?CH|XX $point $place ?$point,$place|x",
      "GEOADD $map $point $place $point $place $point $place",
      "GEOADD edges $edge|$far p $far q;GEOPOS|GEOHASH|ZMSCORE edges p q;GEODIST edges p q",
      "GEOPOS|GEOHASH $map ?$place ?$place",
      "GEODIST $map $place $place ?$unit|km,x",
      "GEOSEARCH $map $center $shape $order ?$detail ?$detail",
      "GEOSEARCH $map ?$center ?$center ?$shape ?$shape ASC ASC ASC ASC ASC ?ANY|STOREDIST|COUNT",
      "GEOSEARCHSTORE $map $map $center $shape ?$order|$detail",
      "GEOSEARCHSTORE near $map $center $shape STOREDIST;ZRANGE near 0 -1;DEL near",
      "GEORADIUS|GEORADIUS_RO $map $point $size $unit $order ?$detail ?STORE,$map",
      "GEORADIUSBYMEMBER|GEORADIUSBYMEMBER_RO $map $place $size $unit $order ?$detail ?STORE,near",
      "RPUSH,ids|SADD,id-set|ZADD,id-zset,$number $id;RPUSH ids $id;LTRIM ids -9 -1",
      "SET w1|w2|w3|w10 $number|$number|x;HSET o1|o2|o3 f $number",
      "SORT|SORT_RO $ids ?ALPHA|BY,w*|BY,o*->f ?ASC|DESC ?$limit ?$get ?$get ?STORE,sorted|x|GET",
      "SORT|SORT_RO ids|id-zset BY nosort ?DESC ?$limit ?$get",
      "SORT $ids BY nosort ?DESC ?$limit STORE sorted;LRANGE sorted 0 -1",
      ("MSET left $text right $text;LCS left|left|ids right|right|none ?LEN|IDX "
       "?IDX|x|WITHMATCHLEN "
       "?MINMATCHLEN,$integer"),
      ("RESTORE|RESTORE-ASKING restored 0|0|900000|-1|x $payload|$payload|x ?REPLACE "
       "?REPLACE|ABSTTL ?IDLETIME,$integer|FREQ,$integer|FREQ,1,IDLETIME,1;GET restored"),
      "DUMP restored|sorted|$map",
      "SET object $number|$text;OBJECT ENCODING object|none;OBJECT REFCOUNT ids|none",
      "SWAPDB 0|1|15|15|16|-1|x 1|15|15|16|x|4294967296;DBSIZE",
      "ZADD names 0 $place 0 $place;ZRANGEBYLEX|ZREVRANGEBYLEX names $bound $bound ?$limit",
      "ZLEXCOUNT|ZREMRANGEBYLEX names $bound $bound",
      "SADD,one-set,m|HSET,one-hash,m,v|ZADD,one-zset,2,m",
      "TIME|FLUSHDB,x|FLUSHALL,x|PUBLISH,channel,$text|SPUBLISH,channel,$text",
      ("SRANDMEMBER,one-set|HRANDFIELD,one-hash|ZRANDMEMBER,one-zset ?0|2|-3|x "
       "?WITHVALUES|WITHSCORES"),
      "SSCAN,one-set|HSCAN,one-hash|ZSCAN,one-zset 0|0|x ?MATCH,m*|MATCH,x ?COUNT,100|COUNT,0|x",
  };

  void expand(const std::string& pattern, Words& words) {
    for (const std::string& part : split_at(pattern, ' ')) {
      if (part[0] == '?' && random_.chance(0.5)) continue;
      const Words choices = split_at(part.substr(part[0] == '?' ? 1 : 0), '|');
      for (const std::string& word : split_at(choices[random_.below(choices.size())], ','))
        word[0] == '$' ? draw(word, words) : words.push_back(word);
    }
  }

  void draw(const std::string& name, Words& words) {
    // The usual pattern, and the one for now and then.
    constexpr const char* named[][3] = {
        {"$sketch", "sketch1|sketch2|sketch3", "not-a-sketch"},
        {"$map", "map1|map1|map2", "not-a-map"},
        {"$place", "p1|p2|p3|p4|p5|p6|p7|p8", "elsewhere"},
        {"$point", "$near", "181,0|0,-86|x,0|0,nan|inf,1e300"},
        {"$edge", "-180|180|0 -85.05112878|85.05112878|0", "0,90"},
        {"$unit", "km|KM|km|mi|m|ft", "x"},
        {"$size", "0|30|80.5|200|500", "-1|x|nan"},
        {"$center", "FROMMEMBER,$place|FROMLONLAT,$point", "x,x"},
        {"$shape", "BYRADIUS,$size,$unit|BYBOX,$size,$size,$unit", "BYRADIUS,1e9,km"},
        {"$order", "ASC|DESC|COUNT,2|DESC,COUNT,3|ASC,COUNT,100,ANY", "COUNT,$integer"},
        {"$detail", "WITHDIST|WITHHASH|WITHCOORD", "x"},
        {"$bound", "-|+|[p2|(p3|[p6|(p7", "p1|["},
        {"$ids", "ids|id-set|id-zset", "none|left"},
        {"$id", "1|2|3|10|-1.5|1e1|inf", "x|\t7"},
        {"$limit", "LIMIT $integer $integer", "LIMIT,0"},
        {"$get", "GET #|w*|o*->f", "GET o*->|w1|o*|w*->f"},
        {"$integer", "0|1|2|3|-1|300", "x|9223372036854775807|-9223372036854775808"}};
    for (const auto& one : named) {
      if (name == one[0]) return expand(one[random_.chance(0.06) ? 2 : 1], words);
    }
    if (name == "$near") {
      words.insert(words.end(), {between(12, 15), between(51, 53)});
    } else if (name == "$far") {
      words.insert(words.end(), {between(-180, 180), between(-85, 85)});
    } else if (name == "$text") {
      words.push_back(text());
    } else if (name == "$payload") {
      words.push_back(payload());
    } else {
      for (uint64_t left = name == "$many" ? random_.below(300) : 1; left > 0; --left)
        words.push_back(std::to_string(random_.below(1'000'000)));
    }
  }

  std::string between(double low, double high) {
    return std::to_string(low + random_.unit() * (high - low));
  }
  std::string text() {
    std::string letters(random_.below(random_.chance(0.5) ? 10 : 200), ' ');
    for (char& letter : letters) letter = "acg\xff"[random_.below(4)];
    return letters;
  }
  // Of a string; now and then of an encoding or a version that does not exist.
  std::string payload() {
    rdb::Writer out;
    out.byte(random_.chance(0.9) ? 0 : 99);
    out.string(text());
    return out.take_payload(random_.chance(0.9) ? rdb::version_of_redis_6 : 99);
  }

  Random& random_;
};

}  // namespace coterie::state
