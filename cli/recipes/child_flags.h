// What the command lines of the recipes' subcommands have in common.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/flags.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/client/client.h"

namespace coterie::cli {

// For Flags::argument: the name of an object, which can also be written as --name=-x.
inline constexpr const char* name_argument = "NAME,--name";

// Removes the first `--` and all that follows from `arguments`, and returns what follows. Call it
// before Flags::parse.
std::vector<std::string> take_child_command(Arguments& arguments);
// The same for a subcommand that runs those words. If there are none, `flags` takes a word that it does
// not expect for a command whose -- was forgotten, and says so.
std::vector<std::string> take_child_command(Arguments& arguments, Flags& flags);

// The value of a flag such as --wait: "1.5s", "2m", or a number of seconds, as `flock` and `timeout`
// take it. Fault::invalid, with the flag's name in the message.
Result<Duration> read_duration_flag(std::string_view flag, const std::string& text);

// The value of --priority. Fault::invalid.
Result<int32_t> read_priority_flag(const std::string& text);

// --wait, and --try, which means --wait 0.
class WaitFlags {
 public:
  WaitFlags(Flags& flags, std::string help);

  // After parsing. Nothing: for ever. Fault::invalid is a usage error.
  Result<std::optional<Duration>> time() const;

 private:
  const Flags& flags_;
  std::string wait_;
  bool only_try_ = false;
};

// The limit of such a wait, if it begins now.
client::Limit limit_of_wait(std::optional<Duration> time, std::stop_token stop);

struct LeaseTimes {
  Duration ttl;
  Duration grace;
};

// --ttl and --grace. A lease is renewed after a third of its ttl, and the child gets TERM a grace before
// its end. With the defaults (15 s, and a fifth of the ttl), a renewal may thus take over 6 s.
class LeaseFlags {
 public:
  explicit LeaseFlags(Flags& flags);

  // After parsing. Fault::invalid is a usage error.
  Result<LeaseTimes> times() const;

 private:
  std::string ttl_ = "15s";
  std::string grace_;
};

}  // namespace coterie::cli
