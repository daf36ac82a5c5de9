// string.find, match, gmatch and gsub (Lua 5.1 Reference Manual, section 5.4.1), by a backtracking
// matcher that counts its steps and bounds its depth. Lua's own does neither, and a pattern of a
// few bytes can keep it busy for years.
#include <algorithm>
#include <cstring>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

constexpr size_t none = std::string_view::npos;

// Whether %<name> matches a character.
bool in_class(char name, char c) {
  const auto byte = static_cast<uint8_t>(c);
  const auto answer = [&](bool member) { return member == is_lower(name); };
  switch (to_lower(name)) {
    case 'a':
      return answer(is_letter(c));
    case 'c':
      return answer(byte < 32 || byte == 127);
    case 'd':
      return answer(is_digit(c));
    case 'l':
      return answer(is_lower(c));
    case 'p':
      return answer(byte > 32 && byte < 127 && !is_letter(c) && !is_digit(c));
    case 's':
      return answer(is_space(c));
    case 'u':
      return answer(is_upper(c));
    case 'w':
      return answer(is_letter(c) || is_digit(c));
    case 'x':
      return answer(is_digit(c) || (to_lower(c) >= 'a' && to_lower(c) <= 'f'));
    case 'z':
      return answer(c == '\0');
    default:
      return name == c;
  }
}

// `set` has its brackets.
bool in_set(std::string_view set, char c) {
  const auto byte = [](char signed_or_not) { return static_cast<uint8_t>(signed_or_not); };
  const bool wanted = set[1] != '^';
  for (size_t i = wanted ? 1 : 2; i + 1 < set.size(); ++i) {
    bool member = set[i] == c;
    if (set[i] == '%') {
      member = in_class(set[++i], c);
    } else if (set[i + 1] == '-' && i + 3 < set.size()) {
      member = byte(set[i]) <= byte(c) && byte(c) <= byte(set[i + 2]);
      i += 2;
    }
    if (member) return wanted;
  }
  return !wanted;
}

// Patterns end at their first zero. Places are offsets into the subject.
class Matcher {
 public:
  Matcher(lua_State* lua, std::string_view subject) : lua_(lua), subject_(subject) {}

  // Finds the first match from a place on; if `anchored`, only there.
  bool search(const char* pattern, size_t from, bool anchored) {
    for (begin_ = from; begin_ <= subject_.size(); ++begin_) {
      count_ = 0;
      if (match(pattern, begin_, 0)) return true;
      if (anchored) break;
    }
    return false;
  }

  // Of the match that was found.
  size_t begin() const { return begin_; }
  size_t end() const { return end_; }
  size_t next_start() const { return std::max(end_, begin_ + 1); }
  std::string_view text() const { return subject_.substr(begin_, end_ - begin_); }
  bool has_captures() const { return count_ > 0; }
  // Without captures in the pattern, the whole match is the only one.
  void push_capture(int number) const {
    if (count_ == 0 && number == 0) return push(lua_, text());
    if (number >= count_) raise(lua_, "invalid capture index");
    const Capture& capture = captures_[number];
    if (capture.is_position) return lua_pushnumber(lua_, static_cast<double>(capture.begin + 1));
    if (capture.end == none) raise(lua_, "unfinished capture");
    push(lua_, text_of(capture));
  }
  int push_captures() const {
    const int count = std::max(count_, 1);
    luaL_checkstack(lua_, count, "too many captures");
    for (int number = 0; number < count; ++number) push_capture(number);
    return count;
  }

 private:
  struct Capture {
    size_t begin;
    size_t end;  // none: still open
    bool is_position;
  };

  bool match(const char* pattern, size_t at, int depth) {
    if (depth > Limits::nesting_max) raise(lua_, "pattern too complex");
    while (at != none) {
      spend(1);
      if (pattern[0] == '\0' || (pattern[0] == '$' && pattern[1] == '\0')) {
        end_ = at;
        return pattern[0] == '\0' || at == subject_.size();
      }
      if (pattern[0] == '(') return open_capture(pattern + 1, at, depth + 1);
      if (pattern[0] == ')') return close_capture(pattern + 1, at, depth + 1);
      if (pattern[0] == '%' && (pattern[1] == 'b' || pattern[1] == 'f' || is_digit(pattern[1]))) {
        at = take_escape(pattern, at);
        continue;
      }
      const std::string_view item = take_item(pattern);
      if (*pattern == '*' || *pattern == '+' || *pattern == '?' || *pattern == '-')
        return repeat(item, *pattern, pattern + 1, at, depth + 1);
      at = accepts(item, at) ? at + 1 : none;
    }
    return false;
  }

  // Takes what matches one character off the pattern.
  std::string_view take_item(const char*& pattern) const {
    const char* const start = pattern++;
    if (*start == '%' && *pattern++ == '\0') raise(lua_, "malformed pattern (ends with '%%')");
    if (*start != '[') return {start, pattern};
    const char* const first = *pattern == '^' ? ++pattern : pattern;
    for (bool escaped = false; escaped || *pattern != ']' || pattern == first; ++pattern) {
      spend(1);
      if (*pattern == '\0') raise(lua_, "malformed pattern (missing ']')");
      escaped = !escaped && *pattern == '%';
    }
    return {start, ++pattern};
  }

  bool accepts(std::string_view item, size_t at) const {
    spend(1 + item.size() / 4);
    if (at >= subject_.size()) return false;
    if (item[0] == '%') return in_class(item[1], subject_[at]);
    if (item[0] == '[') return in_set(item, subject_[at]);
    return item[0] == '.' || item[0] == subject_[at];
  }

  bool repeat(std::string_view item, char how, const char* rest, size_t at, int depth) {
    if (how == '-') {
      while (!match(rest, at, depth)) {
        if (!accepts(item, at++)) return false;
      }
      return true;
    }
    size_t count = 0;
    while ((how != '?' || count == 0) && accepts(item, at + count)) ++count;
    for (; count > 0; --count) {
      if (match(rest, at + count, depth)) return true;
    }
    return how != '+' && match(rest, at, depth);
  }

  bool open_capture(const char* rest, size_t at, int depth) {
    if (count_ == LUA_MAXCAPTURES) raise(lua_, "too many captures");
    const bool is_position = *rest == ')';
    captures_[count_++] = {at, is_position ? at : none, is_position};
    if (match(is_position ? rest + 1 : rest, at, depth)) return true;
    --count_;
    return false;
  }

  bool close_capture(const char* rest, size_t at, int depth) {
    int open = count_ - 1;
    while (open >= 0 && captures_[open].end != none) --open;
    if (open < 0) raise(lua_, "invalid pattern capture");
    captures_[open].end = at;
    if (match(rest, at, depth)) return true;
    captures_[open].end = none;
    return false;
  }

  // Takes %bxy, %f[set] or %1 off the pattern. The place behind what it matches, or none.
  size_t take_escape(const char*& pattern, size_t at) const {
    const char kind = pattern[1];
    pattern += 2;
    if (is_digit(kind)) return behind_copy(kind - '1', at);
    if (kind == 'b') {
      if (pattern[0] == '\0' || pattern[1] == '\0') raise(lua_, "unbalanced pattern");
      pattern += 2;
      return behind_balanced(pattern[-2], pattern[-1], at);
    }
    if (*pattern != '[') raise(lua_, "missing '[' after '%%f' in pattern");
    const std::string_view set = take_item(pattern);
    return !in_set(set, character(at - 1)) && in_set(set, character(at)) ? at : none;
  }

  size_t behind_balanced(char opening, char closing, size_t at) const {
    if (character(at) != opening) return none;
    for (size_t open = 1; ++at < subject_.size();) {
      spend(1);
      if (subject_[at] == closing && --open == 0) return at + 1;
      if (subject_[at] == opening) ++open;
    }
    return none;
  }

  size_t behind_copy(int number, size_t at) const {
    if (number < 0 || number >= count_ || captures_[number].end == none)
      raise(lua_, "invalid capture index");
    if (captures_[number].is_position) return none;
    const std::string_view captured = text_of(captures_[number]);
    spend_on_bytes(captured.size());
    return subject_.substr(at).starts_with(captured) ? at + captured.size() : none;
  }

  char character(size_t at) const { return at < subject_.size() ? subject_[at] : '\0'; }
  std::string_view text_of(const Capture& capture) const {
    return subject_.substr(capture.begin, capture.end - capture.begin);
  }

  lua_State* lua_;
  std::string_view subject_;
  size_t begin_ = 0, end_ = 0;
  int count_ = 0;
  Capture captures_[LUA_MAXCAPTURES];
};

bool take_anchor(const char*& pattern) {
  if (*pattern != '^') return false;
  ++pattern;
  return true;
}

// The third argument of find and match.
size_t start_argument(lua_State* lua, std::string_view subject) {
  const auto size = static_cast<int64_t>(subject.size());
  const int64_t given = luaL_optinteger(lua, 3, 1);
  return static_cast<size_t>(std::clamp<int64_t>(given < 0 ? size + given : given - 1, 0, size));
}

int push_nil(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

int push_range(lua_State* lua, size_t begin, size_t end) {
  lua_pushnumber(lua, static_cast<double>(begin + 1));
  lua_pushnumber(lua, static_cast<double>(end));
  return 2;
}

int find(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const std::string_view sought = string_argument(lua, 2);
  const size_t from = start_argument(lua, subject);
  const char* pattern = sought.data();
  spend(8 + sought.size());
  if (lua_toboolean(lua, 4) != 0 || std::strpbrk(pattern, "^$*+?.([%-") == nullptr) {
    // memmem takes linear time.
    const auto* found = static_cast<const char*>(
        memmem(subject.data() + from, subject.size() - from, pattern, sought.size()));
    const auto at = found == nullptr ? subject.size() : static_cast<size_t>(found - subject.data());
    spend((at - from) / 2);
    return found == nullptr ? push_nil(lua) : push_range(lua, at, at + sought.size());
  }
  const bool anchored = take_anchor(pattern);
  Matcher matcher(lua, subject);
  if (!matcher.search(pattern, from, anchored)) return push_nil(lua);
  const int results = push_range(lua, matcher.begin(), matcher.end());
  return results + (matcher.has_captures() ? matcher.push_captures() : 0);
}

int match(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const bool anchored = take_anchor(pattern);
  Matcher matcher(lua, subject);
  if (!matcher.search(pattern, start_argument(lua, subject), anchored)) return push_nil(lua);
  return matcher.push_captures();
}

// Its upvalues: subject, pattern, and where to go on.
int next_match(lua_State* lua) {
  Matcher matcher(lua, string_at(lua, lua_upvalueindex(1)));
  const auto from = static_cast<size_t>(lua_tonumber(lua, lua_upvalueindex(3)));
  if (!matcher.search(lua_tostring(lua, lua_upvalueindex(2)), from, false)) return 0;
  lua_pushnumber(lua, static_cast<double>(matcher.next_start()));
  lua_replace(lua, lua_upvalueindex(3));
  return matcher.push_captures();
}

int gmatch(lua_State* lua) {
  string_argument(lua, 1);
  string_argument(lua, 2);
  lua_settop(lua, 2);
  lua_pushnumber(lua, 0);
  lua_pushcclosure(lua, next_match, 3);
  return 1;
}

void add_expanded(lua_State* lua, const Matcher& matcher, std::string_view form, Buffer& out) {
  spend(form.size());
  for (const char* at = form.data(); at < form.data() + form.size(); ++at) {
    if (*at != '%' || !is_digit(*++at)) {
      out.add(*at);
    } else if (*at == '0') {
      out.add(matcher.text());
    } else {
      matcher.push_capture(*at - '1');
      out.add(string_at(lua, -1));
      lua_pop(lua, 1);
    }
  }
}

// By the third argument of gsub.
void add_replacement(lua_State* lua, const Matcher& matcher, Buffer& out) {
  spend(6);
  if (lua_isstring(lua, 3) != 0) return add_expanded(lua, matcher, string_at(lua, 3), out);
  if (lua_istable(lua, 3)) {
    matcher.push_capture(0);
    lua_gettable(lua, 3);
  } else {
    lua_pushvalue(lua, 3);
    lua_call(lua, matcher.push_captures(), 1);
  }
  const bool replaced = lua_toboolean(lua, -1) != 0;
  if (replaced && lua_isstring(lua, -1) == 0)
    raise(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
  out.add(replaced ? string_at(lua, -1) : matcher.text());
  lua_pop(lua, 1);
}

int gsub(lua_State* lua) {
  const std::string_view subject = string_argument(lua, 1);
  const char* pattern = luaL_checkstring(lua, 2);
  const bool anchored = take_anchor(pattern);
  const int most = std::min(luaL_optint(lua, 4, INT32_MAX), anchored ? 1 : INT32_MAX);
  if (lua_isstring(lua, 3) == 0 && !lua_istable(lua, 3) && !lua_isfunction(lua, 3))
    luaL_argerror(lua, 3, "string/function/table expected");
  Matcher matcher(lua, subject);
  Buffer out(lua);
  int count = 0;
  size_t copied = 0;
  for (size_t from = 0; count < most && matcher.search(pattern, from, anchored); ++count) {
    out.add(subject.substr(copied, matcher.begin() - copied));
    add_replacement(lua, matcher, out);
    copied = matcher.end();
    from = matcher.next_start();
  }
  out.add(subject.substr(copied));
  out.push_result();
  lua_pushnumber(lua, count);
  return 2;
}

}  // namespace

void open_patterns(lua_State* lua) {
  lua_getglobal(lua, "string");
  set_functions(
      lua,
      {{"find", find}, {"gfind", gmatch}, {"gmatch", gmatch}, {"gsub", gsub}, {"match", match}});
}

}  // namespace coterie::script
