// See key_query.h.
#include "coterie/server/monitor/key_query.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/server/monitor/console.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::monitor::browse {

http::HttpReply json_reply(std::string body) {
  return {200, std::move(body), "application/json", console_headers};
}

http::HttpReply refusal_reply(unsigned status, std::string_view why) {
  return {.status = status, .body = std::string(why) + "\n", .headers = console_headers};
}

// The page tries again after 503.
http::HttpReply reply_to_error(std::string_view error) {
  constexpr std::pair<std::string_view, unsigned> statuses[] = {
      {"NOPERM", 403},    {"NOAUTH", 403},  {"DENIED", 403},
      {"WRONGTYPE", 409}, {"ERR max", 503}, {"ERR", 400}};
  const auto* known = std::ranges::find_if(
      statuses, [&](const auto& status) { return error.starts_with(status.first); });
  return refusal_reply(known == std::end(statuses) ? 503 : known->second, readable(error, 500));
}

Result<std::string> text_parameter(const http::QueryValues& values, std::string_view name,
                                   size_t bytes_max) {
  const auto found = values.find(name);
  if (found == values.end()) return std::string();
  if (found->second.size() <= bytes_max) return found->second;
  return fail(Fault::invalid, fmt::format("the {} may have at most {} bytes", name, bytes_max));
}

Result<uint64_t> number_parameter(const http::QueryValues& values, std::string_view name,
                                  uint64_t most, uint64_t usual) {
  const auto found = values.find(name);
  if (found == values.end()) return usual;
  uint64_t number = 0;
  if (state::parse_unsigned(found->second, number) && number <= most) return number;
  return fail(Fault::invalid, fmt::format("'{}' must be a whole number up to {}", name, most));
}

std::string_view whole_characters(std::string_view text) {
  for (size_t last = 1; last <= std::min<size_t>(text.size(), 3); ++last) {
    if (first_character(text.substr(text.size() - last)).is_cut)
      return text.substr(0, text.size() - last);
  }
  return text;
}

std::string text_members(std::string_view first_bytes, uint64_t size) {
  if (first_bytes.size() < size) first_bytes = whole_characters(first_bytes);
  return fmt::format(R"("text":{},"more":{})", json_quoted(readable(first_bytes, SIZE_MAX)),
                     size - first_bytes.size());
}

}  // namespace coterie::monitor::browse
