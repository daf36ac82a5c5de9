// See wide_requests.h. In a form, a word that begins with @ depends on the family.
#include "tests/limits/wide_requests.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

namespace coterie::state::wide {

namespace {

using synopsis::split;

constexpr int value_bytes = 32 << 10, usual_keys = family_bytes / value_bytes;
constexpr int entry_bytes = 2'000;  // two fill a block

std::string key_of(int key) { return fmt::format("{{k}}:{}", key); }
// Equal values would be stored only once.
std::string text_of(int key, size_t bytes = value_bytes) {
  return std::to_string(key) + std::string(bytes, 'v');
}
int entries_of(int keys) { return family_bytes / keys / entry_bytes + 1; }

// The first half is delivered, and every other entry of it is still pending.
std::vector<Words> stream_of(int key, int entries) {
  std::vector<Words> all{{"xgroup", "create", key_of(key), "g", "0", "MKSTREAM"}};
  for (int id = 1; id <= entries; ++id) {
    all.push_back({"xadd", key_of(key), std::to_string(id), "1", text_of(key, entry_bytes)});
    if (id > entries / 2) continue;
    all.push_back({"xreadgroup", "GROUP", "g", "1", "STREAMS", key_of(key), ">"});
    if (id % 2 == 0) all.push_back({"xack", key_of(key), "g", std::to_string(id)});
  }
  return all;
}

std::vector<Words> hash_of_key(int key) {
  return {{"hset", key_of(key), "1", "1", "2", "2", "body", text_of(key)}};
}

std::vector<Words> sketch_of(int key) {
  return {{"pfadd", key_of(key), std::to_string(key)}, {"pfdebug", "TODENSE", key_of(key)}};
}

// Adds elements in requests of a hundred. `@` in an element stands for a long text.
std::vector<Words> large_collection(const std::string& command, const Words& element) {
  constexpr int element_bytes = 1'000;
  std::vector<Words> all;
  for (int i = 1; i <= family_bytes / element_bytes; ++i) {
    if (i % 100 == 1) all.push_back({command, key_of(0)});
    for (const std::string& word : element)
      all.back().push_back(word == "@" && i > 2 ? text_of(i, element_bytes) : std::to_string(i));
  }
  return all;
}

// What a word of a synopsis stands for. Any other word in lower case is 1, which is also an element of each value.
std::string meaning_of(const std::string& word, std::string_view group) {
  static const std::map<std::string, std::string> meanings{{"key", "@key"},
                                                           {"source", "@key"},
                                                           {"key...", "@other-keys"},
                                                           {"source...", "@other-keys"},
                                                           {"numkeys", "@keys"},
                                                           {"destination", "@new"},
                                                           {"newkey", "@new"},
                                                           {"id...", "@other-ids"},
                                                           {"numids", "@ids"},
                                                           {"count", "100000"},
                                                           {"limit", "100000"},
                                                           {"radius", "100000"},
                                                           {"seconds", "100000"},
                                                           {"milliseconds", "100000"},
                                                           {"start", "0"},
                                                           {"stop", "-2"},
                                                           {"end", "100000"},
                                                           {"min", "(0"},
                                                           {"max", "(2"},
                                                           {"offset", "0"},
                                                           {"cursor", "0"},
                                                           {"pattern", "*"},
                                                           {"group", "g"},
                                                           {"min-idle-time", "0"},
                                                           {"path", "$.*"},
                                                           {"unit", "km"},
                                                           {"type", "u8"},
                                                           {"feed", "changes"},
                                                           {"position", "@position"},
                                                           {"prefix", "{k}"},
                                                           {"query", "*"},
                                                           {"json", "{}"}};
  if (const auto found = meanings.find(word); found != meanings.end()) return found->second;
  if (word.starts_with("unix-")) return "100000";
  if (word == "id" && group == "view") return "@view";
  if (word.ends_with("...")) return "";
  return word[0] >= 'a' && word[0] <= 'z' ? "1" : word;
}

// Where the synopsis does not lead to a valid request, or not to the widest.
std::multimap<std::string_view, std::string> written_forms() {
  return {{"bf.reserve", "@new 0.01 100"},
          {"bitfield", "@key INCRBY u8 0 1"},
          {"eval eval_ro",
           "for/i,k/in/ipairs(KEYS)/do/redis.call('bitcount',k)/end @keys @key @other-keys"},
          {"once fence", "@new 1 rename @key @new"},
          {"ft.create", "2 SCHEMA 2 NUMERIC"},
          {"ft.alter", "1 SCHEMA ADD 2 NUMERIC"},
          {"ft.aggregate", "1 * LOAD 1 2"},
          {"ft.aggregate", "1 * LOAD *"},
          {"ft.search", "1 * RETURN 1 2 LIMIT 0 10000"},
          {"ft.search", "1 * LIMIT 0 10000"},
          {"ft.tagvals", "1 3"},
          {"ft.hybrid", "1 SEARCH * VSIM @4 abcd COMBINE RRF 2 WINDOW 10000 LOAD * LIMIT 0 10000"},
          {"ft.aliasadd ft.aliasupdate", "other 1"},
          {"ft.aliasdel", "alias"},
          {"feed|create", "other PREFIX {k}"},
          {"geosearch", "@key FROMLONLAT 1 1 BYRADIUS 100000 km"},
          {"geosearchstore", "@new @key FROMLONLAT 1 1 BYRADIUS 100000 km"},
          {"hdel", "@key body"},
          {"json.mget", "@key @other-keys $.n"},
          {"json.del json.forget json.clear", "@key $.n"},
          {"json.strappend", R"(@key $.s "more")"},
          {"json.mset", "@triples"},
          {"lcs", "@key @new"},
          {"msetex", "1 @key 1"},
          {"sort sort_ro", "numbers BY {k}:*->1 GET {k}:*->2"},
          {"sort sort_ro", "numbers BY {k}:* ALPHA"},
          {"sort", "numbers GET {k}:*->body STORE sorted"},
          {"vadd", "@key VALUES 2 1 1 3"},
          {"vsim", "@key ELE 1 COUNT 100000"},
          {"vrange", "@key - +"},
          {"xadd", "@key ACKED MAXLEN ~ 1 * 1 1"},
          {"xadd", "@key DELREF MAXLEN 1 * 1 1"},
          {"xcfgset", "@key IDMP-DURATION 1"},
          {"xgroup|create", "@key other 0"},
          {"xpending", "@key g - + 100000"},
          {"xread", "STREAMS @key @other-keys @each:0"},
          {"xreadgroup", "GROUP g 1 STREAMS @key @other-keys @each:0"},
          {"xreadgroup", "GROUP g 1 STREAMS @key @other-keys @each:>"},
          {"xreadgroup", "GROUP g 2 CLAIM 0 NOACK STREAMS @key >"},
          {"xsetid", "@key 100000"}};
}

void expand(const std::string& word, const Family& family, int key, Words& out) {
  const int entries = entries_of(family.keys);
  if (word == "@key" || word == "@new") {
    out.push_back(key_of(word == "@key" ? key : -1 - key));
  } else if (word == "@keys" || word == "@ids") {
    out.push_back(std::to_string(word == "@keys" ? family.keys : (entries + 1) / 2));
  } else if (word == "@other-keys") {
    for (int i = 1; i < family.keys; ++i) out.push_back(key_of(i));
  } else if (word == "@other-ids") {
    for (int id = 3; id <= entries; id += 2) out.push_back(std::to_string(id));
  } else if (word == "@triples") {
    for (int i = 0; i < family.keys; ++i) out.insert(out.end(), {key_of(i), "$.n", "2"});
  } else if (word.starts_with("@each:")) {
    out.insert(out.end(), static_cast<size_t>(family.keys), word.substr(6));
  } else if (!word.empty()) {
    out.push_back(word);
  }
}

}  // namespace

bool always_fails(const CommandDefinition& command) {
  static const std::set<std::string_view> names{
      "incr",           "incrby",  "incrbyfloat", "increx", "decr",     "decrby", "restore",
      "restore-asking", "evalsha", "evalsha_ro",  "fcall",  "fcall_ro", "onerror"};
  return names.contains(command.name) || command.name.starts_with("script|") ||
         command.name.starts_with("function|");
}

const std::vector<Family>& families() {
  using All = std::vector<Words>;
  static const std::vector<Family> all{
      {"strings", "string bitmap coterie scripting", usual_keys,
       [](int key) {
         return All{{"set", key_of(key), text_of(key)}};
       }},
      {"sketches", "hyperloglog", family_bytes / 12'288, sketch_of},
      {"lists", "list", usual_keys,
       [](int key) {
         return All{{"rpush", key_of(key), "1", "2", text_of(key), "3"}};
       }},
      {"hashes", "hash search", usual_keys, hash_of_key},
      {"timed hashes", "hash", usual_keys,
       [](int key) {
         return All{hash_of_key(key)[0], {"hexpire", key_of(key), "1000", "FIELDS", "1", "1"}};
       }},
      {"sets", "set", usual_keys,
       [](int key) {
         return All{{"sadd", key_of(key), "1", "2", text_of(key)}};
       }},
      {"sorted sets", "sorted-set geo", usual_keys,
       [](int key) {
         return All{{"zadd", key_of(key), "1", "1", "2", text_of(key), "3", "3"}};
       }},
      {"documents", "json", usual_keys,
       [](int key) {
         return All{{"json.set", key_of(key), "$",
                     R"({"n":1,"a":[1,2],"b":true,"s":")" + text_of(key) + "\"}"}};
       }},
      {"vector sets", "vector-set", usual_keys,
       [](int key) {
         return All{{"vadd", key_of(key), "VALUES", "2", "1", "2", "1"},
                    {"vadd", key_of(key), "VALUES", "2", "2", "1", "2", "SETATTR",
                     R"({"s":")" + text_of(key) + "\"}"}};
       }},
      {"filters", "bloom", usual_keys,
       [](int key) {
         Words add{"bf.insert", key_of(key), "CAPACITY", "35000", "ITEMS"};
         for (int i = 0; i < 100; ++i) add.push_back(std::to_string(key + i + 2));
         return All{add};
       }},
      {"one long list", "list", 1, [](int) { return large_collection("rpush", {"@"}); }},
      {"one large hash", "hash", 1,
       [](int) {
         return large_collection("hset", {"field", "@"});
       }},
      {"one large set", "set", 1, [](int) { return large_collection("sadd", {"@"}); }},
      {"one large sorted set", "sorted-set geo", 1,
       [](int) {
         return large_collection("zadd", {"score", "@"});
       }},
      {"streams", "stream", usual_keys,
       [](int key) { return stream_of(key, entries_of(usual_keys)); }},
      {"one long stream", "stream", 1, [](int key) { return stream_of(key, entries_of(1)); }}};
  return all;
}

std::vector<Words> requests_to_fill(const Family& family) {
  std::vector<Words> all{split("ft.create 1 SCHEMA 1 NUMERIC 3 TAG 4 VECTOR FLAT 6 TYPE FLOAT32 "
                               "DIM 1 DISTANCE_METRIC L2"),
                         split("ft.aliasadd alias 1")};
  for (int key = 0; key < family.keys; ++key) {
    for (Words& request : family.fill(key)) all.push_back(std::move(request));
    all.push_back({"rpush", "numbers", std::to_string(key)});
  }
  return all;
}

bool works_on(const CommandDefinition& command, const Family& family) {
  const auto has_group = [&](const Family& one) {
    return std::ranges::count(split(std::string(one.groups)), name_of(command.family)) > 0;
  };
  return has_group(family) || std::ranges::none_of(families(), has_group);
}

std::vector<Words> forms_of(const CommandDefinition& command) {
  static const synopsis::Vocabulary vocabulary{meaning_of, written_forms()};
  return synopsis::forms_of(command, vocabulary);
}

std::vector<Words> requests_of(const Words& form, const Family& family) {
  const bool names_one =
      std::ranges::count(form, "@key") > 0 && std::ranges::count(form, "@other-keys") == 0;
  std::vector<Words> requests;
  for (int key = 0; key < (names_one ? family.keys : 1); ++key) {
    Words& request = requests.emplace_back();
    for (const std::string& word : form) expand(word, family, key, request);
  }
  return requests;
}

}  // namespace coterie::state::wide
