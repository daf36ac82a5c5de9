// See child_flags.h.
#include "cli/recipes/child_flags.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "cli/common/in_context.h"
#include "coterie/base/text/written_number.h"

namespace coterie::cli {

std::vector<std::string> take_child_command(Arguments& arguments) {
  const auto dashes = std::find(arguments.begin(), arguments.end(), "--");
  if (dashes == arguments.end()) return {};
  std::vector<std::string> command(dashes + 1, arguments.end());
  arguments = arguments.first(static_cast<size_t>(dashes - arguments.begin()));
  return command;
}

std::vector<std::string> take_child_command(Arguments& arguments, Flags& flags) {
  std::vector<std::string> command = take_child_command(arguments);
  if (!command.empty()) return command;
  flags.on_unexpected([](const std::string& word) {
    return word.starts_with('-') ? "" : "put the command after --";
  });
  return command;
}

Result<Duration> read_duration_flag(std::string_view flag, const std::string& text) {
  return in_context(flag, read_duration(read_number(text) ? text + "s" : text));
}

Result<int32_t> read_priority_flag(const std::string& text) {
  int32_t priority = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), priority);
  if (error == std::errc() && end == text.data() + text.size()) return priority;
  return fail(Fault::invalid, "--priority takes a whole number from -1000000 to 1000000");
}

WaitFlags::WaitFlags(Flags& flags, std::string help) : flags_(flags) {
  flags.text("--wait", "DURATION", wait_, std::move(help) + " (default: never)");
  flags.on("--try", only_try_, "give up at once instead of waiting, like --wait 0");
}

Result<std::optional<Duration>> WaitFlags::time() const {
  if (!flags_.given("--wait")) return only_try_ ? std::optional(Duration{}) : std::nullopt;
  if (only_try_) return fail(Fault::invalid, "--try and --wait exclude each other");
  COTERIE_TRY(given, read_duration_flag("--wait", wait_));
  return std::optional(given);
}

client::Limit limit_of_wait(std::optional<Duration> time, std::stop_token stop) {
  return {time ? std::optional(client::after(*time)) : std::nullopt, std::move(stop)};
}

LeaseFlags::LeaseFlags(Flags& flags) {
  flags.text("--ttl", "DURATION", ttl_,
             "the length of the lease, which renews itself: how long others wait if this process "
             "dies");
  flags.text("--grace", "DURATION", grace_,
             "the time between TERM and KILL when the command is stopped (default: a fifth of "
             "--ttl)");
}

Result<LeaseTimes> LeaseFlags::times() const {
  COTERIE_TRY(ttl, read_duration_flag("--ttl", ttl_));
  if (ttl < milliseconds(100) || ttl > seconds(86'400))
    return fail(Fault::invalid, "--ttl must be from 100ms to 24h");
  if (grace_.empty()) return LeaseTimes{ttl, ttl / 5};
  COTERIE_TRY(grace, read_duration_flag("--grace", grace_));
  if (grace > ttl / 2) {
    return fail(Fault::invalid,
                "--grace may be at most half of --ttl, because it is part of the lease: raise "
                "--ttl");
  }
  return LeaseTimes{ttl, grace};
}

}  // namespace coterie::cli
