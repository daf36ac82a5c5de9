// See reply_parts.h.
#include "coterie/server/shard/speculation/reply_parts.h"

#include <algorithm>
#include <charconv>

namespace coterie::shard {

namespace {

int64_t number_after_type(std::string_view line) {
  int64_t number = 0;
  if (!line.empty()) std::from_chars(line.data() + 1, line.data() + line.size(), number);
  return number;
}

std::string_view without_line(std::string_view text) {
  const size_t end = text.find('\n');
  return end == text.npos ? std::string_view() : text.substr(end + 1);
}

}  // namespace

int64_t leading_number(const Reply& reply) { return number_after_type(reply.view()); }

std::string_view after_first_line(const Reply& reply) { return without_line(reply.view()); }

Reply null_array() {
  ReplyBuilder reply;
  reply.null_array();
  return reply.take();
}

bool is_null(const Reply& reply) { return reply.view() == "_\r\n" || reply.view() == "*-1\r\n"; }

std::vector<std::string_view> bulk_strings(const Reply& reply) {
  std::vector<std::string_view> strings;
  for (std::string_view rest = reply.view(); !rest.empty();) {
    const bool is_bulk = rest[0] == '$';
    const auto size = static_cast<size_t>(std::max<int64_t>(number_after_type(rest), 0));
    rest = without_line(rest);
    if (!is_bulk) continue;
    strings.push_back(rest.substr(0, size));
    rest.remove_prefix(std::min(size + 2, rest.size()));
  }
  return strings;
}

}  // namespace coterie::shard
