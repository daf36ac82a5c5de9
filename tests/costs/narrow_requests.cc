// See narrow_requests.h.
#include "tests/costs/narrow_requests.h"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

namespace coterie::costs {

namespace {

namespace synopsis = state::synopsis;
using synopsis::split;

// Elements are numbered from 1 - elements / 2 on. The few that requests name are just their numbers.
std::string element(int number) {
  return std::to_string(number) + std::string(number >= 1 && number <= 2 ? 0 : 100, 'v');
}

// Requests of `head` and then the words for `at_once` elements each.
Pipeline filling(const Words& head, int elements, const std::function<Words(int number)>& words_for,
                 int at_once = 500) {
  Pipeline requests;
  for (int i = 0; i < elements; ++i) {
    if (i % at_once == 0) requests.push_back(head);
    for (std::string& word : words_for(i + 1 - elements / 2))
      requests.back().push_back(std::move(word));
  }
  return requests;
}

Words alone(int number) { return {element(number)}; }
Words twice(int number) { return {element(number), element(number)}; }
Words scored(int number) { return {std::to_string(number), element(number)}; }

Pipeline long_string(const std::string& key, int n) {
  return filling({"append", key}, n, alone, 1);
}
Pipeline sketch(const std::string& key, int n) { return filling({"pfadd", key}, n, alone); }
Pipeline long_list(const std::string& key, int n) { return filling({"rpush", key}, n, alone); }
Pipeline large_set(const std::string& key, int n) { return filling({"sadd", key}, n, alone); }
Pipeline sorted_set(const std::string& key, int n) { return filling({"zadd", key}, n, scored); }

Pipeline vector_set(const std::string& key, int elements) {
  return filling({"vadd", key, "VALUES", "2", "1"}, elements, scored, 1);
}

Pipeline bloom_filter(const std::string& key, int elements) {
  return {{"bf.insert", key, "CAPACITY", std::to_string(50 * elements), "ITEMS", "2"}};
}

Pipeline hash(const std::string& key, int elements) {
  return filling({"hset", key}, elements, twice);
}

Pipeline timed_hash(const std::string& key, int elements) {
  const int at_once = std::min(elements, 500);
  return filling({"hsetex", key, "EX", "100000", "FIELDS", std::to_string(at_once)}, elements,
                 twice);
}

Pipeline places(const std::string& key, int elements) {
  return filling({"geoadd", key}, elements, [](int number) {
    const int row = number / 80;
    return Words{std::to_string(number % 80), std::to_string(1 + row * 0.5), element(number)};
  });
}

// All but the last tenth is pending for the consumer `other`.
Pipeline stream(const std::string& key, int elements) {
  Pipeline requests = filling(
      {"xadd", key}, elements,
      [&](int number) {
        return Words{std::to_string(number + 100'000), "1", element(number)};
      },
      1);
  requests.push_back({"xgroup", "create", key, "g", "0"});
  requests.push_back({"xreadgroup", "GROUP", "g", "other", "COUNT",
                      std::to_string(elements * 9 / 10), "STREAMS", key, ">"});
  return requests;
}

Pipeline document(const std::string& key, int elements) {
  std::string members, items;
  for (int i = 0; i < elements; ++i) {
    members += fmt::format(R"("{}":0,)", element(i + 3));
    items += fmt::format(R"("{}",)", element(i + 3));
  }
  return {{"json.set", key, "$",
           fmt::format(R"({{{}"n":1,"b":true,"s":"s","a":[{}1]}})", members, items)}};
}

// A third each: strings with a deadline, strings without, and hashes.
Pipeline many_keys(const std::string& key, int elements) {
  Pipeline requests{{"set", key, "1"}};
  for (int i = 0; i < elements && elements > 10; i += 3) {
    requests.push_back({"set", element(i + 3), element(i), "EX", "100000"});
    requests.push_back({"set", element(i + 4), element(i)});
    requests.push_back({"hset", element(i + 5), "f", element(i)});
  }
  return requests;
}

Pipeline many_hashes(const std::string& key, int elements) {
  const auto page = [](const std::string& name, int number) {
    return Words{"hset", name,
                 "1",    std::to_string(number),
                 "2",    fmt::format("common w{}", number),
                 "3",    fmt::format("t{}", number),
                 "5",    "xy"};
  };
  Pipeline requests{page(key, 1)};
  for (int i = 2; i < elements && elements > 10; ++i) requests.push_back(page(element(i + 1), i));
  return requests;
}

std::string meaning_of(const std::string& word, std::string_view command) {
  static const std::map<std::string, std::string> meanings{
      {"key", "@key"},         {"source", "@key"},    {"key...", "@small"},
      {"source...", "@small"}, {"numkeys", "2"},      {"destination", "@new"},
      {"newkey", "@new"},      {"seconds", "100000"}, {"milliseconds", "100000"},
      {"cursor", "0"},         {"pattern", "*"},      {"group", "g"},
      {"min-idle-time", "0"},  {"path", "$.n"},       {"unit", "km"},
      {"type", "u8"},          {"feed", "changes"},   {"query", "w1"},
      {"json", "{}"},          {"id", "100001"}};
  if (command[0] == 'x' && (word == "start" || word == "end")) return "100001";
  if (command[0] == 'x' && word == "threshold") return "90000";  // little or nothing is trimmed
  if (const auto found = meanings.find(word); found != meanings.end()) return found->second;
  if (word.starts_with("unix-"))
    return word.ends_with("milliseconds") ? "4000000000000" : "4000000000";
  if (word.ends_with("...")) return "";
  return word[0] >= 'a' && word[0] <= 'z' ? "1" : word;
}

// Where the synopsis does not lead to a valid request, or not to a narrow one.
std::multimap<std::string_view, std::string> written_forms() {
  return {{"bf.reserve", "@new 0.01 100"},
          {"bitfield", "@key INCRBY u8 0 1"},
          {"bitfield_ro", "@key GET u8 0"},
          {"eval eval_ro",
           "return/redis.call('type',KEYS[1])==redis.call('type',KEYS[2]) 2 @key @small"},
          {"once fence", "@new 1 expire @key 100000"},
          {"ft.create", "2 PREFIX 1 none SCHEMA 2 NUMERIC"},
          {"ft.alter", "1 SCHEMA ADD 4 NUMERIC"},
          {"ft.search", "1 @1:[1,1]"},
          {"ft.search", "1 @3:{t1}"},
          {"ft.tagvals", "1 3"},
          {"ft.hybrid", "1 SEARCH w1 VSIM @5 $v FILTER @3:{t1} PARAMS 2 v ab"},
          {"ft.aliasadd ft.aliasupdate", "other 1"},
          {"ft.aliasdel", "alias"},
          {"feed|create", "other PREFIX none"},
          {"geosearch", "@key FROMMEMBER 1 BYRADIUS 1 km"},
          {"geosearchstore", "@new @key FROMMEMBER 1 BYRADIUS 1 km"},
          {"json.arrappend", "@key $.a 1"},
          {"json.arrlen json.arrpop", "@key $.a"},
          {"json.toggle", "@key $.b"},
          {"json.strappend", R"(@key $.s "more")"},
          {"lmove", "@key @small LEFT LEFT"},
          {"lmove", "@small @key LEFT LEFT"},
          {"ltrim", "@key 1 -2"},
          {"msetex", "1 @key 1"},
          {"sdiff", "@small @key"},
          {"zdiff", "2 @small @key"},
          {"smove", "@small @key 1"},
          {"vadd", "@key VALUES 2 1 1 new"},
          {"vsim", "@key ELE 1 COUNT 1"},
          {"vrange", "@key [1 + 1"},
          {"xadd", "@key * 1 1"},
          {"xadd", "@key ACKED MINID 90002 * 1 1"},
          {"xadd", "@key DELREF MINID 90002 * 1 1"},
          {"xcfgset", "@key IDMP-DURATION 1"},
          {"xgroup|create", "@key other 0"},
          {"xpending", "@key g - + 1"},
          {"xread", "COUNT 1 STREAMS @key @small 100001 100001"},
          {"xreadgroup", "GROUP g 1 COUNT 1 STREAMS @key @small > >"},
          {"xreadgroup", "GROUP g other COUNT 1 STREAMS @key 100001"},
          {"xreadgroup", "GROUP g 1 STREAMS @key 0"},
          {"xsetid", "@key 200000"},
          {"zlexcount zrangebylex zremrangebylex zrevrangebylex", "@key [1 [1"}};
}

}  // namespace

const std::vector<Family>& families() {
  static const std::vector<Family> all{{"many keys", "string", many_keys, true},
                                       {"many hashes", "hash search", many_hashes, true},
                                       {"string", "string bitmap", long_string},
                                       {"sketch", "hyperloglog", sketch},
                                       {"list", "list", long_list},
                                       {"hash", "hash", hash},
                                       {"timed hash", "hash", timed_hash},
                                       {"set", "set", large_set},
                                       {"sorted set", "sorted-set", sorted_set},
                                       {"places", "geo", places},
                                       {"stream", "stream", stream},
                                       {"document", "json", document},
                                       {"vector set", "vector-set", vector_set},
                                       {"filter", "bloom", bloom_filter}};
  return all;
}

bool works_on(const state::CommandDefinition& command, const Family& family) {
  const auto has_group = [&](const Family& one) {
    return std::ranges::count(split(std::string(one.groups)), name_of(command.family)) > 0;
  };
  if (std::ranges::any_of(families(), has_group)) return has_group(family);
  return !command.keys.empty() || command.nested_at != 0 || family.has_many_keys;
}

std::vector<Words> narrow_forms_of(const state::CommandDefinition& command) {
  static const synopsis::Vocabulary vocabulary{meaning_of, written_forms()};
  std::vector<Words> forms = synopsis::forms_of(command, vocabulary);
  for (Words& form : forms) std::erase(form, "");
  return forms;
}

}  // namespace coterie::costs
