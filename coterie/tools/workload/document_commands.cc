// See document_commands.h. No expression draws twice, because compilers order operands differently.
#include "coterie/tools/workload/document_commands.h"

#include <ranges>
#include <string_view>

#include <fmt/format.h>

namespace coterie::workload {

namespace {

std::string any_of(Random& random, std::initializer_list<const char*> all) {
  return all.begin()[random.below(all.size())];
}

std::string draw_json(Random& random, int levels, double share_of_large);

std::string draw_container(Random& random, bool is_object, int levels, double share_of_large) {
  const bool is_large = random.chance(share_of_large);
  const uint64_t size = is_large ? 30 + random.below(50) : random.below(4) + (levels > 2 ? 2 : 0);
  const uint64_t first_name = random.below(3);
  const bool is_long = is_large && random.chance(0.5);  // too long to be packed
  std::string text = is_object ? "{" : "[";
  for (uint64_t i = 0; i < size; ++i) {
    if (i > 0) text += ',';
    if (is_object && i < 3) text += fmt::format("\"{}\":", "abc"[(first_name + i) % 3]);
    if (is_object && i >= 3) text += fmt::format("\"m{}\":", i);
    text += is_long && i >= 3 ? fmt::format("\"{:x>70}\"", i)
                              : draw_json(random, is_large ? 0 : levels - 1, share_of_large);
  }
  return text + (is_object ? "}" : "]");
}

std::string draw_json(Random& random, int levels, double share_of_large) {
  if (levels > 0 && random.chance(0.3 * levels))
    return draw_container(random, random.chance(0.5), levels, share_of_large);
  if (random.chance(0.01)) return '"' + std::string(250 + random.below(10), 'l') + '"';
  return any_of(random, {"0", "1", "2", "3", "-7", "2.5", "1.0", "true", "false", "null", "\"s\"",
                         "\"é\"", "\"\""});
}

std::string draw_path(Random& random) {
  if (random.chance(0.05)) return any_of(random, {"$", "."});
  std::string path = random.chance(0.75) ? "$" : "";
  path += any_of(random, {".a", ".a", ".b", ".b", ".c", "['c']", ".m9", ".*", "..a", "..b", "..*"});
  for (int left = 2; left > 0 && random.chance(0.5); --left) {
    path +=
        random.chance(0.5)
            ? any_of(random, {".a", ".b", ".c", ".m40", "[0]", "[0]", "[1]", "[-1]", "[63]"})
            : any_of(random, {"[*]", "..c", "[0,0]", "[2,0]", "['b','a']", "[1:]", "[::2]",
                              "[-2:70]", "[?@>1]", "[?@<3]", "[?@.a]", "[?@.b==1]", "[?@.*>1]"});
  }
  return path;
}

// The arguments of a form: key, path, value, document, object, index, number, string, milliseconds.
std::string draw_argument(Random& random, std::string_view word) {
  if (word == "k") return draw_document_key(random);
  if (word == "p") return draw_path(random);
  if (word == "v") return draw_json(random, static_cast<int>(random.below(3)), 0);
  if (word == "d") return draw_container(random, true, 4, random.chance(0.2) ? 0.5 : 0.03);
  if (word == "o") return draw_container(random, true, 2, 0);
  if (word == "i") return any_of(random, {"0", "0", "1", "2", "-1", "-2", "64", "-99"});
  if (word == "n") return any_of(random, {"1", "2", "-1", "3", "0.5"});
  if (word == "s") return any_of(random, {"\"x\"", "\"yz\"", "\"\""});
  if (word == "ms") return std::to_string(random.between(50, 3'000));
  return std::string(word);
}

}  // namespace

std::string draw_document_key(Random& random) { return fmt::format("json:{}", random.below(3)); }

std::vector<std::string> draw_document_command(Random& random) {
  const uint64_t chosen = random.below(100);
  const std::string form =
      chosen < 10 ? "JSON.SET k $ d"
      : chosen < 65
          ? any_of(random,
                   {"JSON.SET k p v",           "JSON.SET k p v",        "JSON.SET k p v NX",
                    "JSON.SET k p v XX",        "JSON.MSET k p v k p v", "JSON.MERGE k p o",
                    "JSON.MERGE k p v",         "JSON.DEL k p",          "JSON.FORGET k p",
                    "JSON.CLEAR k p",           "JSON.TOGGLE k p",       "JSON.NUMINCRBY k p n",
                    "JSON.NUMMULTBY k p n",     "JSON.STRAPPEND k p s",  "JSON.ARRAPPEND k p v",
                    "JSON.ARRINSERT k p i v v", "JSON.ARRPOP k p",       "JSON.ARRPOP k p i",
                    "JSON.ARRTRIM k p i i",     "JSON.NUMPOWBY k p 2"})
      : chosen < 94
          ? any_of(random, {"JSON.GET k", "JSON.GET k p", "JSON.GET k p p", "JSON.MGET k k p",
                            "JSON.TYPE k p", "JSON.RESP k p", "JSON.STRLEN k p", "JSON.ARRLEN k p",
                            "JSON.OBJLEN k p", "JSON.OBJKEYS k p", "JSON.ARRINDEX k p v"})
          : any_of(random, {"COPY k k REPLACE", "COPY k k REPLACE", "RENAME k k", "PEXPIRE k ms",
                            "PTTL k", "TYPE k", "GET k", "SET k text NX PX 100"});
  std::vector<std::string> words;
  for (const auto word : std::views::split(form, ' '))
    words.push_back(draw_argument(random, std::string_view(word)));
  return words;
}

}  // namespace coterie::workload
