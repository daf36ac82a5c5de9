// See model.h. The rules for the commands are in the other model_*.cc.
#include "coterie/tools/workload/model.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

const Reply no_reply;

const Rules& rules() {
  static const Rules all = [] {
    Rules made;
    for (const auto add :
         {add_string_rules, add_key_rules, add_collection_rules, add_sorted_set_rules,
          add_stream_rules, add_json_rules, add_search_rules})
      add(made);
    return made;
  }();
  return all;
}

std::string shortened(std::string whole, size_t most) {
  if (whole.size() > most) whole = fmt::format("{}...({})", whole.substr(0, most), whole.size());
  std::ranges::replace_if(
      whole, [](char letter) { return letter < ' ' || letter > '~'; }, '?');
  return whole;
}

Words words_of(const Reply& reply) {
  return reply.elements | std::views::transform(&Reply::text) | std::ranges::to<Words>();
}

Stream read_stream(const Reply& full) {
  const auto id_of = [](const Reply& id) { return to_id(id.text, 0).value_or(Id()); };
  Stream stream;
  stream.last = id_of(field_of(full, "last-generated-id"));
  stream.highest_deleted = id_of(field_of(full, "max-deleted-entry-id"));
  stream.added = field_of(full, "entries-added").integer;
  for (const Reply& entry : field_of(full, "entries").elements)
    stream.entries[id_of(element(entry, 0))] = words_of(element(entry, 1));
  for (const Reply& described : field_of(full, "groups").elements) {
    Group& group = stream.groups[field_of(described, "name").text];
    group.last = id_of(field_of(described, "last-delivered-id"));
    for (const Reply& row : field_of(described, "pending").elements) {
      group.pending[id_of(element(row, 0))] = {element(row, 1).text, element(row, 2).integer,
                                               element(row, 3).integer};
    }
    for (const Reply& consumer : field_of(described, "consumers").elements)
      group.consumers.insert(field_of(consumer, "name").text);
  }
  return stream;
}

std::map<std::string, Field> read_hash(const Reader& reader, const Key& key) {
  const Words all = words_of(reader(key.first, {"HGETALL", key.second}));
  Words ask = {"HPEXPIRETIME", key.second, "FIELDS", std::to_string(all.size() / 2)};
  for (size_t i = 0; i + 1 < all.size(); i += 2) ask.push_back(all[i]);
  const Reply deadlines = reader(key.first, ask);
  std::map<std::string, Field> hash;
  for (size_t i = 0; i + 1 < all.size(); i += 2) {
    const int64_t deadline_ms = element(deadlines, i / 2).integer;
    hash[all[i]] = {all[i + 1], deadline_ms > 0 ? deadline_ms : never};
  }
  return hash;
}

std::string describe(const Item* item) {
  if (item == nullptr) return "nothing";
  const auto until = [](int64_t ms) { return ms == never ? "" : fmt::format(" (until {})", ms); };
  std::string all = "a value" + until(item->deadline_ms) + ": " + item->text;
  for (const std::string& one : item->list) all += shortened(one, 12) + " ";
  for (const std::string& one : item->set) all += shortened(one, 12) + " ";
  for (const auto& [name, field] : item->hash)
    all += shortened(name, 12) + "=" + shortened(field.value, 12) + until(field.deadline_ms) + " ";
  for (const auto& [member, score] : item->scores)
    all += fmt::format("{}={} ", shortened(member, 12), score);
  if (item->type != Type::stream) return shortened(all, 400);
  const Stream& stream = item->stream;
  all += fmt::format("{} of {} entries up to {}-{}, deleted up to {}-{}", stream.entries.size(),
                     stream.added, stream.last.first, stream.last.second,
                     stream.highest_deleted.first, stream.highest_deleted.second);
  for (const auto& [name, group] : stream.groups) {
    all += fmt::format("; group {} at {}-{} with {} consumers", name, group.last.first,
                       group.last.second, group.consumers.size());
    for (const auto& [id, one] : group.pending) {
      all += fmt::format(", {}-{} {} times to {} at {}", id.first, id.second, one.deliveries,
                         one.consumer, one.delivered_ms);
    }
  }
  return shortened(all, 400);
}

bool is_of_feed_or_view(const Command& command) {
  return command.name.starts_with("feed|") || command.name.starts_with("view|");
}

// The model does not know the entries of feeds.
bool names_feed(const Command& command, const Data& data) {
  return std::ranges::any_of(command.keys, [&](const std::string& key) {
    return key.starts_with(free_form_prefix) && data.feeds.contains({command.db, key});
  });
}

// The model does not know all forms of these commands, and a dialogue says which replies it expects.
bool is_json_of_dialogue(const Command& command) {
  return command.name.starts_with("json.") && !command.keys.empty() &&
         command.keys[0].find(free_form_prefix) <= 1;  // it may be in a hash tag
}

bool has_expired_part(const Item& item, int64_t now_ms) {
  return item.deadline_ms <= now_ms || std::ranges::any_of(item.hash, [&](const auto& one) {
           return one.second.deadline_ms <= now_ms;
         });
}

}  // namespace

std::optional<Item> read_item(const Reader& reader, const Key& key) {
  const std::string& name = key.second;
  const auto ask = [&](const Words& words) { return reader(key.first, words); };
  const std::string type = ask({"TYPE", name}).text;
  Item item;
  if (type == "string") {
    item.text = ask({"GET", name}).text;
  } else if (type == "list") {
    item = {.type = Type::list, .list = words_of(ask({"LRANGE", name, "0", "-1"}))};
  } else if (type == "hash") {
    item = {.type = Type::hash, .hash = read_hash(reader, key)};
  } else if (type == "set") {
    const Words members = words_of(ask({"SMEMBERS", name}));
    item = {.type = Type::set, .set = {members.begin(), members.end()}};
  } else if (type == "zset") {
    item.type = Type::zset;
    const Words all = words_of(ask({"ZRANGE", name, "0", "-1", "WITHSCORES"}));
    for (size_t i = 0; i + 1 < all.size(); i += 2)
      item.scores[all[i]] = to_real(all[i + 1]).value_or(0);
  } else if (type == "stream") {
    item = {.type = Type::stream,
            .stream = read_stream(ask({"XINFO", "STREAM", name, "FULL", "COUNT", "0"}))};
  } else if (type == "ReJSON-RL") {
    item = {.type = Type::json, .text = ask({"JSON.GET", name}).text};
  } else if (type == "vectorset") {
    item.type = Type::vector_set;
    for (const std::string& one : words_of(ask({"VRANGE", name, "-", "+"})))
      item.scores[one] = to_real(element(ask({"VEMB", name, one}), 1).text).value_or(0);
  } else if (type == "MBbloom--") {
    item.type = Type::bloom_filter;
    for (char digit = '0'; digit <= '9'; ++digit) {
      if (ask({"BF.EXISTS", name, {digit}}).integer == 1) item.set.emplace(1, digit);
    }
  } else {
    return {};
  }
  if (const int64_t deadline_ms = ask({"PEXPIRETIME", name}).integer; deadline_ms >= 0)
    item.deadline_ms = deadline_ms;
  return item;
}

std::string describe(const Command& command) {
  std::string all = command.name;
  for (const std::string& word : command.args) all += " " + shortened(word, 24);
  return shortened(all, 300) + (command.db == 0 ? "" : fmt::format(" (database {})", command.db));
}

void Model::advance(int64_t now_ms) {
  if (std::exchange(now_ms_, now_ms) == now_ms) return;
  for (size_t db = 0; db < databases; ++db) {
    Command none{db, {}, {}};
    std::set<std::string> lasting;
    for (const auto& [key, item] : data_.keys[db]) {
      if (!has_expired_part(*item, now_ms)) continue;
      none.keys.push_back(key);
      if (item->deadline_ms > now_ms) lasting.insert(key);
    }
    if (none.keys.empty()) continue;
    Call call(data_, learned_, reader_, none, now_ms_, no_reply);
    for (const std::string& key : none.keys) call.write(key, call.find(key)->type);
    const size_t earlier = data_.changes.size();
    call.finish(Change::Cause::expiry);
    for (size_t i = earlier; i < data_.changes.size(); ++i)
      data_.changes[i].only_fields = lasting.contains(data_.changes[i].key.second);
  }
}

// `reply`: nullptr if the command waits.
Verdict Model::run(Command& command, const Reply* reply, const std::string* only_key) {
  const Reply& given = reply == nullptr ? no_reply : *reply;
  if (command.name == "feed|create" && !given.is_error()) {
    data_.feeds.emplace(command.db, command.args.at(0));
    data_.keys[command.db][command.args[0]] = std::make_shared<Item>(Item{.type = Type::stream});
  }
  if (command.name == "feed|drop" && data_.feeds.contains({command.db, command.args.at(0)}) &&
      given.integer == 1) {
    data_.feeds.erase({command.db, command.args[0]});
    data_.keys[command.db].erase(command.args[0]);
  }
  if (is_of_feed_or_view(command) || names_feed(command, data_)) return {};
  std::optional<Data> before;
  if (given.is_error()) before = data_;
  Call call(data_, learned_, reader_, command, now_ms_, given);
  call.only_key = only_key;
  call.waiting = reply == nullptr;
  const auto rule = is_json_of_dialogue(command) ? rules().end() : rules().find(command.name);
  const Reply expected = rule == rules().end() ? call.abstain() : rule->second(call);
  const bool judged = !call.abstained() && (call.left() == 0 || call.refused());
  if (!judged && !before) {
    for (const std::string& key : command.keys)
      call.put(key, read_item(reader_, {command.db, key}));
  }
  if (call.is("flushall") || (call.is("flushdb") && command.db == 0)) data_.indexes.clear();
  call.finish();
  if (before) data_ = *std::move(before);
  if (!judged) return {};
  if (call.refused() ? given.is_error() : matches(expected, given)) return {true};
  return {true,
          fmt::format(
              "{} {}, but the model expects {}", describe(command),
              reply == nullptr ? "waits" : "is answered " + shortened(resp::describe(given), 300),
              call.refused() ? "an error" : shortened(resp::describe(expected), 300))};
}

Verdict Model::judge(const Command& command, const Reply& reply) {
  Command own = command;
  return run(own, &reply, nullptr);
}

Verdict Model::judge_waiting(Command& command) { return run(command, nullptr, nullptr); }

// Of several keys that were filled at once, any may serve it. The reply names that key.
Verdict Model::judge_served(const Command& command, const Reply& reply) {
  Command own = command;
  const Reply& first = element(reply, 0);
  const bool names_key = first.kind == Reply::Kind::bulk;
  const bool one_stream = !names_key && reply.elements.size() == 1;
  return run(own, &reply, names_key ? &first.text : one_stream ? &element(first, 0).text : nullptr);
}

bool Model::has_data_for(const Command& command, const std::string& key) {
  const auto rule = rules().find(command.name);
  if (rule == rules().end() || !data_.keys[command.db].contains(key)) return false;
  Command own = command;
  Call call(data_, learned_, reader_, own, now_ms_, no_reply);
  call.only_key = &key;
  call.probing = true;
  return !rule->second(call).is_null() && !call.refused() && !call.abstained();
}

void Model::evict(const Key& key, bool only_volatile) {
  const auto found = data_.keys[key.first].find(key.second);
  if (found == data_.keys[key.first].end()) return;
  if (only_volatile && found->second->deadline_ms == never) return;
  data_.keys[key.first].erase(found);
  data_.changes.push_back({key, Change::Cause::command, "evict"});
}

void Model::adopt(const Command& command) {
  if (is_of_feed_or_view(command)) return;
  Command own = command;
  Call call(data_, learned_, reader_, own, now_ms_, no_reply);
  for (const std::string& key : command.keys) call.put(key, read_item(reader_, {command.db, key}));
  call.finish();
}

std::optional<std::string> Model::compare(const Key& key) const {
  if (data_.feeds.contains(key)) return {};
  const std::optional<Item> stored = read_item(reader_, key);
  const auto found = data_.keys[key.first].find(key.second);
  const Item* own = found == data_.keys[key.first].end() ? nullptr : found->second.get();
  if (own == nullptr ? !stored : stored == *own) return {};
  return fmt::format("key {} of database {} holds {}, but the model has {}", key.second, key.first,
                     describe(stored ? &*stored : nullptr), describe(own));
}

std::optional<std::string> Model::compare_all() const {
  for (size_t db = 0; db < databases; ++db) {
    const int64_t size = reader_(db, {"DBSIZE"}).integer;
    if (size == 0 && data_.keys[db].empty()) continue;
    const Words stored = words_of(reader_(db, {"KEYS", "*"}));
    std::set<std::string> keys(stored.begin(), stored.end());
    for (const auto& [key, item] : data_.keys[db]) keys.insert(key);
    for (const std::string& key : keys) {
      if (auto difference = compare({db, key})) return difference;
    }
    if (std::cmp_not_equal(size, keys.size()) || stored.size() != keys.size()) {
      return fmt::format("database {} counts {} keys and lists {}, but the model has {}", db, size,
                         stored.size(), keys.size());
    }
  }
  return {};
}

}  // namespace coterie::workload::model
