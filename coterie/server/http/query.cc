// See query.h.
#include "coterie/server/http/query.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::http {

namespace {

Result<std::string> percent_decoded(std::string_view text) {
  std::string bytes;
  for (size_t at = 0; at < text.size(); ++at) {
    if (text[at] != '%') {
      bytes += text[at] == '+' ? ' ' : text[at];
      continue;
    }
    const std::string_view digits = text.substr(at + 1, 2);
    unsigned char byte = 0;
    const char* end = std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16).ptr;
    if (end - digits.data() != 2)
      return fail(Fault::invalid, "a % in the query must be followed by two hexadecimal digits");
    bytes += static_cast<char>(byte);
    at += 2;
  }
  return bytes;
}

}  // namespace

Result<QueryValues> parse_query(std::string_view query) {
  QueryValues values;
  while (!query.empty()) {
    const std::string_view pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(pair.size() + 1, query.size()));
    if (pair.empty()) continue;
    const size_t sign = std::min(pair.find('='), pair.size());
    COTERIE_TRY(name, percent_decoded(pair.substr(0, sign)));
    COTERIE_TRY(value, percent_decoded(pair.substr(std::min(sign + 1, pair.size()))));
    if (!values.emplace(name, std::move(value)).second)
      return fail(Fault::invalid, fmt::format("the query has '{}' twice", readable(name)));
  }
  return values;
}

}  // namespace coterie::http
