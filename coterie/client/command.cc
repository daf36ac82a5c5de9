// See command.h.
#include "coterie/client/command.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"

namespace coterie::client {

namespace {

// ONCE also stores the errors of scripts, which may choose any code. So these are the server's own words.
constexpr std::string_view not_executed_replies[] = {"CLUSTERDOWN not executed",
                                                     "BUSY Redis is busy",
                                                     "CLUSTERDOWN The cluster is down",
                                                     "LOADING not ",
                                                     "LOADING this node",
                                                     "ONCEFULL not executed",
                                                     "TRYAGAIN 'onerror'",
                                                     "TRYAGAIN too many logins",
                                                     "ERR max number of clients reached"};
constexpr std::string_view not_known_replies[] = {"UNKNOWN the outcome", "ONCEEXPIRED the reply"};

constexpr std::string_view connection_commands[] = {
    "auth",         "discard",         "exec",
    "hello",        "monitor",         "multi",
    "psubscribe",   "psync",           "punsubscribe",
    "quit",         "readonly",        "readwrite",
    "reset",        "select",          "ssubscribe",
    "subscribe",    "sunsubscribe",    "sync",
    "unsubscribe",  "unwatch",         "watch",
    "client reply", "client tracking", "coterie readonly"};

void append_header(std::string& bytes, char type, size_t count) {
  const fmt::format_int digits(count);
  bytes += type;
  bytes.append(digits.data(), digits.size());
  bytes += "\r\n";
}

// The error behind an EXECABORT, which quotes it after a colon.
std::string_view cause_of(std::string_view error) {
  const size_t colon = error.starts_with("EXECABORT ") ? error.find(": ") : std::string_view::npos;
  return colon == std::string_view::npos ? error : error.substr(colon + 2);
}

}  // namespace

void append_word(std::string& bytes, std::string_view word) {
  append_header(bytes, '$', word.size());
  bytes += word;
  bytes += "\r\n";
}

void append_request(std::string& bytes, std::span<const std::string_view> first,
                    std::span<const std::string> rest) {
  append_header(bytes, '*', first.size() + rest.size());
  for (const std::string_view word : first) append_word(bytes, word);
  for (const std::string& word : rest) append_word(bytes, word);
}

bool is_error_with(const resp::Value& reply, std::string_view beginning) {
  return reply.is_error() && reply.text.starts_with(beginning);
}

guard::Outcome outcome_of(const resp::Value& reply) {
  if (!reply.is_error()) return guard::Outcome::done;
  const std::string_view cause = cause_of(reply.text);
  const auto begins = [&](std::string_view words) { return cause.starts_with(words); };
  if (std::ranges::any_of(not_known_replies, begins)) return guard::Outcome::unknown;
  if (std::ranges::any_of(not_executed_replies, begins)) return guard::Outcome::failed;
  return guard::Outcome::refused;
}

bool changes_connection(const Command& command) {
  constexpr size_t name_bytes_max = 16;
  std::string name = in_lower_case(command[0].substr(0, name_bytes_max));
  if ((name == "client" || name == "coterie") && command.size() > 1)
    name += ' ' + in_lower_case(command[1].substr(0, name_bytes_max));
  return std::ranges::count(connection_commands, name) > 0;
}

}  // namespace coterie::client
