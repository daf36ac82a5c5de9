// See reply_patterns.h.
#include "coterie/tools/trial/side/stage/reply_patterns.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdint>

namespace coterie::trial {

namespace {

// Removes it from the text. False: the text does not begin with one.
bool take_pattern_number(std::string_view& text, int64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return error == std::errc();
}

// What stands between the angle brackets with which the text begins. Empty: it does not begin so.
std::string_view bracketed_front(std::string_view text) {
  const size_t end = text.starts_with('<') ? text.find_first_of("<>", 1) : text.npos;
  return end != text.npos && text[end] == '>' ? text.substr(1, end - 1) : std::string_view();
}

}  // namespace

std::string ReplyPatterns::filled(std::string_view text) const {
  std::string result;
  while (!text.empty()) {
    const std::string_view inside = bracketed_front(text);
    const size_t star = inside.rfind('*');
    std::string_view digits = star == inside.npos ? "" : inside.substr(star + 1);
    if (int64_t count = 0; take_pattern_number(digits, count) && digits.empty()) {
      const std::string once = filled(inside.substr(0, star));
      const size_t at = once.find("^#");
      for (int64_t i = 0; i < count; ++i)
        result += at == once.npos ? once : std::string(once).replace(at, 2, std::to_string(i));
      text.remove_prefix(inside.size() + 2);
    } else if (text.size() > 1 && text[0] == '^' && values_.contains(text[1])) {
      result += values_.at(text[1]);
      text.remove_prefix(2);
    } else {
      result += text[0];
      text.remove_prefix(1);
    }
  }
  return result;
}

bool ReplyPatterns::matches(std::string_view pattern, std::string_view text) {
  if (const size_t at = pattern.find(" | "); at != pattern.npos)
    return matches(pattern.substr(0, at), text) || matches(pattern.substr(at + 3), text);
  if (const size_t at = pattern.find(" && "); at != pattern.npos)
    return matches(pattern.substr(0, at), text) && matches(pattern.substr(at + 4), text);
  return pattern.starts_with('!') ? !matches_signs(pattern.substr(1), text)
                                  : matches_signs(pattern, text);
}

bool ReplyPatterns::matches_signs(std::string_view pattern, std::string_view text) {
  while (!pattern.empty() && pattern[0] != '*') {
    std::string_view inside = bracketed_front(pattern);
    const size_t length = inside.size() + 2;
    if (int64_t least = 0, most = 0, number = 0; inside.contains("..")) {
      take_pattern_number(inside, least);
      inside.remove_prefix(2);
      take_pattern_number(inside, most);
      if (!take_pattern_number(text, number) || number < least || number > most) return false;
      pattern.remove_prefix(length);
    } else if (inside.size() == 1) {
      const auto end = std::ranges::find_if_not(
          text, [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '.'; });
      if (end == text.begin()) return false;
      values_[inside[0]] = std::string(text.begin(), end);
      text = std::string_view(end, text.end());
      pattern.remove_prefix(length);
    } else {
      if (!text.starts_with(pattern[0])) return false;
      text.remove_prefix(1);
      pattern.remove_prefix(1);
    }
  }
  if (pattern.size() <= 1) return !pattern.empty() || text.empty();
  for (size_t skipped = 0; skipped <= text.size(); ++skipped) {
    if (matches_signs(pattern.substr(1), text.substr(skipped))) return true;
  }
  return false;
}

}  // namespace coterie::trial
