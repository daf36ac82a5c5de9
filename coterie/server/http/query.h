// The query of a URL: "name=value&name=value", with any bytes as %XX (RFC 3986, section 2.1).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::http {

using QueryValues = std::map<std::string, std::string, std::less<>>;

// A plus sign stands for a space, as in forms. Fault::invalid: an escape is malformed, or a name is
// there twice.
Result<QueryValues> parse_query(std::string_view query);

// The punctuation that percent_encoded() may leave in a value. Keys are easier to read with their colons.
inline constexpr std::string_view plain_in_query = "-._~:";

}  // namespace coterie::http
