// For tests: random commands that grow and change one value of each type.
#pragma once

#include <string>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::state {

// For values that are large enough for deltas. Each # is a random number, and what follows ... is repeated.
inline constexpr const char* patterns_of_large_values[] = {
    "RPUSH L ... e#",
    "LPUSH L ... #",
    "RPUSH L x",
    "LPOP L 70",
    "RPOP L 3",
    "LSET L # y",
    "LREM L 1 e#",
    "LMOVE L L LEFT RIGHT",
    "HSET H ... f# #",
    "HSET H f# #",
    "HDEL H f# f#",
    "HPEXPIRE H #0 FIELDS 2 f# f1#",
    "HPERSIST H FIELDS 1 f#",
    "SADD S ... m#",
    "SREM S m# m#",
    "ZADD Z ... #.# m#",
    "ZPOPMIN Z 9",
    "ZADD Z -inf m#",
    "SETRANGE T #0 #",
    "APPEND T #",
    "XADD X * ... f #",
    "XADD X * n #",
    "XADD X MAXLEN 20 * n #",
    "XGROUP CREATE X g 0 MKSTREAM",
    "XREADGROUP GROUP g ann COUNT 2 STREAMS X >",
    "XAUTOCLAIM X g bob 0 0 COUNT 1",
    "XGROUP DELCONSUMER X g bob",
    "VADD V VALUES 3 # # 1 v# SETATTR {\"n\":#}",
    "VREM V v#",
    "JSON.SET J $ [#]",
    "BF.ADD B #"};

inline std::vector<std::string> words_of_pattern(const std::string& pattern, Random& random) {
  const size_t dots = pattern.find("...");
  std::string line = pattern.substr(0, dots), filled;
  for (uint64_t left = dots != pattern.npos ? 1 + random.below(400) : 0; left > 0; --left)
    line += pattern.substr(dots + 3);
  for (const char one : line)
    filled += one == '#' ? std::to_string(random.below(900)) : std::string(1, one);
  return words_of(filled);
}

}  // namespace coterie::state
