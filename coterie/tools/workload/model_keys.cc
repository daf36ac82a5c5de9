// The reference model's rules for keys of any type, databases, messages and the caches of scripts
// and functions.
#include <algorithm>
#include <tuple>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

constexpr std::string_view type_names[] = {"string", "list",      "hash",      "set",      "zset",
                                           "stream", "ReJSON-RL", "vectorset", "MBbloom--"};

std::string_view type_name(const Item* item) {
  return item == nullptr ? "none" : type_names[static_cast<size_t>(item->type)];
}

size_t take_database(Call& c) {
  const auto db = static_cast<size_t>(c.count());
  if (db >= databases) c.refuse();
  return db % databases;
}

Reply count_keys(Call& c) {
  int64_t count = 0;
  for (const std::string& key : c.rest()) {
    count += c.find(key) == nullptr ? 0 : 1;
    if (c.is("del") || c.is("unlink")) c.put(key, {});
  }
  return integer(count);
}

Reply expire(Call& c) {
  const std::string key = c.word();
  const int64_t deadline_ms = c.is("persist") ? never : take_deadline(c);
  const auto conditions = c.options({"NX", "XX", "GT", "LT"});
  const Item* item = c.find(key);
  if (item == nullptr || !may_set_deadline(conditions, item->deadline_ms, deadline_ms) ||
      (deadline_ms == never && item->deadline_ms == never))
    return integer(0);
  c.write(key, item->type).deadline_ms = deadline_ms;
  return integer(1);
}

Reply ttl(Call& c) {
  const Item* item = c.find(c.word());
  return item == nullptr ? integer(-2) : time_left(c, item->deadline_ms, 500);
}

Reply transfer(Call& c) {
  const Key from{c.command.db, c.word()};
  Key to = c.is("move") ? Key{take_database(c), from.second} : Key{from.first, c.word()};
  if (c.option("DB")) to.first = take_database(c);
  const bool replaces = c.is("rename") || c.option("REPLACE");
  const Item* item = c.find(from);
  if (c.name_has("rename") ? item == nullptr : from == to) return c.refuse();
  if (item == nullptr || (!replaces && c.find(to) != nullptr)) return integer(0);
  const Item moved = *item;
  if (!c.is("copy")) c.put(from, {});
  c.put(to, moved);
  return c.is("rename") ? ok() : integer(1);
}

Reply keys(Call& c) {
  const std::string pattern = c.word();
  Words found;
  for (const auto& [key, item] : c.data.keys[c.command.db]) {
    if (glob(pattern, key)) found.push_back(key);
  }
  return in_any_order(texts(found));
}

Reply scan_keys(Call& c) {
  std::map<std::string, std::optional<Reply>> all;
  for (const auto& [key, item] : c.data.keys[c.command.db]) all[key];
  return scan(c, all);
}

// Takes the streams of feeds out of the databases for as long as it exists.
class FeedsSetAside {
 public:
  explicit FeedsSetAside(Data& data) : data_(data) {
    for (const auto& [db, name] : data_.feeds) data_.keys[db].erase(name);
  }
  ~FeedsSetAside() {
    for (const auto& [db, name] : data_.feeds)
      data_.keys[db][name] = std::make_shared<Item>(Item{.type = Type::stream});
  }

 private:
  Data& data_;
};

Reply flush(Call& c) {
  c.options({"ASYNC", "SYNC"});
  const FeedsSetAside feeds(c.data);
  for (size_t db = 0; db < databases; ++db) {
    if (c.is("flushdb") && db != c.command.db) continue;
    for (const auto& [key, item] : std::exchange(c.data.keys[db], {}))
      c.data.changes.push_back({{db, key}, Change::Cause::flush});
  }
  return ok();
}

Reply swapdb(Call& c) {
  const size_t one = take_database(c), other = take_database(c);
  if (one == other) return ok();
  const FeedsSetAside feeds(c.data);
  std::swap(c.data.keys[one], c.data.keys[other]);
  for (const size_t db : {one, other}) {
    for (const auto& [key, item] : c.data.keys[db]) {
      c.data.changes.push_back({{one, key}, Change::Cause::swap});
      c.data.changes.push_back({{other, key}, Change::Cause::swap});
    }
  }
  return ok();
}

Reply dump(Call& c) {
  const Item* item = c.find(c.word());
  if (item == nullptr) return null();
  c.learned.dumps[c.reply.text] = *item;
  return c.accept_if(c.reply.kind == Reply::Kind::bulk, "a payload");
}

Reply restore(Call& c) {
  const std::string key = c.word();
  const int64_t ms = c.count();
  const auto known = c.learned.dumps.find(c.word());
  const auto chosen = c.options({"REPLACE", "ABSTTL"});
  if (c.option("IDLETIME") || c.option("FREQ")) c.count();
  if (known == c.learned.dumps.end()) return c.abstain();
  if (c.find(key) != nullptr && !chosen.contains("REPLACE")) return c.refuse();
  Item item = known->second;
  item.deadline_ms = ms == 0 ? never : ms + (chosen.contains("ABSTTL") ? 0 : c.now_ms);
  c.put(key, std::move(item));
  return ok();
}

// Without BY and GET.
Reply sort(Call& c) {
  const Item* item = c.find(c.word());
  int64_t offset = 0, count = -1;
  if (c.option("LIMIT")) {
    offset = c.count();
    count = c.number();
  }
  const auto chosen = c.options({"ASC", "DESC", "ALPHA"});
  const bool stores = c.option("STORE");
  const std::string destination = stores ? c.word() : "";
  if (c.left() > 0) return c.abstain();
  std::vector<std::pair<double, std::string>> rows;
  if (item != nullptr) {
    if (item->type != Type::list && item->type != Type::set && item->type != Type::zset)
      return c.refuse();
    for (const std::string& one : item->list) rows.emplace_back(0, one);
    for (const std::string& one : item->set) rows.emplace_back(0, one);
    for (const auto& [one, score] : item->scores) rows.emplace_back(0, one);
  }
  for (auto& [weight, one] : rows) {
    if (chosen.contains("ALPHA")) break;
    if (!to_real(one)) return c.abstain();
    weight = to_real(one).value_or(0);
  }
  std::ranges::sort(rows);
  if (chosen.contains("DESC")) std::ranges::reverse(rows);
  Words result;
  for (auto i = static_cast<size_t>(offset); i < rows.size() && count-- != 0; ++i)
    result.push_back(rows[i].second);
  if (!stores) return texts(result);
  c.put(destination, Item{.type = Type::list, .list = result});
  return integer(result.size());
}

Reply publish(Call& c) {
  const std::string channel = c.word();
  c.data.published.push_back({channel, c.word(), c.is("spublish")});
  return c.accept_if(c.reply.kind == Reply::Kind::integer, "a number");
}

// 1: it must be in the cache, 0: it cannot be; none: either is right.
std::optional<bool> is_cached(const Call& c, const std::string& hash) {
  const auto known = c.learned.script_of_hash.find(hash);
  if (known == c.learned.script_of_hash.end()) return {};
  if (c.data.scripts_loaded.contains(known->second)) return true;
  return c.data.scripts_seen.contains(known->second) ? std::nullopt : std::optional(false);
}

Reply script_load(Call& c) {
  const std::string source = c.word();
  if (c.reply.is_error()) return c.abstain();
  c.data.scripts_loaded.insert(source);
  const auto known = c.learned.script_of_hash.emplace(c.reply.text, source).first;
  return c.accept_if(known->second == source && c.reply.text.size() == 40, "its hash");
}

Reply script_exists(Call& c) {
  Replies replies;
  for (const std::string& hash : c.rest()) {
    const auto cached = is_cached(c, hash);
    replies.push_back(cached ? integer(*cached) : element(c.reply, replies.size()));
  }
  return array(std::move(replies));
}

// Only whether the script is found. The commands that it calls are judged each by itself.
Reply call_script(Call& c) {
  const std::string name = c.rest().at(0);
  const bool missing = c.reply.is_error() && (c.reply.text.starts_with("NOSCRIPT") ||
                                              c.reply.text.starts_with("ERR Function not found"));
  std::optional<bool> there = true;
  if (c.name_has("evalsha")) there = is_cached(c, name);
  if (c.name_has("fcall")) {
    there = std::ranges::any_of(c.data.libraries, [&](const auto& library) {
      // The recipes' libraries compute the names of their functions.
      if (name.starts_with("coterie_")) return name.starts_with(library.first + "_");
      return library.second.find("'" + name + "'") != std::string::npos;
    });
  }
  if (there == false) return c.refuse();
  return there && missing ? text("<the script's reply>") : c.reply;
}

Reply function_load(Call& c) {
  const bool replaces = c.option("REPLACE");
  const std::string code = c.word();
  const size_t first = code.find("name=");
  if (first == std::string::npos) return c.abstain();
  const std::string name = code.substr(first + 5, code.find('\n') - first - 5);
  if ((c.data.libraries.contains(name) && !replaces) ||
      code.find("register_function") == std::string::npos)
    return c.refuse();
  c.data.libraries[name] = code;
  return text(name);
}

std::map<std::string, std::string> libraries_in(const Reply& list) {
  std::map<std::string, std::string> libraries;
  for (const Reply& one : list.elements)
    libraries[field_of(one, "library_name").text] = field_of(one, "library_code").text;
  return libraries;
}

Reply function_list(Call& c) {
  const std::string pattern = c.option("LIBRARYNAME") ? c.word() : "*";
  const bool with_code = c.option("WITHCODE");
  std::map<std::string, std::string> wanted;
  for (const auto& [name, code] : c.data.libraries) {
    if (glob(pattern, name)) wanted[name] = with_code ? code : "";
  }
  return c.accept_if(libraries_in(c.reply) == wanted, "the libraries that were loaded");
}

// The libraries of a payload are kept as the fields of a hash.
Reply function_dump(Call& c) {
  Item& kept = c.learned.dumps[c.reply.text] = Item();
  for (const auto& [name, code] : c.data.libraries) kept.hash[name] = {code};
  return c.accept_if(c.reply.kind == Reply::Kind::bulk, "a payload");
}

Reply function_restore(Call& c) {
  const auto known = c.learned.dumps.find(c.word());
  const auto chosen = c.options({"FLUSH", "APPEND", "REPLACE"});
  if (known == c.learned.dumps.end()) return c.refuse();
  if (chosen.contains("FLUSH")) c.data.libraries.clear();
  for (const auto& [name, code] : known->second.hash) {
    if (c.data.libraries.contains(name) && !chosen.contains("REPLACE")) return c.refuse();
    c.data.libraries[name] = code.value;
  }
  return ok();
}

Reply flush_scripts(Call& c) {
  c.options({"ASYNC", "SYNC"});
  if (c.is("function|flush")) {
    c.data.libraries.clear();
  } else {
    c.data.scripts_loaded.clear();
    c.data.scripts_seen.clear();
  }
  return ok();
}

}  // namespace

bool may_set_deadline(const std::set<std::string_view>& conditions, int64_t old_ms,
                      int64_t new_ms) {
  return !(conditions.contains("NX") && old_ms != never) &&
         !(conditions.contains("XX") && old_ms == never) &&
         !(conditions.contains("GT") && new_ms <= old_ms) &&
         !(conditions.contains("LT") && new_ms >= old_ms);
}

int64_t take_deadline(Call& c) {
  return c.count() * (c.name_has("pexpire") ? 1 : 1'000) + (c.name_has("at") ? 0 : c.now_ms);
}

Reply time_left(const Call& c, int64_t deadline_ms, int64_t rounding_ms) {
  if (deadline_ms == never) return integer(-1);
  const int64_t ms = deadline_ms - (c.name_has("ttl") ? c.now_ms : 0);
  return integer(c.name_has("pttl") || c.name_has("pexpire") ? ms : (ms + rounding_ms) / 1'000);
}

Reply scan(Call& c, const std::map<std::string, std::optional<Reply>>& all) {
  const bool from_start = c.word() == "0";
  const std::string pattern = c.option("MATCH") ? c.word() : "*";
  if (c.option("COUNT") && c.count() == 0) return c.abstain();
  const std::string type = c.option("TYPE") ? c.word() : "";
  const bool with_values =
      c.options({"NOVALUES", "NOSCORES"}).empty() && (c.is("hscan") || c.is("zscan"));
  std::map<std::string, std::optional<Reply>> wanted;
  for (const auto& [name, value] : all) {
    if (glob(pattern, name) && (type.empty() || type_name(c.find(name)) == type))
      wanted[name] = value;
  }
  const Reply& found = element(c.reply, 1);
  bool right = found.kind == Reply::Kind::array;
  for (size_t i = 0; right && i < found.elements.size(); i += with_values ? 2 : 1) {
    const auto taken = wanted.extract(found.elements[i].text);
    right = !taken.empty() &&
            (!with_values || matches(taken.mapped().value_or(null()), element(found, i + 1)));
  }
  const bool whole = from_start && element(c.reply, 0).text == "0";
  return c.accept_if(right && (!whole || wanted.empty()), "matching elements, each once");
}

Reply sample(Call& c, const std::map<std::string, Reply>& all, std::string_view with_values) {
  if (c.left() == 0) return all.empty() ? null() : c.accept_if(all.contains(c.reply.text), "one");
  const int64_t count = c.number();
  const size_t width = !with_values.empty() && c.option(with_values) ? 2 : 1;
  const size_t wanted = count < 0 && !all.empty()
                            ? static_cast<size_t>(-count)
                            : std::min(static_cast<size_t>(count), all.size());
  bool right = c.reply.kind == Reply::Kind::array && c.reply.elements.size() == wanted * width;
  std::set<std::string> seen;
  for (size_t i = 0; right && i < wanted * width; i += width) {
    const auto found = all.find(c.reply.elements[i].text);
    right = found != all.end() && (seen.insert(found->first).second || count < 0) &&
            (width == 1 || matches(found->second, c.reply.elements[i + 1]));
  }
  return c.accept_if(right, std::to_string(wanted) + " of its elements");
}

void add_key_rules(Rules& rules) {
  add_rules(rules, "del unlink exists touch", count_keys);
  add_rules(rules, "type",
            [](Call& c) { return simple(std::string(type_name(c.find(c.word())))); });
  add_rules(rules, "expire pexpire expireat pexpireat persist", expire);
  add_rules(rules, "ttl pttl expiretime pexpiretime", ttl);
  add_rules(rules, "rename renamenx copy move", transfer);
  add_rules(rules, "keys", keys);
  add_rules(rules, "scan", scan_keys);
  add_rules(rules, "randomkey", [](Call& c) {
    if (c.data.keys[c.command.db].empty()) return null();
    return c.accept_if(c.find(c.reply.text) != nullptr, "a key");
  });
  add_rules(rules, "dbsize", [](Call& c) { return integer(c.data.keys[c.command.db].size()); });
  add_rules(rules, "time", [](Call& c) {
    const int64_t within_ms = std::atoll(element(c.reply, 1).text.c_str()) % 1'000;
    return texts(
        {std::to_string(c.now_ms / 1'000), std::to_string(c.now_ms % 1'000 * 1'000 + within_ms)});
  });
  add_rules(rules, "flushdb flushall", flush);
  add_rules(rules, "swapdb", swapdb);
  add_rules(rules, "dump", dump);
  add_rules(rules, "restore restore-asking", restore);
  add_rules(rules, "sort sort_ro", sort);
  add_rules(rules, "publish spublish", publish);
  add_rules(rules, "eval eval_ro evalsha evalsha_ro fcall fcall_ro", call_script);
  add_rules(rules, "script|load", script_load);
  add_rules(rules, "script|show", [](Call& c) {
    const std::string hash = c.word();
    const auto cached = is_cached(c, hash);
    return !cached ? c.abstain() : *cached ? text(c.learned.script_of_hash.at(hash)) : c.refuse();
  });
  add_rules(rules, "script|exists", script_exists);
  add_rules(rules, "script|flush function|flush", flush_scripts);
  add_rules(rules, "function|load", function_load);
  add_rules(rules, "function|delete",
            [](Call& c) { return c.data.libraries.erase(c.word()) > 0 ? ok() : c.refuse(); });
  add_rules(rules, "function|list", function_list);
  add_rules(rules, "function|dump", function_dump);
  add_rules(rules, "function|restore", function_restore);
}

}  // namespace coterie::workload::model
