// The reference model's rules for streams and their consumer groups.
#include <algorithm>
#include <iterator>

#include <fmt/format.h>

#include "coterie/tools/workload/model_call.h"

namespace coterie::workload::model {

namespace {

constexpr Id last_id{UINT64_MAX, UINT64_MAX};

Reply id_text(const Id& id) { return text(fmt::format("{}-{}", id.first, id.second)); }

Id after(const Id& id) {
  return id.second == UINT64_MAX ? Id{id.first + 1, 0} : Id{id.first, id.second + 1};
}

Id parse_id(Call& c, const std::string& word, uint64_t missing_sequence = 0) {
  const auto id = to_id(word, missing_sequence);
  if (!id) c.abstain();
  return id.value_or(Id());
}

// One end of a range, included in it.
Id take_bound(Call& c, bool lower) {
  const std::string word = c.word();
  if (word == "-" || word == "+") return word == "-" ? Id() : last_id;
  const bool open = word.starts_with('(');
  const Id id = parse_id(c, word.substr(open ? 1 : 0), lower ? 0 : UINT64_MAX);
  if (!open) return id;
  if (!lower && id == Id()) c.abstain();
  return lower            ? after(id)
         : id.second == 0 ? Id{id.first - 1, UINT64_MAX}
                          : Id{id.first, id.second - 1};
}

Reply entry_of(const Stream& stream, const Id& id) {
  const auto found = stream.entries.find(id);
  return array({id_text(id), found == stream.entries.end() ? null() : texts(found->second)});
}

Stream& existing_stream(Call& c, const std::string& key) {
  if (c.find(key) == nullptr) c.refuse();
  return c.write(key, Type::stream).stream;
}

Group& existing_group(Call& c, Stream& stream, const std::string& name) {
  if (!stream.groups.contains(name)) c.refuse();
  return stream.groups[name];
}

int64_t once_more(int64_t deliveries) { return deliveries + (deliveries < INT64_MAX ? 1 : 0); }

struct Trim {
  std::optional<size_t> length;
  std::optional<Id> least;
  bool roughly = false;
  bool drops_pending = false;
};

Trim take_trim(Call& c) {
  Trim trim;
  const auto how = c.options({"MAXLEN", "MINID"});
  if (how.empty()) return trim;
  trim.roughly = c.options({"=", "~"}).contains("~");
  if (how.contains("MAXLEN")) {
    trim.length = static_cast<size_t>(c.count());
  } else {
    trim.least = parse_id(c, c.word());
  }
  if (c.option("LIMIT") && (c.count() < 0 || !trim.roughly)) c.refuse();
  return trim;
}

// With `~` the store may keep more than it is asked to, and the model keeps as many.
size_t trim_entries(Call& c, const std::string& key, Stream& stream, const Trim& trim) {
  const auto kept =
      static_cast<size_t>(trim.roughly ? c.reader(c.command.db, {"XLEN", key}).integer : 0);
  size_t removed = 0;
  while (stream.entries.size() > kept &&
         (trim.length ? stream.entries.size() > *trim.length
                      : trim.least && stream.entries.begin()->first < *trim.least)) {
    for (auto& [name, group] : stream.groups) {
      if (trim.drops_pending) group.pending.erase(stream.entries.begin()->first);
    }
    stream.entries.erase(stream.entries.begin());
    ++removed;
  }
  return removed;
}

Reply xadd(Call& c) {
  const std::string key = c.word();
  const bool must_exist = c.option("NOMKSTREAM");
  const bool drops_pending = c.options({"KEEPREF", "DELREF"}).contains("DELREF");
  const size_t producer_words = c.option("IDMP") ? 2 : c.option("IDMPAUTO") ? 1 : 0;
  c.words(producer_words);
  Trim trim = take_trim(c);
  trim.drops_pending = drops_pending;
  const std::string wanted = c.word();
  const Words fields = c.rest();
  const bool any_sequence = wanted.ends_with('*');
  Id id = wanted == "*" ? Id{c.now_ms, 0}
                        : parse_id(c, wanted.substr(0, wanted.size() - (any_sequence ? 2 : 0)));
  if (fields.size() % 2 != 0 || (producer_words > 0 && wanted != "*")) return c.abstain();
  if (!any_sequence && id == Id()) return c.refuse();
  if (must_exist && c.find(key) == nullptr) return null();
  Stream& stream = c.write(key, Type::stream).stream;
  // Whether it is a repetition is checked in the history (tools/checker/streams.h).
  if (producer_words > 0 && to_id(c.reply.text, 0).value_or(last_id) <= stream.last) return c.reply;
  if (id <= stream.last) {
    if (wanted != "*" && (!any_sequence || id.first < stream.last.first)) return c.refuse();
    id = after(stream.last);
  }
  stream.entries[id] = fields;
  stream.last = id;
  ++stream.added;
  trim_entries(c, key, stream, trim);
  return id_text(id);
}

Reply xtrim(Call& c) {
  const std::string key = c.word();
  Trim trim = take_trim(c);
  trim.drops_pending = c.options({"KEEPREF", "DELREF"}).contains("DELREF");
  if (c.find(key) == nullptr) return integer(0);
  return integer(trim_entries(c, key, c.write(key, Type::stream).stream, trim));
}

Reply xrange(Call& c) {
  const std::string key = c.word();
  const Stream& stream = c.read(key, Type::stream).stream;
  const bool forward = c.is("xrange");
  Id first = take_bound(c, forward), last = take_bound(c, !forward);
  if (!forward) std::swap(first, last);
  const auto count = static_cast<size_t>(c.option("COUNT") ? c.count() : INT64_MAX);
  if (count == 0) return c.abstain();
  std::vector<Id> ids;
  for (auto it = stream.entries.lower_bound(first); it != stream.entries.end() && it->first <= last;
       ++it)
    ids.push_back(it->first);
  if (!forward) std::ranges::reverse(ids);
  Replies all;
  for (size_t i = 0; i < std::min(count, ids.size()); ++i) all.push_back(entry_of(stream, ids[i]));
  return array(std::move(all));
}

bool delete_entry(Stream& stream, const Id& id) {
  if (stream.entries.erase(id) == 0) return false;
  stream.highest_deleted = std::max(stream.highest_deleted, id);
  return true;
}

Reply xdel(Call& c) {
  const std::string key = c.word(), name = c.is("xack") ? c.word() : "";
  const Words ids = c.rest();
  if (c.find(key) == nullptr) return integer(0);
  Stream& stream = c.write(key, Type::stream).stream;
  if (c.is("xack") && !stream.groups.contains(name)) return integer(0);
  size_t removed = 0;
  for (const std::string& word : ids) {
    const Id id = parse_id(c, word);
    removed +=
        c.is("xack") ? stream.groups[name].pending.erase(id) : size_t{delete_entry(stream, id)};
  }
  return integer(removed);
}

Reply xdelex(Call& c) {
  const std::string key = c.word(), name = c.is("xackdel") ? c.word() : "";
  const auto chosen = c.options({"KEEPREF", "DELREF", "ACKED"});
  if (!c.option("IDS")) return c.abstain();
  const Words ids = c.counted_words();
  Replies replies(ids.size(), integer(-1));
  if (c.find(key) == nullptr) return array(replies);
  Stream& stream = c.write(key, Type::stream).stream;
  if (c.is("xackdel") && !stream.groups.contains(name)) return array(replies);
  for (size_t i = 0; i < ids.size(); ++i) {
    const Id id = parse_id(c, ids[i]);
    if (c.is("xackdel") && stream.groups[name].pending.erase(id) == 0) continue;
    bool needed = false;
    for (auto& [other, group] : stream.groups) {
      if (chosen.contains("DELREF")) group.pending.erase(id);
      needed = needed || group.last < id || group.pending.contains(id);
    }
    if (chosen.contains("ACKED") && needed) {
      replies[i] = integer(2);
    } else if (delete_entry(stream, id) || c.is("xackdel")) {
      replies[i] = integer(1);
    }
  }
  return array(replies);
}

// An entry that is handed back stays pending, without a consumer.
Reply xnack(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  Group& group = existing_group(c, stream, c.word());
  const auto mode = c.options({"SILENT", "FAIL", "FATAL"});
  if (!c.option("IDS")) return c.abstain();
  const Words ids = c.counted_words();
  const int64_t given = c.option("RETRYCOUNT")   ? c.count()
                        : mode.contains("FATAL") ? INT64_MAX
                                                 : -1;
  const bool force = c.option("FORCE");
  int64_t released = 0;
  uint64_t release = 0;
  for (const auto& [id, pending] : group.pending) release = std::max(release, pending.release);
  for (const std::string& word : ids) {
    const Id id = parse_id(c, word);
    if (!group.pending.contains(id) && !(force && stream.entries.contains(id))) continue;
    const int64_t counted = group.pending[id].deliveries - (mode.contains("SILENT") ? 1 : 0);
    group.pending[id] = {"", 0, given >= 0 ? given : std::max<int64_t>(counted, 0), ++release};
    ++released;
  }
  return integer(released);
}

Reply xsetid(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  const Id id = parse_id(c, c.word());
  if (c.option("ENTRIESADDED")) stream.added = c.count();
  const Id deleted = c.option("MAXDELETEDID") ? parse_id(c, c.word()) : Id();
  if (id < deleted || id < stream.highest_deleted ||
      std::cmp_less(stream.added, stream.entries.size()) ||
      (!stream.entries.empty() && id < stream.entries.rbegin()->first))
    return c.refuse();
  stream.last = id;
  if (deleted != Id()) stream.highest_deleted = deleted;
  return ok();
}

Reply xgroup(Call& c) {
  const std::string key = c.word(), name = c.word();
  if (c.is("xgroup|create") || c.is("xgroup|setid")) {
    const std::string from = c.word();
    Stream& stream =
        c.option("MKSTREAM") ? c.write(key, Type::stream).stream : existing_stream(c, key);
    if (c.option("ENTRIESREAD")) c.count();
    if (stream.groups.contains(name) == c.is("xgroup|create")) return c.refuse();
    stream.groups[name].last = from == "$" ? stream.last : parse_id(c, from);
    return ok();
  }
  Stream& stream = existing_stream(c, key);
  if (c.is("xgroup|destroy")) return integer(stream.groups.erase(name));
  Group& group = existing_group(c, stream, name);
  const std::string consumer = c.word();
  if (c.is("xgroup|createconsumer")) return integer(group.consumers.insert(consumer).second);
  group.consumers.erase(consumer);
  return integer(std::erase_if(group.pending,
                               [&](const auto& one) { return one.second.consumer == consumer; }));
}

struct Reading {
  std::string group, consumer;
  size_t count = SIZE_MAX;
  bool acknowledged = true;
  std::optional<int64_t> claim_ms = {};
};

Replies entries_after(const Stream& stream, const Id& id, size_t count) {
  Replies all;
  for (auto it = stream.entries.upper_bound(id); it != stream.entries.end() && all.size() < count;
       ++it)
    all.push_back(entry_of(stream, it->first));
  return all;
}

// For CLAIM: first the released entries in the order of their release, then those idle longest.
std::vector<Id> idle_entries(Call& c, const Stream& stream, const Group& group,
                             const Reading& reading) {
  std::vector<Id> ids;
  int of_unknown_order = 0;
  for (const auto& [id, pending] : group.pending) {
    if (!reading.claim_ms || !stream.entries.contains(id) ||
        !pending.is_idle_for(*reading.claim_ms, c.now_ms))
      continue;
    ids.push_back(id);
    if (pending.is_released() && pending.release == 0 && ++of_unknown_order == 2) c.abstain();
  }
  std::ranges::stable_sort(ids, {}, [&](const Id& id) {
    const Pending& pending = group.pending.at(id);
    return std::pair(pending.is_released() ? -1 : pending.delivered_ms, pending.release);
  });
  ids.resize(std::min(ids.size(), reading.count));
  return ids;
}

Replies deliver(Call& c, const Stream& stream, Group& group, const Reading& reading) {
  Replies all;
  for (const Id& id : idle_entries(c, stream, group, reading)) {
    Pending& pending = group.pending[id];
    all.push_back(entry_of(stream, id));
    all.back().elements.push_back(integer(c.now_ms - pending.delivered_ms));
    all.back().elements.push_back(integer(pending.deliveries));
    pending = {reading.consumer, c.now_ms, once_more(pending.deliveries)};
  }
  for (Reply& entry : entries_after(stream, group.last, reading.count - all.size())) {
    group.last = parse_id(c, entry.elements[0].text);
    if (reading.acknowledged) group.pending[group.last] = {reading.consumer, c.now_ms, 1};
    if (reading.claim_ms) entry.elements.resize(4, integer(0));
    all.push_back(std::move(entry));
  }
  return all;
}

// None: the stream is left out of the reply.
std::optional<Replies> read_as_group(Call& c, const std::string& key, const std::string& from,
                                     const Reading& reading) {
  if (c.probing) {
    const Stream& stream = c.read(key, Type::stream).stream;
    const auto group = stream.groups.find(reading.group);
    const bool any =
        group != stream.groups.end() && (!entries_after(stream, group->second.last, 1).empty() ||
                                         !idle_entries(c, stream, group->second, reading).empty());
    return any ? std::optional(Replies()) : std::nullopt;
  }
  Stream& stream = existing_stream(c, key);
  Group& group = existing_group(c, stream, reading.group);
  group.consumers.insert(reading.consumer);
  if (from == ">") {
    const Replies all = deliver(c, stream, group, reading);
    return all.empty() ? std::nullopt : std::optional(all);
  }
  const Id seen = parse_id(c, from);
  Replies all;
  for (auto& [id, pending] : group.pending) {
    if (id <= seen || pending.consumer != reading.consumer || all.size() == reading.count) continue;
    all.push_back(entry_of(stream, id));
    if (stream.entries.contains(id))
      pending = {reading.consumer, c.now_ms, once_more(pending.deliveries)};
  }
  return all;
}

Reply xread(Call& c) {
  Reading reading;
  if (c.option("GROUP")) reading = {c.word(), c.word()};
  for (int round = 0; round < 2; ++round) {
    if (const int64_t count = c.option("COUNT") ? c.count() : 0; count > 0)
      reading.count = static_cast<size_t>(count);
    if (c.option("BLOCK")) c.count();
    if (c.option("CLAIM")) reading.claim_ms = c.count();
    if (c.option("NOACK")) reading.acknowledged = false;
  }
  if (!c.option("STREAMS") || c.left() % 2 != 0) return c.abstain();
  const Words keys = c.words(c.left() / 2);
  const size_t first_id = c.command.args.size() - c.left();
  c.rest();
  Replies all;
  for (size_t i = 0; i < keys.size(); ++i) {
    std::string& from = c.command.args[first_id + i];
    // As in Redis, nothing is claimed from the first stream on whose history is asked for.
    if (from != ">") reading.claim_ms.reset();
    if (c.only_key != nullptr && keys[i] != *c.only_key) continue;
    std::optional<Replies> found;
    if (c.is("xreadgroup")) {
      found = read_as_group(c, keys[i], from, reading);
    } else {
      const Stream& stream = c.read(keys[i], Type::stream).stream;
      if (from == "$") from = id_text(stream.last).text;
      found = entries_after(stream, parse_id(c, from), c.probing ? 1 : reading.count);
      if (found->empty()) found.reset();
    }
    if (found) all.push_back(array({text(keys[i]), array(*found)}));
  }
  return all.empty() ? null() : array(all);
}

Reply xclaim(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  Group& group = existing_group(c, stream, c.word());
  const std::string consumer = c.word();
  const int64_t idle_ms = c.count();
  std::vector<Id> ids;
  while (c.left() > 0 && to_id(c.command.args[c.command.args.size() - c.left()], 0))
    ids.push_back(parse_id(c, c.word()));
  int64_t delivered_ms = c.now_ms - (c.option("IDLE") ? c.count() : 0);
  if (c.option("TIME")) delivered_ms = std::min(c.count(), c.now_ms);
  const int64_t deliveries = c.option("RETRYCOUNT") ? c.count() : -1;
  const auto chosen = c.options({"FORCE", "JUSTID"});
  if (c.option("LASTID")) group.last = std::max(group.last, parse_id(c, c.word()));
  group.consumers.insert(consumer);
  Replies all;
  for (const Id& id : ids) {
    if (!stream.entries.contains(id)) {
      group.pending.erase(id);
      continue;
    }
    if (group.pending.contains(id) ? !group.pending[id].is_idle_for(idle_ms, c.now_ms)
                                   : !chosen.contains("FORCE"))
      continue;
    Pending& pending = group.pending.try_emplace(id, Pending{"", 0, 1}).first->second;
    const int64_t counted =
        chosen.contains("JUSTID") ? pending.deliveries : once_more(pending.deliveries);
    pending = {consumer, delivered_ms, deliveries < 0 ? counted : deliveries};
    all.push_back(chosen.contains("JUSTID") ? id_text(id) : entry_of(stream, id));
  }
  return array(all);
}

Reply xautoclaim(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  Group& group = existing_group(c, stream, c.word());
  const std::string consumer = c.word();
  const int64_t idle_ms = c.count();
  auto it = group.pending.lower_bound(take_bound(c, true));
  int64_t count = c.option("COUNT") ? c.count() : 100;
  const bool only_ids = c.option("JUSTID");
  if (count == 0) return c.refuse();
  group.consumers.insert(consumer);
  Replies claimed, deleted;
  for (int64_t attempts = 10 * count; attempts > 0 && count > 0 && it != group.pending.end();
       --attempts) {
    auto& [id, pending] = *it;
    if (!stream.entries.contains(id)) {
      deleted.push_back(id_text(id));
      it = group.pending.erase(it);
      --count;
      continue;
    }
    ++it;
    if (!pending.is_idle_for(idle_ms, c.now_ms)) continue;
    pending = {consumer, c.now_ms, only_ids ? pending.deliveries : once_more(pending.deliveries)};
    claimed.push_back(only_ids ? id_text(id) : entry_of(stream, id));
    --count;
  }
  return array(
      {id_text(it == group.pending.end() ? Id() : it->first), array(claimed), array(deleted)});
}

std::map<std::string, size_t> pending_by_consumer(const Group& group) {
  std::map<std::string, size_t> counts;
  for (const auto& [id, pending] : group.pending) ++counts[pending.consumer];
  counts.erase("");
  return counts;
}

Reply xpending(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  const Group& group = existing_group(c, stream, c.word());
  Replies rows;
  if (c.left() == 0) {
    if (group.pending.empty()) return array({integer(0), null(), null(), null()});
    for (const auto& [consumer, count] : pending_by_consumer(group))
      rows.push_back(texts({consumer, std::to_string(count)}));
    return array({integer(group.pending.size()), id_text(group.pending.begin()->first),
                  id_text(group.pending.rbegin()->first), array(rows)});
  }
  const int64_t least_idle_ms = c.option("IDLE") ? c.count() : 0;
  const Id first = take_bound(c, true), last = take_bound(c, false);
  const auto count = static_cast<size_t>(c.count());
  const std::string consumer = c.left() > 0 ? c.word() : "";
  for (const auto& [id, pending] : group.pending) {
    if (pending.consumer.empty()) return c.abstain();
    const int64_t idle_ms = std::max<int64_t>(c.now_ms - pending.delivered_ms, 0);
    if (id < first || id > last || idle_ms < least_idle_ms || rows.size() == count ||
        (!consumer.empty() && consumer != pending.consumer))
      continue;
    rows.push_back(array(
        {id_text(id), text(pending.consumer), integer(idle_ms), integer(pending.deliveries)}));
  }
  return array(rows);
}

// The fields that the model knows, put into what the store has answered.
Reply with_fields(Reply reply, const std::map<std::string, Reply>& known) {
  if (reply.elements.empty()) return text("<a list of fields>");
  for (size_t i = 0; i + 1 < reply.elements.size(); i += 2) {
    const auto found = known.find(reply.elements[i].text);
    if (found != known.end()) reply.elements[i + 1] = found->second;
  }
  return reply;
}

Reply xinfo(Call& c) {
  Stream& stream = existing_stream(c, c.word());
  Replies rows;
  const auto add_row = [&](const std::map<std::string, Reply>& known) {
    rows.push_back(with_fields(element(c.reply, rows.size()), known));
  };
  if (c.is("xinfo|groups")) {
    for (const auto& [name, group] : stream.groups) {
      add_row({{"name", text(name)},
               {"consumers", integer(group.consumers.size())},
               {"pending", integer(group.pending.size())},
               {"last-delivered-id", id_text(group.last)}});
    }
    return array(rows);
  }
  if (c.is("xinfo|consumers")) {
    const Group& group = existing_group(c, stream, c.word());
    auto counts = pending_by_consumer(group);
    for (const std::string& name : group.consumers)
      add_row({{"name", text(name)}, {"pending", integer(counts[name])}});
    return array(rows);
  }
  const bool empty = stream.entries.empty();
  std::map<std::string, Reply> known = {
      {"length", integer(stream.entries.size())},
      {"last-generated-id", id_text(stream.last)},
      {"max-deleted-entry-id", id_text(stream.highest_deleted)},
      {"entries-added", integer(stream.added)},
      {"first-entry", empty ? null() : entry_of(stream, stream.entries.begin()->first)},
      {"last-entry", empty ? null() : entry_of(stream, stream.entries.rbegin()->first)}};
  if (c.rest().empty()) known["groups"] = integer(stream.groups.size());
  return with_fields(c.reply, known);
}

}  // namespace

void add_stream_rules(Rules& rules) {
  add_rules(rules, "xadd", xadd);
  add_rules(rules, "xtrim", xtrim);
  add_rules(rules, "xlen",
            [](Call& c) { return integer(c.read(c.word(), Type::stream).stream.entries.size()); });
  add_rules(rules, "xrange xrevrange", xrange);
  add_rules(rules, "xdel xack", xdel);
  add_rules(rules, "xdelex xackdel", xdelex);
  add_rules(rules, "xnack", xnack);
  add_rules(rules, "xsetid", xsetid);
  add_rules(rules,
            "xgroup|create xgroup|setid xgroup|destroy xgroup|createconsumer xgroup|delconsumer",
            xgroup);
  add_rules(rules, "xread xreadgroup", xread);
  add_rules(rules, "xclaim", xclaim);
  add_rules(rules, "xautoclaim", xautoclaim);
  add_rules(rules, "xpending", xpending);
  add_rules(rules, "xinfo|stream xinfo|groups xinfo|consumers", xinfo);
}

}  // namespace coterie::workload::model
