// Reads the directives of a redis.conf and of redis-server's command line, as Redis 7 and 8 do: as
// bytes. Of their meaning it knows only `include` and `dir`, which decide what is read.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/flags.h"
#include "coterie/base/result.h"

namespace coterie::cli {

inline constexpr std::string_view stand_in_name = "coterie stand-in";

struct Directive {
  std::string name;  // in lower case
  std::vector<std::string> words;
  std::string place;  // "redis.conf:12", for messages

  std::string value() const;  // the words, with a space between them
  // An error with its place and its name. The value is left out, because it may be a password.
  std::unexpected<Error> wrong(std::string_view why) const;
};
using Directives = std::vector<Directive>;

Result<Directives> directives_in_text(std::string_view text, const std::string& path);
// `--port 7000 --save ""`, also with a name and its value in one argument.
Result<Directives> directives_in_flags(Arguments arguments,
                                       const std::string& place = "the command line");

struct RedisConf {
  std::string file;           // its absolute path; empty: there are only flags
  std::filesystem::path dir;  // where all `dir` directives together lead
  Directives directives;      // all others in their order, with those of the included files
};

// [FILE] [FLAG...], and `-` at either end for standard input. In the image, its variables count too
// (image_variables.h). Fault::not_found: a file is missing.
Result<RedisConf> read_redis_conf(Arguments arguments);

}  // namespace coterie::cli
