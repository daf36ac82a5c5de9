// See secret_arguments.h.
#include "cli/common/secret_arguments.h"

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "coterie/base/text/written_text.h"
#include "coterie/client/redis_url.h"

namespace coterie::cli {

namespace {

constexpr size_t no_place = std::string::npos;

// A command that prints a key may hold a token.
bool names_a_secret(std::string_view flag) {
  constexpr std::string_view ends[] = {"pass",       "password",    "secret",
                                       "masterauth", "primaryauth", "key-command"};
  return std::ranges::any_of(ends, [&](std::string_view end) { return flag.ends_with(end); });
}

// Where the first of Redis' rules begins that holds a password or its hash.
size_t place_of_password_rule(std::string_view word) {
  for (size_t at = 0; (at = word.find_first_of("><#!", at)) != no_place; ++at) {
    if (at == 0 || word[at - 1] == ' ') return at;
  }
  return no_place;
}

std::string without_embedded_password(const std::string& word) {
  const size_t at_sign = word.rfind('@');
  if (word.find("://") != no_place || (at_sign != no_place && word.find(':') < at_sign)) {
    std::string shown = client::without_password(word);
    if (shown != word) {
      for (size_t at = 0; (at = shown.find("***", at)) != no_place;) shown.erase(at, 2);
      return shown.size() <= word.size() ? shown : "*";
    }
  }
  return word;
}

// Where the value begins in PostgreSQL's "host=db password=word".
size_t place_of_password_value(std::string_view word) {
  constexpr std::string_view key = "password";
  for (size_t at = 0; (at = word.find(key, at)) != no_place; ++at) {
    const size_t sign = word.find_first_not_of(' ', at + key.size());
    if (sign != no_place && word[sign] == '=') return sign + 1;
  }
  return no_place;
}

std::string variable_for(size_t place_from_end) {
  return "COTERIE_ARGUMENT_" + std::to_string(place_from_end);
}

}  // namespace

std::vector<std::string> without_secrets(Arguments arguments) {
  std::vector<std::string> shown;
  bool is_value = false, among_rules = false;
  for (const std::string& word : arguments) {
    size_t secret = std::exchange(is_value, false) ? 0 : no_place;
    // Flags also takes the long dashes of word processors, and redis-server a value behind a space.
    const size_t begin = word.find_first_not_of("-\xe2\x80\x93\x94");
    if (secret == no_place && begin >= 2 && begin != no_place) {
      const size_t end = word.find_first_of("= \t", begin);
      const std::string flag = in_lower_case(word.substr(begin, end - begin));
      among_rules = flag == "user";
      is_value = names_a_secret(flag) && end == no_place;
      if (names_a_secret(flag) && end != no_place) secret = end + 1;
    }
    if (among_rules) secret = std::min(secret, place_of_password_rule(word));
    std::string rest =
        secret < word.size() ? word.substr(0, secret) + "*" : without_embedded_password(word);
    if (const size_t value = place_of_password_value(rest); value < rest.size())
      rest.replace(value, no_place, "*");
    shown.push_back(std::move(rest));
  }
  return shown;
}

std::vector<std::string> take_arguments(int count, char** words) {
  if (count < 2) return {};
  std::vector<std::string> arguments(words + 1, words + count);
  // The kernel has put the words one behind the other. Closing the gaps hides the length of each secret.
  if (const auto shown = without_secrets(arguments); shown != arguments) {
    for (int i = 1; i < count; ++i) std::memset(words[i], 0, std::strlen(words[i]));
    char* next = words[1];
    for (const std::string& word : shown) next = std::ranges::copy(word, next).out + 1;
  }
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i].find('*') == no_place) continue;
    const std::string name = variable_for(arguments.size() - i);
    if (const char* meant = std::getenv(name.c_str())) arguments[i] = meant;
    ::unsetenv(name.c_str());
  }
  return arguments;
}

std::vector<std::string> move_secrets_to_environment(std::vector<std::string>& arguments) {
  const std::vector<std::string> meant = std::exchange(arguments, without_secrets(arguments));
  std::vector<std::string> variables;
  for (size_t i = 0; i < meant.size(); ++i) {
    if (arguments[i] != meant[i])
      variables.push_back(variable_for(meant.size() - i) + "=" + meant[i]);
  }
  return variables;
}

}  // namespace coterie::cli
