// The reference model's rules for lists, hashes and sets.
#include <algorithm>
#include <iterator>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

void push_one(Words& list, bool left, const std::string& value) {
  list.insert(left ? list.begin() : list.end(), value);
}

Words pop_some(Words& list, bool left, int64_t count) {
  Words taken;
  for (; count > 0 && !list.empty(); --count) {
    const auto end = left ? list.begin() : list.end() - 1;
    taken.push_back(std::move(*end));
    list.erase(end);
  }
  return taken;
}

bool take_side(Call& c) {
  const bool left = c.option("LEFT");
  if (!left && !c.option("RIGHT")) c.abstain();
  return left;
}

Reply push(Call& c) {
  Words& list = c.write(c.word(), Type::list).list;
  const bool refused = c.name_has("pushx") && list.empty();
  for (const std::string& value : c.rest()) {
    if (!refused) push_one(list, c.name_has("lpush"), value);
  }
  return integer(list.size());
}

Reply pop(Call& c) {
  Words& list = c.write(c.word(), Type::list).list;
  const bool counted = c.left() > 0;
  const int64_t count = counted ? c.count() : 1;
  if (list.empty()) return null();
  const Words taken = pop_some(list, c.is("lpop"), count);
  return counted ? texts(taken) : text(taken.at(0));
}

Reply pop_first_of(Call& c) {
  const bool many = c.name_has("mpop");
  if (c.is("blmpop")) c.score();
  const Words keys = many ? c.counted_words() : c.words(c.left() - 1);
  const bool left = many ? take_side(c) : c.is("blpop");
  if (!many) c.score();
  const int64_t count = c.option("COUNT") ? c.count() : 1;
  if (count == 0) return c.refuse();
  for (const std::string& key : keys) {
    if (c.only_key != nullptr && key != *c.only_key) continue;
    if (c.read(key, Type::list).list.empty()) continue;
    if (c.probing) return ok();
    const Words taken = pop_some(c.write(key, Type::list).list, left, count);
    return array({text(key), many ? texts(taken) : text(taken.at(0))});
  }
  return null();
}

Reply move_element(Call& c) {
  const std::string from = c.word(), to = c.word();
  const bool from_left = c.name_has("lmove") && take_side(c);
  const bool to_left = !c.name_has("lmove") || take_side(c);
  if (c.command.name[0] == 'b') c.score();
  if (c.read(from, Type::list).list.empty()) return null();
  if (c.probing) return *c.only_key == from ? ok() : null();
  const std::string value = pop_some(c.write(from, Type::list).list, from_left, 1).at(0);
  push_one(c.write(to, Type::list).list, to_left, value);
  return text(value);
}

Reply list_range(Call& c) {
  const std::string key = c.word();
  const Words& list = c.read(key, Type::list).list;
  const int64_t start = c.number(), stop = c.number();
  const auto [first, end] = span_of(start, stop, list.size());
  Words part;
  for (size_t i = first; i < end; ++i) part.push_back(list[i]);
  if (c.is("lrange")) return texts(part);
  c.write(key, Type::list).list = part;
  return ok();
}

Reply list_index(Call& c) {
  const std::string key = c.word();
  const Words& list = c.read(key, Type::list).list;
  const int64_t given = c.number();
  const auto index = static_cast<size_t>(given < 0 ? given + std::ssize(list) : given);
  if (c.is("lindex")) return index < list.size() ? text(list[index]) : null();
  if (index >= list.size()) return c.refuse();
  c.write(key, Type::list).list[index] = c.word();
  return ok();
}

Reply lrem(Call& c) {
  Words& list = c.write(c.word(), Type::list).list;
  const int64_t count = c.number();
  const std::string value = c.word();
  if (count < 0) std::ranges::reverse(list);
  int64_t removed = 0;
  Words kept;
  for (std::string& one : list) {
    if (one == value && (count == 0 || removed < std::abs(count))) {
      ++removed;
    } else {
      kept.push_back(std::move(one));
    }
  }
  list = std::move(kept);
  if (count < 0) std::ranges::reverse(list);
  return integer(removed);
}

Reply linsert(Call& c) {
  Words& list = c.write(c.word(), Type::list).list;
  const bool after = c.options({"BEFORE", "AFTER"}).contains("AFTER");
  const auto pivot = std::ranges::find(list, c.word());
  const std::string value = c.word();
  if (pivot == list.end()) return integer(list.empty() ? 0 : -1);
  list.insert(pivot + (after ? 1 : 0), value);
  return integer(list.size());
}

Reply lpos(Call& c) {
  const Words& list = c.read(c.word(), Type::list).list;
  const std::string value = c.word();
  const int64_t rank = c.option("RANK") ? c.number() : 1;
  const bool counted = c.option("COUNT");
  const auto count = static_cast<size_t>(counted ? c.count() : 1);
  const auto most = static_cast<size_t>(c.option("MAXLEN") ? c.count() : 0);
  if (rank == 0) return c.refuse();
  Replies found;
  int64_t skipped = 0;
  for (size_t i = 0; i < list.size() && (most == 0 || i < most); ++i) {
    const size_t index = rank > 0 ? i : list.size() - 1 - i;
    if (list[index] == value && ++skipped >= std::abs(rank) && (count == 0 || found.size() < count))
      found.push_back(integer(index));
  }
  return counted ? array(found) : found.empty() ? null() : found[0];
}

using Hash = std::map<std::string, Field>;

Reply value_in(const Hash& hash, const std::string& name) {
  return hash.contains(name) ? text(hash.at(name).value) : null();
}

Words take_fields(Call& c, size_t words_each = 1) {
  if (!c.option("FIELDS")) c.abstain();
  return c.words(static_cast<size_t>(c.count()) * words_each);
}

Reply hset(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  const size_t before = hash.size();
  while (c.left() > 0) {
    const std::string name = c.word(), value = c.word();
    if (!c.is("hsetnx") || !hash.contains(name)) hash[name] = {value};
  }
  return c.is("hmset") ? ok() : integer(hash.size() - before);
}

Reply hsetex(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  const auto conditions = c.options({"FNX", "FXX"});
  const bool keep = c.option("KEEPTTL");
  const int64_t deadline_ms = c.deadline_option().value_or(never);
  const Words pairs = take_fields(c, 2);
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    if (conditions.contains(hash.contains(pairs[i]) ? "FNX" : "FXX")) return integer(0);
  }
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) {
    Field& field = hash[pairs[i]];
    field = {pairs[i + 1], keep ? field.deadline_ms : deadline_ms};
  }
  return integer(1);
}

Reply hash_read(Call& c) {
  const Hash& hash = c.read(c.word(), Type::hash).hash;
  if (c.is("hlen")) return integer(hash.size());
  if (c.is("hget")) return value_in(hash, c.word());
  if (c.is("hexists")) return integer(hash.contains(c.word()));
  if (c.is("hstrlen")) return integer(value_in(hash, c.word()).text.size());
  Replies all;
  if (c.is("hmget")) {
    for (const std::string& name : c.rest()) all.push_back(value_in(hash, name));
    return array(all);
  }
  for (const auto& [name, field] : hash) {
    if (!c.is("hvals")) all.push_back(text(name));
    if (!c.is("hkeys")) all.push_back(text(field.value));
  }
  return c.is("hgetall") ? pairs_in_any_order(array(all)) : in_any_order(array(all));
}

Reply hdel(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  size_t removed = 0;
  for (const std::string& name : c.rest()) removed += hash.erase(name);
  return integer(removed);
}

Reply hincrby(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  std::string& value = hash.try_emplace(c.word(), Field{"0"}).first->second.value;
  return c.is("hincrby") ? add_integer(c, value, c.number()) : add_real(c, value, c.score());
}

Reply hash_sample(Call& c) {
  std::map<std::string, Reply> all;
  for (const auto& [name, field] : c.read(c.word(), Type::hash).hash) all[name] = text(field.value);
  return c.is("hscan") ? scan(c, {all.begin(), all.end()}) : sample(c, all, "WITHVALUES");
}

Reply hexpire(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  const int64_t deadline_ms = c.is("hpersist") ? never : take_deadline(c);
  const auto conditions = c.options({"NX", "XX", "GT", "LT"});
  Replies replies;
  for (const std::string& name : take_fields(c)) {
    const auto field = hash.find(name);
    if (field == hash.end()) {
      replies.push_back(integer(-2));
    } else if (deadline_ms == never && field->second.deadline_ms == never) {
      replies.push_back(integer(-1));
    } else if (!may_set_deadline(conditions, field->second.deadline_ms, deadline_ms)) {
      replies.push_back(integer(0));
    } else if (deadline_ms <= c.now_ms) {
      hash.erase(field);
      replies.push_back(integer(2));
    } else {
      field->second.deadline_ms = deadline_ms;
      replies.push_back(integer(1));
    }
  }
  return array(replies);
}

Reply httl(Call& c) {
  const Hash& hash = c.read(c.word(), Type::hash).hash;
  Replies replies;
  for (const std::string& name : take_fields(c)) {
    replies.push_back(hash.contains(name) ? time_left(c, hash.at(name).deadline_ms, 999)
                                          : integer(-2));
  }
  return array(replies);
}

Reply hgetex(Call& c) {
  Hash& hash = c.write(c.word(), Type::hash).hash;
  std::optional<int64_t> deadline_ms = c.deadline_option();
  if (c.is("hgetdel")) deadline_ms = 0;
  if (c.option("PERSIST")) deadline_ms = never;
  Replies replies;
  for (const std::string& name : take_fields(c)) {
    replies.push_back(value_in(hash, name));
    if (!deadline_ms || !hash.contains(name)) continue;
    hash[name].deadline_ms = *deadline_ms;
    if (*deadline_ms <= c.now_ms) hash.erase(name);
  }
  return array(replies);
}

using Set = std::set<std::string>;

Reply members(const Set& set) { return in_any_order(texts({set.begin(), set.end()})); }

Reply set_change(Call& c) {
  Set& set = c.write(c.word(), Type::set).set;
  size_t changed = 0;
  for (const std::string& member : c.rest())
    changed += c.is("sadd") ? size_t{set.insert(member).second} : set.erase(member);
  return integer(changed);
}

Reply set_read(Call& c) {
  const Set& set = c.read(c.word(), Type::set).set;
  if (c.is("scard")) return integer(set.size());
  if (c.is("smembers")) return members(set);
  if (c.is("sismember")) return integer(set.contains(c.word()));
  Replies replies;
  for (const std::string& member : c.rest()) replies.push_back(integer(set.contains(member)));
  return array(replies);
}

Reply set_sample(Call& c) {
  const std::string key = c.word();
  std::map<std::string, Reply> all;
  for (const std::string& member : c.read(key, Type::set).set) all[member];
  if (c.is("sscan")) return scan(c, {all.begin(), all.end()});
  if (c.is("spop")) {
    if (c.left() > 0 && c.command.args[1].starts_with('-')) return c.refuse();
    Set& set = c.write(key, Type::set).set;
    if (c.reply.kind == Reply::Kind::bulk) set.erase(c.reply.text);
    for (const Reply& member : c.reply.elements) set.erase(member.text);
  }
  return sample(c, all, "");
}

Reply smove(Call& c) {
  const std::string from = c.word(), to = c.word(), member = c.word();
  if (c.find(from) == nullptr) return integer(0);
  c.read(to, Type::set);
  if (c.write(from, Type::set).set.erase(member) == 0) return integer(0);
  c.write(to, Type::set).set.insert(member);
  return integer(1);
}

Reply set_combine(Call& c) {
  const std::string destination = c.name_has("store") ? c.word() : "";
  const Words keys = c.is("sintercard") ? c.counted_words() : c.rest();
  if (keys.empty()) return c.abstain();
  Set result = c.read(keys[0], Type::set).set;
  for (size_t i = 1; i < keys.size(); ++i) {
    const Set& other = c.read(keys[i], Type::set).set;
    if (c.name_has("union")) {
      result.insert(other.begin(), other.end());
    } else {
      std::erase_if(result,
                    [&](const auto& one) { return other.contains(one) == c.name_has("diff"); });
    }
  }
  if (c.is("sintercard")) {
    const auto limit = static_cast<size_t>(c.option("LIMIT") ? c.count() : 0);
    return integer(limit == 0 ? result.size() : std::min(limit, result.size()));
  }
  if (!c.name_has("store")) return members(result);
  c.put(destination, Item{.type = Type::set, .set = result});
  return integer(result.size());
}

}  // namespace

void add_collection_rules(Rules& rules) {
  add_rules(rules, "lpush rpush lpushx rpushx", push);
  add_rules(rules, "lpop rpop", pop);
  add_rules(rules, "blpop brpop lmpop blmpop", pop_first_of);
  add_rules(rules, "lmove blmove rpoplpush brpoplpush", move_element);
  add_rules(rules, "llen",
            [](Call& c) { return integer(c.read(c.word(), Type::list).list.size()); });
  add_rules(rules, "lrange ltrim", list_range);
  add_rules(rules, "lindex lset", list_index);
  add_rules(rules, "lrem", lrem);
  add_rules(rules, "linsert", linsert);
  add_rules(rules, "lpos", lpos);
  add_rules(rules, "hset hsetnx hmset", hset);
  add_rules(rules, "hsetex", hsetex);
  add_rules(rules, "hlen hget hexists hstrlen hmget hgetall hkeys hvals", hash_read);
  add_rules(rules, "hdel", hdel);
  add_rules(rules, "hincrby hincrbyfloat", hincrby);
  add_rules(rules, "hrandfield hscan", hash_sample);
  add_rules(rules, "hexpire hpexpire hexpireat hpexpireat hpersist", hexpire);
  add_rules(rules, "httl hpttl hexpiretime hpexpiretime", httl);
  add_rules(rules, "hgetex hgetdel", hgetex);
  add_rules(rules, "sadd srem", set_change);
  add_rules(rules, "scard smembers sismember smismember", set_read);
  add_rules(rules, "spop srandmember sscan", set_sample);
  add_rules(rules, "smove", smove);
  add_rules(rules, "sinter sinterstore sintercard sunion sunionstore sdiff sdiffstore",
            set_combine);
}

}  // namespace coterie::workload::model
