// The errors of feeds and views. Their messages begin with the server's code, such as OVERTAKEN.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/resp/value.h"

namespace coterie::changes {

// Each of these has Fault::not_found. The server's other errors have Fault::refused.

// Entries after the position are gone, or it is from another life of the feed: start again from a view.
bool is_overtaken(const Error& error);
bool is_no_feed(const Error& error);
// The view is closed or expired (NOVIEW), or no node that answers has a copy of it (VIEWLOST).
bool is_view_gone(const Error& error);

// For the readers themselves.

// Passes the result of a call on, with an error reply turned into an Error.
Result<resp::Value> answer_of(Result<resp::Value> reply);
// Fault::corrupt.
std::unexpected<Error> unexpected_reply(std::string_view expected, const resp::Value& reply);
// An integer, or its digits in a string.
std::optional<int64_t> number_in(const resp::Value& value);

}  // namespace coterie::changes
