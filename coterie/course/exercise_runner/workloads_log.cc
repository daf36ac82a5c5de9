// Append-only logs with committed offsets (Kreps, Narkhede & Rao, "Kafka", 2011). Polls may lag
// behind and offsets may have gaps, so less is asked than tools/checker/streams.h asks. See workloads.h.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/course/exercise_runner/workload.h"
#include "coterie/course/exercise_runner/workloads.h"

namespace coterie::exercise {

namespace {

constexpr std::string_view keys[] = {"a", "b"};

struct Entry {
  int64_t offset = 0;
  std::string message;
  size_t exchange = 0;  // that tells of it
};

// What the object in the field `name` has for a key; null: nothing.
const json::value& for_key(const json::object& body, std::string_view name, std::string_view key) {
  const json::value& by_key = field(body, name);
  return by_key.is_object() ? field(by_key.get_object(), key) : by_key;
}

std::optional<int64_t> offset_in(const json::object& body, std::string_view key) {
  return integer_of(for_key(body, "offsets", key));
}

// One log: what its clients know, and its rules.
class Log {
 public:
  explicit Log(std::string_view key) : key_(key) {}

  std::string_view key() const { return key_; }
  int64_t position(uint32_t client) const {
    return readers_.contains(client) ? readers_.at(client).position : 0;
  }
  bool has_polled_all(uint32_t client) const { return !last_ || position(client) > last_->offset; }
  bool knows_commit(uint32_t client) const {
    return !commit_ || (readers_.contains(client) && readers_.at(client).listed >= commit_->offset);
  }

  void observe(const Exchange& one) {
    Reader& reader = readers_[one.client];
    for (const Entry& entry : entries_of(one)) {
      if (one.is("poll")) reader.position = std::max(reader.position, entry.offset + 1);
      if (one.is("send") && (!last_ || entry.offset > last_->offset)) last_ = entry;
    }
    if (one.succeeded_as("commit_offsets") && offset_in(one.request, key_))
      commit_ = Entry{*offset_in(one.request, key_), "", one.index};
    if (one.succeeded_as("list_committed_offsets"))
      reader.listed = offset_in(one.reply, key_).value_or(-1);
  }

  std::optional<Finding> check(Exchanges exchanges) const {
    std::map<int64_t, Entry> entries;
    if (auto finding = gather(exchanges, entries)) return finding;
    for (const Exchange& one : exchanges) {
      auto finding = one.succeeded_as("poll")                     ? check_poll(one, entries)
                     : one.succeeded_as("list_committed_offsets") ? check_listed(one, exchanges)
                                                                  : std::nullopt;
      if (finding) return finding;
    }
    return check_complete(exchanges);
  }

 private:
  struct Reader {
    int64_t position = 0;  // of its next poll
    int64_t listed = -1;   // the committed offset that it was told last
  };

  bool is_send(const Exchange& one) const {
    return one.is("send") && one.request.at("key").get_string() == key_;
  }

  std::vector<Entry> entries_of(const Exchange& one) const {
    if (is_send(one) && one.succeeded())
      return {{one.replied("offset"), canonical(one.request.at("msg")), one.index}};
    std::vector<Entry> entries;
    if (!one.succeeded_as("poll")) return entries;
    if (const json::array* list = for_key(one.reply, "msgs", key_).if_array()) {
      for (const json::value& entry : *list)
        entries.push_back({*integer_of(entry.at(0)), excerpt(entry.at(1)), one.index});
    }
    return entries;
  }

  Finding found(Rule rule, const std::string& why, std::vector<size_t> exchanges) const {
    return {rule, fmt::format("log {}: {}", key_, why), std::move(exchanges)};
  }

  // An offset has one message, a message has one offset, and somebody has sent it.
  std::optional<Finding> gather(Exchanges exchanges, std::map<int64_t, Entry>& by_offset) const {
    std::map<std::string, Instant> sent;
    for (const Exchange& one : exchanges) {
      if (is_send(one) && one.may_have_happened())
        sent[canonical(one.request.at("msg"))] = one.called;
    }
    std::map<std::string, Entry> by_message;
    std::map<uint32_t, int64_t> lowest_next;  // by client
    for (const Exchange& one : exchanges) {
      for (const Entry& entry : entries_of(one)) {
        if (!sent.contains(entry.message) || sent.at(entry.message) > one.returned)
          return found(Rule::wrong_reply,
                       fmt::format("message {} was not sent, or was refused", entry.message),
                       {one.index});
        const Entry& there = by_offset.emplace(entry.offset, entry).first->second;
        if (there.message != entry.message)
          return found(Rule::duplicate,
                       fmt::format("messages {} and {} both have offset {}", there.message,
                                   entry.message, entry.offset),
                       {there.exchange, one.index});
        const Entry& same = by_message.emplace(entry.message, entry).first->second;
        if (same.offset != entry.offset)
          return found(Rule::duplicate,
                       fmt::format("message {} has offsets {} and {}", entry.message, same.offset,
                                   entry.offset),
                       {same.exchange, one.index});
        if (one.is("send") && entry.offset < std::exchange(lowest_next[one.client], entry.offset))
          return found(Rule::wrong_reply,
                       "the offsets of a client's messages must grow, from 0 or above",
                       {one.index});
      }
    }
    return std::nullopt;
  }

  std::optional<Finding> check_poll(const Exchange& poll,
                                    const std::map<int64_t, Entry>& entries) const {
    int64_t next = offset_in(poll.request, key_).value_or(0);
    for (const Entry& entry : entries_of(poll)) {
      if (entry.offset < next)
        return found(Rule::wrong_reply,
                     fmt::format("a poll returns offset {} where {} or above is expected",
                                 entry.offset, next),
                     {poll.index});
      const Entry& due = entries.lower_bound(next)->second;
      if (due.offset != entry.offset)
        return found(Rule::lost,
                     fmt::format("a poll skips message {} at offset {}", due.message, due.offset),
                     {due.exchange, poll.index});
      next = entry.offset + 1;
    }
    return std::nullopt;
  }

  // 0 passes for "none yet", which many programs answer.
  std::optional<Finding> check_listed(const Exchange& list, Exchanges exchanges) const {
    const int64_t listed = offset_in(list.reply, key_).value_or(0);
    const auto commits_it = [&](const Exchange& one) {
      return one.is("commit_offsets") && one.called <= list.returned &&
             offset_in(one.request, key_) == listed;
    };
    if (listed == 0 || std::any_of(exchanges.begin(), exchanges.end(), commits_it))
      return std::nullopt;
    return found(Rule::wrong_reply, fmt::format("nobody has committed offset {}", listed),
                 {list.index});
  }

  std::optional<Finding> check_complete(Exchanges exchanges) const {
    for (const Exchange& one : exchanges) {
      if (!one.is_final || !one.succeeded()) continue;
      if (one.is("poll") && !has_polled_all(one.client))
        return found(Rule::lost,
                     fmt::format("n{} never shows message {} at offset {}", one.node,
                                 last_->message, last_->offset),
                     {last_->exchange});
      if (!one.is("poll") && !knows_commit(one.client))
        return found(
            Rule::lost,
            fmt::format("n{} never lists the committed offset {}", one.node, commit_->offset),
            {commit_->exchange});
    }
    return std::nullopt;
  }

  std::string_view key_;
  std::map<uint32_t, Reader> readers_;
  std::optional<Entry> last_, commit_;  // the highest that were acknowledged
};

class Logs final : public Workload {
 public:
  json::object request(uint32_t client, Random& random) override {
    const uint64_t draw = random.below(10);
    if (draw < 6)
      return {
          {"type", "send"}, {"key", keys[random.chance(0.8) ? 0 : 1]}, {"msg", ++last_message_}};
    if (draw == 6) return list();
    // One client commits for each log, so that its commits have an order.
    if (draw == 7 || client > std::size(logs_) || logs_[client - 1].position(client) == 0)
      return poll(client);
    const Log& own = logs_[client - 1];
    return {{"type", "commit_offsets"},
            {"offsets", json::object{{own.key(), own.position(client) - 1}}}};
  }

  void observe(const Exchange& exchange) override {
    for (Log& log : logs_) log.observe(exchange);
  }

  std::optional<json::object> final_request(uint32_t client) override {
    for (const Log& log : logs_) {
      if (!log.has_polled_all(client)) return poll(client);
      if (!log.knows_commit(client)) return list();
    }
    return std::nullopt;
  }

  std::optional<Finding> check(Exchanges exchanges) const override {
    for (const Log& log : logs_) {
      if (auto finding = log.check(exchanges)) return finding;
    }
    return std::nullopt;
  }

 private:
  static json::object list() {
    return {{"type", "list_committed_offsets"},
            {"keys", json::array(std::begin(keys), std::end(keys))}};
  }

  json::object poll(uint32_t client) const {
    json::object offsets;
    for (const Log& log : logs_) offsets[log.key()] = log.position(client);
    return {{"type", "poll"}, {"offsets", offsets}};
  }

  Log logs_[2] = {Log(keys[0]), Log(keys[1])};
  int64_t last_message_ = 100;  // so that none is taken for an offset
};

}  // namespace

std::unique_ptr<Workload> log_workload(Protocol) { return std::make_unique<Logs>(); }

}  // namespace coterie::exercise
