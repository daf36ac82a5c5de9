// See json_objects.h.
#include "coterie/tools/checker/json_objects.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"

namespace coterie::checker {

namespace {

std::unexpected<Error> refuse_object(std::string message) {
  return fail(Fault::invalid, std::move(message));
}

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\n'; }

}  // namespace

Result<size_t> JsonObjects::feed(std::string_view text, bool ended) {
  if (form_ == Form::unknown && !find_form(text, ended)) return 0;
  size_t taken = 0;
  COTERIE_CHECK(form_ == Form::lines ? take_lines(text, ended, taken)
                                     : take_objects(text, ended, taken));
  looked_at_ -= taken;
  if (text.size() - taken > object_bytes_max_) return too_long();
  return taken;
}

// By the first line that is not empty: a list begins with a bracket; an object that does not end
// on its line begins with a brace that stands alone. False: it has not come yet.
bool JsonObjects::find_form(std::string_view text, bool ended) {
  const auto* const first = std::find_if_not(text.begin(), text.end(), is_blank);
  const size_t at = static_cast<size_t>(first - text.begin());
  const size_t second = at < text.size() ? text.find_first_not_of(" \t", at + 1) : text.size();
  if (second >= text.size() && !ended) return false;
  form_ = Form::lines;
  if (at == text.size()) return true;
  if (text[at] == '[') form_ = Form::list;
  if (text[at] == '{' && second < text.size() && text[second] == '\n') form_ = Form::objects;
  return true;
}

Result<void> JsonObjects::take_lines(std::string_view text, bool ended, size_t& taken) {
  while (taken < text.size()) {
    const size_t end = text.find('\n', std::max(taken, looked_at_));
    if (end == std::string_view::npos && !ended) break;
    const std::string_view line = text.substr(taken, end - taken);
    if (!without_blanks(line).empty()) COTERIE_CHECK(take(line, line_));
    ++line_;
    taken = std::min(end, text.size() - 1) + 1;
  }
  looked_at_ = text.size();
  return {};
}

// An object ends where its last brace is closed; braces within strings do not count.
Result<void> JsonObjects::take_objects(std::string_view text, bool ended, size_t& taken) {
  for (; looked_at_ < text.size(); ++looked_at_) {
    const char c = text[looked_at_];
    line_ += c == '\n' ? 1 : 0;
    if (in_string_) {
      in_string_ = c != '"' || escaped_;
      escaped_ = c == '\\' && !escaped_;
    } else if (depth_ == 0) {
      COTERIE_CHECK(between_objects(c));
      taken = looked_at_ + (depth_ == 0 ? 1 : 0);
    } else if (c == '"') {
      in_string_ = true;
    } else if (c == '{' || c == '[') {
      ++depth_;
    } else if ((c == '}' || c == ']') && --depth_ == 0) {
      COTERIE_CHECK(take(text.substr(taken, looked_at_ + 1 - taken), first_line_));
      taken = looked_at_ + 1;
      needs_comma_ = form_ == Form::list;
    }
  }
  if (!ended) return {};
  if (depth_ > 0)
    return refuse_object(fmt::format(
        "line {}: an object is not closed: found the end of the file, expected '}}'", first_line_));
  if (form_ == Form::list && !list_ended_)
    return refuse_object(fmt::format(
        "line {}: the list is not closed: found the end of the file, expected ']'", line_));
  return {};
}

// What may stand there: blanks, the brackets of the list and its commas, the next object.
Result<void> JsonObjects::between_objects(char c) {
  if (is_blank(c)) return {};
  const bool in_list = form_ == Form::list && list_begun_ && !list_ended_;
  if (c == '{' && !needs_comma_ && (in_list || form_ == Form::objects)) {
    first_line_ = line_;
    depth_ = 1;
  } else if (c == '[' && form_ == Form::list && !list_begun_) {
    list_begun_ = true;
  } else if (c == ']' && in_list) {
    list_ended_ = true;
  } else if (c == ',' && in_list && needs_comma_) {
    needs_comma_ = false;
  } else {
    const std::string_view expected = list_ended_    ? "the end of the file"
                                      : needs_comma_ ? "',' or ']'"
                                                     : "'{', which begins a JSON object";
    return refuse_object(
        fmt::format("line {}: found '{}', expected {}", line_, readable({&c, 1}), expected));
  }
  return {};
}

Result<void> JsonObjects::take(std::string_view object, uint64_t line) {
  if (object.size() > object_bytes_max_) return too_long();
  auto taken = take_(object, line);
  if (taken) return {};
  return fail(taken.error().fault, fmt::format("line {}: {}", line, taken.error().message));
}

std::unexpected<Error> JsonObjects::too_long() const {
  return refuse_object(fmt::format("line {}: longer than {} bytes",
                                   depth_ > 0 ? first_line_ : line_, object_bytes_max_));
}

}  // namespace coterie::checker
