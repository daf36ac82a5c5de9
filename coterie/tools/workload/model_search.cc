// The rules of the reference model (model.h) for search. It keeps no index, and answers each query by examining every
// key. It knows the schema and the forms that search_commands.cc draws.
#include <algorithm>
#include <bit>
#include <cmath>
#include <sstream>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

using IndexedHash = std::pair<std::string, const Item*>;

const std::string* hash_field(const Item& item, const std::string& name) {
  return item.hash.contains(name) ? &item.hash.at(name).value : nullptr;
}
std::optional<double> number_field(const Item& item) {
  return item.hash.contains("n") ? to_real(*hash_field(item, "n")) : std::nullopt;
}

Words words_in(const std::string* value) {
  Words all;
  std::istringstream words(value != nullptr ? *value : "");
  for (std::string word; std::getline(words, word, ',');) all.push_back(word);
  return all;
}

std::vector<IndexedHash> hashes_with(const Call& c, const std::string& prefix) {
  std::vector<IndexedHash> all;
  for (const auto& [key, item] : c.data.keys[0]) {
    if (key.starts_with(prefix) && item->type == Type::hash &&
        (!item->hash.contains("n") || number_field(*item)))
      all.emplace_back(key, item.get());
  }
  return all;
}

bool meets_condition(const Item& item, std::istream& query, const std::string& token) {
  const auto next = [&] {
    std::string one;
    return query >> one, one;
  };
  if (token.empty() || token == "|") return meets_condition(item, query, next());
  if (token == "-") return !meets_condition(item, query, next());
  if (token == "(") {
    const bool first = meets_condition(item, query, next());
    const std::string between = next();
    const bool second = meets_condition(item, query, between);
    return next(), between == "|" ? first || second : first && second;
  }
  const std::string* value = hash_field(item, token.starts_with("@u") ? "t" : token.substr(1, 1));
  if (value == nullptr) return token == "*";
  if (token[1] == 'n')
    return number_field(item) >= token[4] - '0' && number_field(item) <= token[6] - '0';
  return std::ranges::any_of(words_in(value), [&](const std::string& word) {
    return glob(token[1] == 'w' ? token.substr(3) : token.substr(4, token.size() - 5), word);
  });
}

// FT.ALTER adds the field u, which has the tags of t. An entry of this name says so.
std::string mark_of_altered(const std::string& index) { return index + " is altered"; }

Reply all_tags(Call& c) {
  const Words args = c.rest();
  if (c.command.db != 0 ||
      !c.data.indexes.contains(args[1] == "u" ? mark_of_altered(args[0]) : args[0]))
    return c.refuse();
  std::set<std::string> tags;
  for (const auto& [key, item] : hashes_with(c, c.data.indexes[args[0]])) {
    for (const std::string& tag : words_in(hash_field(*item, "t"))) tags.insert(tag);
  }
  return texts(Words(tags.begin(), tags.end()));
}

// By BM25, for any of two words. It allows for rounding, so close scores may come in either order.
Reply best_by_score(Call& c, const std::vector<IndexedHash>& all, const std::string& query) {
  double words = 0;
  for (const auto& [key, item] : all)
    words += static_cast<double>(words_in(hash_field(*item, "w")).size());
  const auto documents = static_cast<double>(all.size());
  std::map<std::string, double> scores;
  for (const std::string& word :
       {query.substr(0, query.find('|')), query.substr(query.find('|') + 1)}) {
    const auto times_in = [&](const IndexedHash& one) {
      return static_cast<double>(std::ranges::count(words_in(hash_field(*one.second, "w")), word));
    };
    const auto with_it = static_cast<double>(std::ranges::count_if(all, times_in));
    const double rarity = std::log(1 + (documents - with_it + 0.5) / (with_it + 0.5));
    for (const IndexedHash& one : all) {
      if (const double times = times_in(one); times > 0)  // each text has three words
        scores[one.first] +=
            rarity * times * 2.2 / (times + 1.2 * (0.25 + 0.75 * 3 * documents / words));
    }
  }
  const auto& reply = c.reply.elements;
  bool is_right = reply.size() == 1 + 2 * std::min<size_t>(scores.size(), 3) &&
                  std::cmp_equal(reply[0].integer, scores.size());
  for (size_t i = 1; is_right && i < reply.size(); i += 2) {
    const double best =
        std::ranges::max_element(scores, {}, [](const auto& one) { return one.second; })->second;
    const auto own = scores.extract(reply[i].text);
    is_right = own && own.mapped() > best - 1e-9 &&
               std::abs(to_real(reply[i + 1].text).value_or(0) - own.mapped()) < 1e-9;
  }
  return c.accept_if(is_right, "other keys or scores");
}

Reply sums_by_tag(const std::vector<IndexedHash>& found) {
  std::map<std::pair<bool, std::string>, std::optional<double>>
      sums;  // those without a tag come last
  for (const auto& [key, item] : found) {
    const std::string* tag = hash_field(*item, "t");
    std::optional<double>& sum = sums[{tag == nullptr, tag != nullptr ? *tag : ""}];
    if (const auto number = number_field(*item)) sum = sum.value_or(0) + *number;
  }
  Replies rows{integer(sums.size())};
  for (const auto& [tag, sum] : sums)
    rows.push_back(array({text("t"), tag.first ? null() : text(tag.second), text("sum"),
                          sum ? real(*sum) : text("nan")}));
  return array(rows);
}

Reply nearest_hashes(std::vector<IndexedHash> found, size_t count, const std::string& to) {
  std::erase_if(found, [](const IndexedHash& one) { return !one.second->hash.contains("v"); });
  std::ranges::stable_sort(found, {}, [&](const IndexedHash& one) {
    const auto gap = [&](size_t at) {
      return std::bit_cast<float>(load_le<uint32_t>(&to[at])) -
             std::bit_cast<float>(load_le<uint32_t>(&(*hash_field(*one.second, "v"))[at]));
    };
    return gap(0) * gap(0) + gap(4) * gap(4);
  });
  found.resize(std::min(found.size(), count));
  Replies rows{integer(found.size())};
  for (const auto& [key, item] : found) rows.push_back(text(key));
  return array(rows);
}

Reply sorted_hashes(std::vector<IndexedHash> found, double sign, size_t offset, size_t count) {
  std::ranges::stable_sort(found, {}, [&](const IndexedHash& one) {
    return sign * number_field(*one.second).value_or(sign * 100);
  });
  Replies rows{integer(found.size())};
  for (size_t i = offset; i < std::min(found.size(), offset + count); ++i) {
    Words cells;
    for (const auto& [name, field] : found[i].second->hash)
      cells.insert(cells.end(), {name, field.value});
    rows.insert(rows.end(), {text(found[i].first), pairs_in_any_order(texts(cells))});
  }
  return array(rows);
}

Reply search_all_keys(Call& c) {
  const Words args = c.rest();
  const bool needs_added = args[1].find("@u") != std::string::npos;
  if (c.command.db != 0 ||
      !c.data.indexes.contains(needs_added ? mark_of_altered(args[0]) : args[0]))
    return c.refuse();
  std::vector<IndexedHash> found = hashes_with(c, c.data.indexes[args[0]]);
  if (args[4] == "NOCONTENT") return best_by_score(c, found, args[1]);
  std::erase_if(found, [&](const IndexedHash& one) {
    std::istringstream query(args[1]);
    return !meets_condition(*one.second, query, "");
  });
  if (args[4] == "GROUPBY") return sums_by_tag(found);
  if (args[4] == "PARAMS") return nearest_hashes(found, std::stoul(args[7]), args[9]);
  if (args[4] == "SORTBY")
    return sorted_hashes(found, args[6] == "ASC" ? 1 : -1, std::stoul(args[8]),
                         std::stoul(args[9]));
  Words keys;
  for (size_t i = 1; i < c.reply.elements.size(); i += 2) keys.push_back(c.reply.elements[i].text);
  std::ranges::sort(keys);
  return c.accept_if(std::ranges::equal(keys, found, {}, {}, &IndexedHash::first),
                     std::to_string(found.size()) + " other keys");
}

Reply delete_hashes(Call& c, const std::string& prefix) {
  for (const auto& [key, item] : hashes_with(c, prefix)) c.put(key, std::nullopt);
  return ok();
}

// The vectors of sets have the same first number, so the second gives the angle.
Reply most_similar(Call& c) {
  const Words args = c.rest();
  const auto angle = [&](double second) { return std::atan2(second, std::stod(args[3])); };
  std::set<std::pair<double, std::string>> by_angle;
  for (const auto& [name, second] : c.read(args[0], Type::vector_set).scores)
    by_angle.emplace(std::abs(angle(second) - angle(std::stod(args[4]))), name);
  Words names;
  for (const auto& [gap, name] : by_angle) {
    if (names.size() < std::stoul(args[6])) names.push_back(name);
  }
  return texts(names);
}

bool is_free_form(const Call& c) { return c.command.args.at(0).starts_with(free_form_prefix); }

template <Reply (*rule)(Call&)>
Reply if_generated(Call& c) {
  return is_free_form(c) ? c.abstain() : rule(c);
}

Reply add_vector(Call& c) {
  const Words args = c.rest();
  auto& scores = c.write(args[0], Type::vector_set).scores;
  return integer(scores.insert_or_assign(args[5], std::stod(args[4])).second);
}

Reply remove_vector(Call& c) {
  const Words args = c.rest();
  return integer(c.write(args[0], Type::vector_set).scores.erase(args[1]));
}

// The filters have so low an error rate that they behave like sets.
Reply add_to_filter(Call& c) {
  const Words args = c.rest();
  return array({integer(c.write(args[0], Type::bloom_filter).set.insert(args.back()).second)});
}

Reply is_in_filter(Call& c) {
  const Words args = c.rest();
  return integer(c.read(args[0], Type::bloom_filter).set.count(args[1]));
}

Reply create_index(Call& c) {
  const Words args = c.rest();
  return c.command.db == 0 && c.data.indexes.emplace(args[0], args[3]).second ? ok() : c.refuse();
}

Reply alter_index(Call& c) {
  const std::string index = c.word();
  const bool adds = c.command.db == 0 && c.data.indexes.contains(index) &&
                    c.data.indexes.emplace(mark_of_altered(index), "").second;
  return adds ? ok() : c.refuse();
}

// An index of free form may delete the keys that contain its name, and no others.
Reply adopt_deletions(Call& c) {
  Words keys;
  for (const auto& [key, item] : c.data.keys[0]) {
    if (key.find(c.command.args[0]) != key.npos) keys.push_back(key);
  }
  for (const std::string& key : keys) {
    if (c.reader(0, {"EXISTS", key}).integer == 0) c.put({0, key}, std::nullopt);
  }
  return c.abstain();
}

}  // namespace

void add_search_rules(Rules& rules) {
  add_rules(rules, "vsim", if_generated<most_similar>);
  add_rules(rules, "vadd", if_generated<add_vector>);
  add_rules(rules, "vrem", if_generated<remove_vector>);
  add_rules(rules, "bf.insert", if_generated<add_to_filter>);
  add_rules(rules, "bf.exists", if_generated<is_in_filter>);
  add_rules(rules, "ft.search ft.aggregate", if_generated<search_all_keys>);
  add_rules(rules, "ft.create", if_generated<create_index>);
  add_rules(rules, "ft.tagvals", if_generated<all_tags>);
  add_rules(rules, "ft.alter", if_generated<alter_index>);
  add_rules(rules, "ft.dropindex", [](Call& c) {
    if (is_free_form(c)) return adopt_deletions(c);
    const auto index = c.data.indexes.extract(c.word());
    if (index) c.data.indexes.erase(mark_of_altered(index.key()));
    return index.empty() || c.command.db != 0 ? c.refuse()
           : c.word() == "DD"                 ? delete_hashes(c, index.mapped())
                                              : ok();
  });
  add_rules(rules, "delete-documents", [](Call& c) {
    if (is_free_form(c)) return adopt_deletions(c);
    const Words args = c.rest();
    return delete_hashes(c, std::ranges::find(args, "PREFIX")[2]);
  });
}

}  // namespace coterie::workload::model
