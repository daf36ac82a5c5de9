// The reference model's rules for strings, counters, bitmaps and HyperLogLogs.
#include <algorithm>
#include <cmath>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

Reply value_of(Call& c, const std::string& key) {
  return c.find(key) == nullptr ? null() : text(c.read(key, Type::string).text);
}

void set_text(Call& c, const std::string& key, const std::string& value, int64_t deadline_ms) {
  c.put(key, Item{.deadline_ms = deadline_ms, .text = value});
}

int64_t deadline_of(const Item* item) { return item == nullptr ? never : item->deadline_ms; }

Reply set(Call& c) {
  const std::string key = c.word(), value = c.word();
  bool allowed = true, get = false, token = false;
  int64_t deadline_ms = never;
  while (c.left() > 0 && !c.abstained()) {
    if (c.option("NX")) {
      allowed = c.find(key) == nullptr;
    } else if (c.option("XX")) {
      allowed = c.find(key) != nullptr;
    } else if (c.option("IFEQ")) {
      allowed = value_of(c, key) == text(c.word());
    } else if (c.option("IFNE")) {
      allowed = value_of(c, key) != text(c.word());
    } else if (c.option("GET")) {
      get = true;
    } else if (c.option("TOKEN")) {
      token = true;
    } else if (c.option("KEEPTTL")) {
      deadline_ms = deadline_of(c.find(key));
    } else if (const auto given = c.deadline_option()) {
      deadline_ms = *given;
    } else {
      return c.abstain();
    }
  }
  Reply old = get ? value_of(c, key) : null();
  if (allowed) set_text(c, key, value, deadline_ms);
  if (get || !allowed) return old;
  if (!token) return ok();
  return c.accept_if(c.reply.integer > std::exchange(c.data.token, c.reply.integer),
                     "a higher token");
}

Reply set_with_deadline(Call& c) {
  const std::string key = c.word();
  const int64_t ms = c.number() * (c.is("setex") ? 1'000 : 1);
  set_text(c, key, c.word(), c.now_ms + ms);
  return ms > 0 ? ok() : c.refuse();
}

Reply get(Call& c) {
  const std::string key = c.word();
  Reply old = value_of(c, key);
  if (c.is("getset")) set_text(c, key, c.word(), never);
  if (c.is("getdel")) c.put(key, {});
  if (!c.is("getex")) return old;
  const auto deadline_ms = c.option("PERSIST") ? std::optional(never) : c.deadline_option();
  if (deadline_ms && !old.is_null()) c.write(key, Type::string).deadline_ms = *deadline_ms;
  return old;
}

Reply mget(Call& c) {
  Replies values;
  for (const std::string& key : c.rest()) {
    const Item* item = c.find(key);
    values.push_back(item != nullptr && item->type == Type::string ? text(item->text) : null());
  }
  return array(std::move(values));
}

Reply mset(Call& c) {
  const Words pairs = c.is("msetex") ? c.words(2 * static_cast<size_t>(c.count())) : c.rest();
  if (pairs.empty() || pairs.size() % 2 != 0) return c.abstain();
  const bool only_new = c.name_has("nx") || c.option("NX"), only_old = c.option("XX");
  const bool keep = c.option("KEEPTTL");
  const int64_t deadline_ms = c.deadline_option().value_or(never);
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (c.find(pairs[i]) == nullptr ? only_old : only_new) return integer(0);
  }
  for (size_t i = 0; i < pairs.size(); i += 2)
    set_text(c, pairs[i], pairs[i + 1], keep ? deadline_of(c.find(pairs[i])) : deadline_ms);
  return c.is("mset") ? ok() : integer(1);
}

Reply delete_if(Call& c) {
  const std::string key = c.word();
  bool removed = c.find(key) != nullptr;
  if (c.is("delifeq") || c.option("IFEQ")) {
    removed = value_of(c, key) == text(c.word());
  } else if (c.option("IFNE")) {
    removed = value_of(c, key) != text(c.word()) && removed;
  }
  if (removed) c.put(key, {});
  return integer(removed);
}

Reply increment(Call& c) {
  const std::string key = c.word();
  if (c.find(key) == nullptr) set_text(c, key, "0", never);
  std::string& value = c.write(key, Type::string).text;
  if (c.is("incrbyfloat")) return add_real(c, value, c.score());
  const int64_t amount = c.name_has("by") ? c.number() : 1;
  return add_integer(c, value, c.name_has("decr") ? -amount : amount);
}

// Only with integers.
Reply increx(Call& c) {
  const std::string key = c.word();
  const int64_t amount = c.option("BYINT") ? c.number() : 1;
  const bool saturates = c.option("SATURATE");
  const int64_t lowest = c.option("LBOUND") ? c.number() : INT64_MIN;
  const int64_t highest = c.option("UBOUND") ? c.number() : INT64_MAX;
  const auto deadline_ms = c.option("PERSIST") ? std::optional(never) : c.deadline_option();
  const bool only_first_deadline = c.option("ENX");
  if (c.left() > 0) return c.abstain();
  const auto old = to_integer(c.find(key) == nullptr ? "0" : c.read(key, Type::string).text);
  if (!old || lowest > highest || (only_first_deadline && deadline_ms.value_or(never) == never))
    return c.refuse();
  if (*old > INT64_MAX / 2 || *old < INT64_MIN / 2) return c.abstain();
  const int64_t value = std::clamp(*old + amount, lowest, highest);
  if (value != *old + amount && !saturates) return array({integer(*old), integer(0)});
  Item& item = c.write(key, Type::string);
  item.text = std::to_string(value);
  if (deadline_ms && (!only_first_deadline || item.deadline_ms == never))
    item.deadline_ms = *deadline_ms;
  return array({integer(value), integer(value - *old)});
}

Reply append(Call& c) {
  std::string& value = c.write(c.word(), Type::string).text;
  return integer((value += c.word()).size());
}

// Unlike that of a list, the end of a range in a string is moved to its first element.
std::pair<size_t, size_t> string_span(int64_t start, int64_t stop, size_t size) {
  if (start < 0 && stop < 0 && start > stop) return {0, 0};
  return span_of(start, std::max(stop, -static_cast<int64_t>(size)), size);
}

Reply getrange(Call& c) {
  const std::string& value = c.read(c.word(), Type::string).text;
  const int64_t start = c.number(), stop = c.number();
  const auto [first, end] = string_span(start, stop, value.size());
  return text(value.substr(first, end - first));
}

Reply setrange(Call& c) {
  const std::string key = c.word();
  const auto offset = static_cast<size_t>(c.count());
  const std::string part = c.word();
  if (part.empty()) return integer(c.read(key, Type::string).text.size());
  std::string& value = c.write(key, Type::string).text;
  value.resize(std::max(value.size(), offset + part.size()));
  return integer(value.replace(offset, part.size(), part).size());
}

Reply lcs(Call& c) {
  const std::string& a = c.read(c.word(), Type::string).text;
  const std::string& b = c.read(c.word(), Type::string).text;
  const bool only_length = c.option("LEN");
  if (a.size() * b.size() > 100'000) return c.abstain();
  std::vector<size_t> row(b.size() + 1);
  for (const char letter : a) {
    const std::vector<size_t> above = row;
    for (size_t j = 0; j < b.size(); ++j)
      row[j + 1] = letter == b[j] ? above[j] + 1 : std::max(row[j], above[j + 1]);
  }
  if (only_length) return integer(row.back());
  const auto is_part_of = [&](const std::string& whole) {
    size_t found = 0;
    for (const char letter : whole)
      found += found < c.reply.text.size() && c.reply.text[found] == letter ? 1u : 0u;
    return found == c.reply.text.size();
  };
  return c.accept_if(c.reply.text.size() == row.back() && is_part_of(a) && is_part_of(b),
                     "a longest common subsequence");
}

bool bit_at(const std::string& value, size_t at) {
  return at / 8 < value.size() && (static_cast<uint8_t>(value[at / 8]) & (0x80 >> at % 8)) != 0;
}

void set_bit(std::string& value, size_t at, bool bit) {
  value.resize(std::max(value.size(), at / 8 + 1));
  if (bit_at(value, at) != bit) value[at / 8] = static_cast<char>(value[at / 8] ^ (0x80 >> at % 8));
}

Reply one_bit(Call& c) {
  const std::string key = c.word();
  const auto at = static_cast<size_t>(c.count());
  const bool old = bit_at(c.read(key, Type::string).text, at);
  if (c.is("getbit")) return integer(old);
  const int64_t bit = c.count();
  set_bit(c.write(key, Type::string).text, at, bit == 1);
  return bit > 1 ? c.refuse() : integer(old);
}

Reply search_bits(Call& c) {
  const std::string key = c.word();
  const std::string& value = c.read(key, Type::string).text;
  const bool wanted = c.is("bitcount") || c.number() == 1;
  const int64_t start = c.left() > 0 ? c.number() : 0;
  const bool has_end = c.left() > 0;
  const int64_t stop = has_end ? c.number() : -1;
  const size_t unit = c.options({"BIT", "BYTE"}).contains("BIT") ? 1 : 8;
  const size_t size = value.size() * 8 / unit;
  const auto [first, end] = c.is("bitcount")
                                ? string_span(start, stop, size)
                                : span_of(start, std::max(stop, -static_cast<int64_t>(size)), size);
  int64_t count = 0;
  for (size_t at = first * unit; at < end * unit; ++at) {
    if (bit_at(value, at) != wanted) continue;
    if (c.is("bitpos")) return integer(at);
    ++count;
  }
  if (c.is("bitcount")) return integer(count);
  if (c.find(key) == nullptr) return integer(wanted ? -1 : 0);
  return wanted || has_end || first == end ? integer(-1) : integer(end * unit);
}

Reply bitop(Call& c) {
  const auto chosen = c.options({"AND", "OR", "XOR", "NOT", "DIFF", "DIFF1", "ANDOR", "ONE"});
  if (chosen.size() != 1) return c.abstain();
  const std::string_view operation = *chosen.begin();
  const std::string destination = c.word();
  Words sources;
  for (const std::string& key : c.rest()) sources.push_back(c.read(key, Type::string).text);
  if (operation == "NOT" ? sources.size() != 1 : operation.size() > 3 && sources.size() < 2)
    return c.refuse();
  std::string result;
  for (const std::string& one : sources) result.resize(std::max(result.size(), one.size()));
  for (size_t i = 0; i < result.size(); ++i) {
    const auto byte = [&](size_t n) { return i < sources[n].size() ? int{sources[n][i]} : 0; };
    int all = byte(0), odd = byte(0), others = 0, twice = 0;
    for (size_t n = 1; n < sources.size(); ++n) {
      twice |= (byte(0) | others) & byte(n);
      all &= byte(n);
      odd ^= byte(n);
      others |= byte(n);
    }
    const std::pair<std::string_view, int> results[] = {{"AND", all},
                                                        {"OR", byte(0) | others},
                                                        {"XOR", odd},
                                                        {"NOT", ~byte(0)},
                                                        {"DIFF", byte(0) & ~others},
                                                        {"DIFF1", others & ~byte(0)},
                                                        {"ANDOR", byte(0) & others},
                                                        {"ONE", odd & ~twice}};
    for (const auto& [name, bits] : results) {
      if (name == operation) result[i] = static_cast<char>(bits);
    }
  }
  c.put(destination, result.empty() ? std::nullopt : std::optional(Item{.text = result}));
  return integer(result.size());
}

// One GET, SET or INCRBY of BITFIELD.
Reply bit_field(Call& c, const std::string& key, std::string_view operation,
                std::string_view overflow) {
  const std::string type = c.word();
  const auto width = static_cast<size_t>(to_integer(type.substr(type.empty() ? 0 : 1)).value_or(0));
  if (width < 1 || width > 48) return c.abstain();
  const auto offset = static_cast<size_t>(c.count());
  const int64_t values = int64_t{1} << width, least = type[0] == 'i' ? -values / 2 : 0;
  const auto wrapped = [&](int64_t n) { return ((n - least) % values + values) % values + least; };
  int64_t old = 0;
  for (size_t i = 0; i < width; ++i)
    old = 2 * old + (bit_at(c.read(key, Type::string).text, offset + i) ? 1 : 0);
  old = wrapped(old);
  if (operation == "GET") return integer(old);
  std::string& value = c.write(key, Type::string).text;
  value.resize(std::max(value.size(), (offset + width + 7) / 8));
  int64_t wanted = c.number() + (operation == "SET" ? 0 : old);
  // Redis reads the new value of an unsigned field as unsigned.
  if (operation == "SET" && least == 0 && wanted < 0 && overflow == "SAT") wanted = values;
  if (overflow == "FAIL" && wrapped(wanted) != wanted) return null();
  wanted = overflow == "SAT" ? std::clamp(wanted, least, least + values - 1) : wrapped(wanted);
  for (size_t i = 0; i < width; ++i)
    set_bit(value, offset + i, ((wanted >> (width - 1 - i)) & 1) != 0);
  return integer(operation == "SET" ? old : wanted);
}

Reply bitfield(Call& c) {
  const std::string key = c.word();
  c.read(key, Type::string);
  std::string_view overflow = "WRAP";
  Replies replies;
  while (c.left() > 0 && !c.abstained()) {
    const bool sets_overflow = c.option("OVERFLOW");
    const auto chosen =
        sets_overflow ? c.options({"WRAP", "SAT", "FAIL"}) : c.options({"GET", "SET", "INCRBY"});
    if (chosen.size() != 1) return c.abstain();
    if (sets_overflow) {
      overflow = *chosen.begin();
    } else {
      replies.push_back(bit_field(c, key, *chosen.begin(), overflow));
    }
  }
  return array(std::move(replies));
}

// The model does not know the bytes of a HyperLogLog. It takes them from the store, and remembers
// exactly which elements they stand for.
Reply hyperloglog(Call& c) {
  const std::string key = c.command.args.at(0);
  std::set<std::string> all;
  const Words keys = c.is("pfadd") ? c.words(1) : c.rest();
  for (const std::string& one : keys) {
    if (c.find(one) == nullptr) continue;
    const auto known = c.learned.counted.find(c.read(one, Type::string).text);
    if (known == c.learned.counted.end()) return c.abstain();
    all.insert(known->second.begin(), known->second.end());
  }
  const bool existed = c.find(key) != nullptr;
  const size_t before = all.size();
  for (const std::string& one : c.rest()) all.insert(one);
  if (!c.is("pfcount") || (existed && keys.size() == 1)) {
    const std::string bytes = c.reader(c.command.db, {"GET", key}).text;
    c.write(key, Type::string).text = bytes;
    c.learned.counted[bytes] = all;
  }
  if (c.is("pfmerge")) return ok();
  if (c.is("pfcount")) {
    const auto exact = static_cast<int64_t>(all.size());
    return std::abs(c.reply.integer - exact) <= (exact + 40) / 25 - (exact < 3 ? 1 : 0)
               ? integer(c.reply.integer)
               : integer(exact);
  }
  // A new element may fall on a register that is as high already.
  if (existed && all.size() > before && before > 8) return c.accept_if(true, "0 or 1");
  return integer(!existed || all.size() > before);
}

}  // namespace

Reply add_integer(Call& c, std::string& value, int64_t amount) {
  const auto old = to_integer(value);
  int64_t sum = 0;
  if (!old || __builtin_add_overflow(*old, amount, &sum)) return c.refuse();
  value = std::to_string(sum);
  return integer(sum);
}

Reply add_real(Call& c, std::string& value, double amount) {
  const auto old = to_real(value);
  if (!old) return value.starts_with('v') ? c.refuse() : c.abstain();
  if (!std::isfinite(*old + amount)) return c.abstain();
  value = c.reply.text;  // how it is printed is left to the store
  return real(*old + amount, 1e-12 * (1 + std::abs(*old) + std::abs(amount)));
}

void add_string_rules(Rules& rules) {
  add_rules(rules, "set", set);
  add_rules(rules, "setex psetex", set_with_deadline);
  add_rules(rules, "get getset getdel getex", get);
  add_rules(rules, "mget", mget);
  add_rules(rules, "mset msetnx msetex setnx", mset);
  add_rules(rules, "delifeq delex", delete_if);
  add_rules(rules, "incr incrby decr decrby incrbyfloat", increment);
  add_rules(rules, "increx", increx);
  add_rules(rules, "append", append);
  add_rules(rules, "strlen",
            [](Call& c) { return integer(c.read(c.word(), Type::string).text.size()); });
  add_rules(rules, "getrange substr", getrange);
  add_rules(rules, "setrange", setrange);
  add_rules(rules, "lcs", lcs);
  add_rules(rules, "setbit getbit", one_bit);
  add_rules(rules, "bitcount bitpos", search_bits);
  add_rules(rules, "bitop", bitop);
  add_rules(rules, "bitfield bitfield_ro", bitfield);
  add_rules(rules, "pfadd pfcount pfmerge", hyperloglog);
}

}  // namespace coterie::workload::model
