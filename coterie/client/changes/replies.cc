// See replies.h.
#include "coterie/client/changes/replies.h"

#include <charconv>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/object.h"

namespace coterie::changes {

bool is_overtaken(const Error& error) { return recipes::has_code(error, "OVERTAKEN"); }
bool is_no_feed(const Error& error) { return recipes::has_code(error, "NOFEED"); }
bool is_view_gone(const Error& error) {
  return recipes::has_code(error, "NOVIEW") || recipes::has_code(error, "VIEWLOST");
}

Result<resp::Value> answer_of(Result<resp::Value> reply) {
  if (!reply || !reply->is_error()) return reply;
  Error error{Fault::refused, readable(reply->text, 1'000)};
  if (is_overtaken(error) || is_no_feed(error) || is_view_gone(error))
    error.fault = Fault::not_found;
  return std::unexpected(std::move(error));
}

std::unexpected<Error> unexpected_reply(std::string_view expected, const resp::Value& reply) {
  return fail(Fault::corrupt, fmt::format("expected {} from the server, but got {}", expected,
                                          readable(resp::describe(reply))));
}

std::optional<int64_t> number_in(const resp::Value& value) {
  if (value.kind == resp::Value::Kind::integer) return value.integer;
  int64_t number = 0;
  const char* end = value.text.data() + value.text.size();
  const auto [stop, fault] = std::from_chars(value.text.data(), end, number);
  return fault == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

}  // namespace coterie::changes
