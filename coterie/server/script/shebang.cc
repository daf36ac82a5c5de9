// See shebang.h.
#include "coterie/server/script/shebang.h"

#include <algorithm>
#include <vector>

#include "coterie/server/script/characters.h"

namespace coterie::script {

namespace {

auto refuse_shebang(const std::string& text) { return fail(Fault::invalid, "ERR " + text); }

// The words of the first line, without their quotes. None: the line or a quotation has no end.
std::optional<std::vector<std::string>> first_words(std::string_view source) {
  const size_t end = source.find('\n');
  if (end == source.npos) return std::nullopt;
  std::vector<std::string> words(1);
  char quote = 0;
  for (const char c : source.substr(0, end)) {
    if (quote == 0 && is_space(c)) {
      if (!words.back().empty()) words.emplace_back();
    } else if (quote == 0 ? c == '"' || c == '\'' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else {
      words.back() += c;
    }
  }
  if (quote != 0) return std::nullopt;
  if (words.back().empty()) words.pop_back();
  return words;
}

Result<uint8_t> listed_flags(std::string_view list) {
  uint8_t flags = 0;
  for (size_t at = 0; !list.empty() && at <= list.size();) {
    const std::string_view name = list.substr(at, list.find(',', at) - at);
    const uint8_t flag = flag_named(name);
    if (flag == 0) return refuse_shebang("Unexpected flag in script shebang: " + std::string(name));
    flags |= flag;
    at += name.size() + 1;
  }
  return flags;
}

}  // namespace

uint8_t flag_named(std::string_view name) {
  for (size_t bit = 0; bit < std::size(flag_names); ++bit) {
    if (is_word(name, flag_names[bit])) return static_cast<uint8_t>(1u << bit);
  }
  return 0;
}

Result<std::optional<uint8_t>> script_flags(std::string_view source) {
  if (!source.starts_with("#!")) return std::nullopt;
  const auto words = first_words(source);
  if (!words) return refuse_shebang("Invalid script shebang");
  if (words->front() != "#!lua")
    return refuse_shebang("Unexpected engine in script shebang: " + words->front());
  constexpr std::string_view option = "flags=";
  uint8_t flags = 0;
  for (auto word = words->begin() + 1; word != words->end(); ++word) {
    if (!word->starts_with(option)) return refuse_shebang("Unknown lua shebang option: " + *word);
    COTERIE_TRY(listed, listed_flags(word->substr(option.size())));
    flags |= listed;
  }
  return flags;
}

Result<std::string> library_name(std::string_view source) {
  if (!source.starts_with("#!")) return refuse_shebang("Missing library metadata");
  const auto words = first_words(source);
  if (!words) return refuse_shebang("Invalid library metadata");
  constexpr std::string_view option = "name=";
  std::optional<std::string> name;
  for (auto word = words->begin() + 1; word != words->end(); ++word) {
    if (!is_word(word->substr(0, option.size()), option))
      return refuse_shebang("Invalid metadata value given: " + *word);
    if (name)
      return refuse_shebang("Invalid metadata value, name argument was given multiple times");
    name = word->substr(option.size());
  }
  if (!name) return refuse_shebang("Library name was not given");
  if (!is_valid_name(*name)) return refuse_shebang(invalid_name_text);
  const std::string engine = words->front().substr(2);
  if (!is_word(engine, "lua")) return refuse_shebang("Engine '" + engine + "' not found");
  return *name;
}

std::string_view without_shebang(std::string_view source) {
  if (!source.starts_with("#!")) return source;
  return source.substr(std::min(source.find('\n'), source.size()));
}

bool is_valid_name(std::string_view name) {
  return !name.empty() && std::all_of(name.begin(), name.end(), [](char c) {
    return is_letter(c) || is_digit(c) || c == '_';
  });
}

}  // namespace coterie::script
