// See list_append.h.
#include "coterie/tools/workload/list_append.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/list_pool.h"

namespace coterie::workload {

namespace {

// Each call is a key and an item to append, or an empty item for a read. The first keys are in KEYS,
// and all items and the remaining keys in ARGV.
constexpr std::string_view append_source =
    "local results, calls = {}, (#KEYS + #ARGV) / 2 "
    "for i = 1, calls do "
    "local key = KEYS[i] or ARGV[calls + i - #KEYS] "
    "if ARGV[i] == '' then results[i] = redis.call('LRANGE', key, 0, -1) "
    "else results[i] = redis.call('RPUSH', key, ARGV[i]) end "
    "end return results";

// What the clients and the closing reads share: calls on lists, as commands and in the history.
class ListConversation : public Conversation {
 public:
  ListConversation(const ScriptOptions& options, std::shared_ptr<ListPool> pool)
      : Conversation(options), pool_(std::move(pool)) {}

 protected:
  struct Access {
    ListPool::List list = 0;
    std::string item;  // empty: a read
  };
  using Accesses = std::vector<Access>;

  std::string_view role() const override { return "list-append"; }
  ListPool& pool() { return *pool_; }

  Words command(const Access& access) {
    const std::string key = ListPool::key_of(access.list);
    if (access.item.empty()) return {"LRANGE", key, "0", "-1"};
    return {"RPUSH", key, pool().padded(access.list, access.item)};
  }

  // `replies` has one for each access, if the outcome is ok.
  checker::Operation transaction(Heard heard, const Accesses& accesses,
                                 const std::vector<resp::Value>& replies) {
    std::vector<checker::Call> calls;
    std::vector<checker::Value> results;
    for (size_t i = 0; i < accesses.size(); ++i) {
      const Access& access = accesses[i];
      const bool reads = access.item.empty();
      calls.push_back({reads ? "lrange" : "rpush", ListPool::key_of(access.list),
                       reads ? Words() : Words{access.item}});
      if (heard.outcome != checker::Outcome::ok) continue;
      if (replies.size() != accesses.size() ||
          replies[i].kind != (reads ? resp::Value::Kind::array : resp::Value::Kind::integer)) {
        surprised(fmt::format("a reply that does not fit call {} {}", i + 1,
                              i < replies.size() ? replies[i].text : heard.value.text));
        heard.outcome = checker::Outcome::unknown;
        continue;
      }
      results.push_back(reads ? items_of(access.list, replies[i]) : as_text(replies[i]));
    }
    return operation(heard, std::move(calls),
                     results.size() == 1 ? results[0] : checker::Value::of(results));
  }

 private:
  checker::Value items_of(ListPool::List list, const resp::Value& reply) {
    std::vector<checker::Value> items;
    items.reserve(reply.elements.size());
    for (const resp::Value& item : reply.elements)
      items.push_back(checker::Value::of(pool().unpadded(list, item.text)));
    return checker::Value::of(std::move(items));
  }

  std::shared_ptr<ListPool> pool_;
};

class Appender final : public ListConversation {
 public:
  using ListConversation::ListConversation;

 protected:
  Words begin() override {
    watching_ = false;
    if (const auto chore = pool().take_chore()) return begin_chore(*chore);
    const uint64_t form = random().below(options().plain_redis ? 14 : 16);
    if (form < 2) return send_pipeline(Phase::pipeline, body_ = draw(1, 1));
    if (form < 4) return send_pipeline(Phase::pipeline, body_ = draw(2, 6));
    if (form == 13 && sha_.empty()) {
      phase_ = Phase::load;
      return {"SCRIPT", "LOAD", std::string(append_source)};
    }
    body_ = draw(1, 4);
    if (form < 7) return send_multi();
    if (form < 9) return send_watch();
    phase_ = Phase::script;
    if (form < 11) return script_call("EVAL", append_source, body_.size());
    const auto declared = static_cast<size_t>(random().below(body_.size()));
    if (form < 13) return script_call("EVAL", append_source, declared);
    if (form < 14) return script_call("EVALSHA", sha_, declared);
    once_ = script_call("EVAL", append_source, form == 14 ? declared : body_.size());
    once_.insert(once_.begin(), {"ONCE", fmt::format("appender-{}", options().client),
                                 std::to_string(conversations())});
    once_called_ns_.reset();
    return send_once();
  }

  Words heard(const Heard& heard) override {
    Words next = go_on(refusal_as_failure(heard));
    if (next.empty()) release();
    return next;
  }

  void broken_off() override {
    if (phase_ == Phase::once) record(transaction({.called_ns = *once_called_ns_}, body_, {}));
    release();
  }

  bool expects_error(std::string_view error) const override {
    return error.starts_with("EXECABORT") || error.starts_with("NOSCRIPT") ||
           error.starts_with("ONCEEXPIRED") || error.find(" not executed") != error.npos;
  }
  std::vector<Words> take_ahead() override { return std::exchange(ahead_, {}); }
  bool same_connection() const override { return watching_; }
  Duration pause_within() override { return milliseconds(random().between(0, 5)); }
  // Giving up early makes a repetition meet its original.
  Duration patience() const override {
    return phase_ == Phase::once && once_patience_ ? *once_patience_ : Conversation::patience();
  }

 private:
  // What is under way.
  enum class Phase : uint8_t { pipeline, watch, watched_reads, exec, load, script, once, chore };

  Accesses draw(int64_t least, int64_t most, double append_chance = 0.55) {
    Accesses accesses(static_cast<size_t>(random().between(least, most)));
    for (Access& access : accesses) {
      if (random().chance(append_chance)) access.item = own_name();
      access.list = pool().acquire(random(), !access.item.empty());
    }
    return accesses;
  }

  void release() {
    for (const Access& access : std::exchange(body_, {})) pool().release(access.list);
    for (const Access& access : std::exchange(watched_, {})) pool().release(access.list);
  }

  Words send_pipeline(Phase phase, const Accesses& accesses) {
    phase_ = phase;
    for (size_t i = 0; i + 1 < accesses.size(); ++i) ahead_.push_back(command(accesses[i]));
    return command(accesses.back());
  }

  Words send_multi() {
    phase_ = Phase::exec;
    ahead_ = {{"MULTI"}};
    for (const Access& access : body_) ahead_.push_back(command(access));
    return {"EXEC"};
  }

  // A WATCH that is not followed by its EXEC can only make a later one fail.
  Words send_watch() {
    phase_ = Phase::watch;
    watching_ = true;
    watched_ = draw(1, 2, 0);
    Words words{"WATCH"};
    for (const Access& access : watched_) words.push_back(ListPool::key_of(access.list));
    return words;
  }

  Words script_call(std::string_view name, std::string_view script, size_t declared) {
    Words words{std::string(name), std::string(script), std::to_string(declared)};
    for (size_t i = 0; i < declared; ++i) words.push_back(ListPool::key_of(body_[i].list));
    for (const Access& access : body_)
      words.push_back(access.item.empty() ? "" : pool().padded(access.list, access.item));
    for (size_t i = declared; i < body_.size(); ++i)
      words.push_back(ListPool::key_of(body_[i].list));
    return words;
  }

  Words send_once() {
    phase_ = Phase::once;
    once_patience_.reset();
    if (random().chance(0.3)) once_patience_ = milliseconds(random().between(1, 10));
    return once_;
  }

  Words begin_chore(const ListPool::Chore& chore) {
    phase_ = Phase::chore;
    chore_ = chore;
    return chore.was_read ? Words{"DEL", ListPool::key_of(chore.list)} : command({chore.list, ""});
  }

  Words go_on(const Heard& heard) {
    const bool ok = heard.outcome == checker::Outcome::ok;
    switch (phase_) {
      case Phase::pipeline:
        record_pipeline(heard, body_);
        return {};
      case Phase::watch:
        return ok ? send_pipeline(Phase::watched_reads, watched_) : Words();
      case Phase::watched_reads:
        watched_replies_ = record_pipeline(heard, watched_);
        return watched_replies_.size() == watched_.size() ? send_multi() : Words();
      case Phase::exec:
        record_exec(heard);
        return {};
      case Phase::load:
        if (ok) sha_ = heard.value.text;
        return {};
      case Phase::script:
        if (heard.value.text.starts_with("NOSCRIPT")) sha_.clear();
        record(transaction(heard, body_, heard.value.elements));
        return {};
      case Phase::once:
        return after_once(heard);
      case Phase::chore:
        return after_chore(heard);
    }
    return {};
  }

  // Each command is an operation. Returns the replies of those that were acknowledged.
  std::vector<resp::Value> record_pipeline(const Heard& last, const Accesses& accesses) {
    std::vector<resp::Value> replies;
    for (size_t i = 0; i < accesses.size(); ++i) {
      const Heard one = i + 1 == accesses.size() ? last : refusal_as_failure(heard_ahead(last, i));
      checker::Operation single = transaction(one, {accesses[i]}, {one.value});
      if (accesses.size() > 1) single.pipeline = static_cast<uint32_t>(i);
      if (single.outcome == checker::Outcome::ok) replies.push_back(one.value);
      record(std::move(single));
    }
    return replies;
  }

  // An EXEC that went through says that the watched lists were still as they had been read.
  void record_exec(const Heard& heard) {
    // This notes an error that no store should give as a surprise.
    for (size_t i = 0; i <= body_.size(); ++i) heard_ahead(heard, i);
    Accesses accesses = watched_;
    accesses.insert(accesses.end(), body_.begin(), body_.end());
    std::vector<resp::Value> replies = std::exchange(watched_replies_, {});
    replies.resize(watched_.size());
    replies.insert(replies.end(), heard.value.elements.begin(), heard.value.elements.end());
    record(transaction(heard, accesses, replies));
  }

  // All attempts together are one operation, from the first call to the answer.
  Words after_once(Heard heard) {
    if (!once_called_ns_) once_called_ns_ = heard.called_ns;
    if (heard.outcome != checker::Outcome::ok) {
      if (!heard.value.text.starts_with("ONCEEXPIRED") && !surprise()) return send_once();
      heard.outcome = checker::Outcome::unknown;
    }
    heard.called_ns = *once_called_ns_;
    record(transaction(heard, body_, heard.value.elements));
    return {};
  }

  Words after_chore(const Heard& heard) {
    if (!chore_.was_read) record(transaction(heard, {{chore_.list, ""}}, {heard.value}));
    if (heard.outcome != checker::Outcome::ok) {
      pool().give_back(chore_);
    } else if (!chore_.was_read) {
      pool().was_read(chore_.list);
      return begin_chore({chore_.list, true});
    }
    return {};
  }

  Phase phase_ = Phase::pipeline;
  Accesses body_, watched_;  // their lists are held
  std::vector<resp::Value> watched_replies_;
  bool watching_ = false;
  std::vector<Words> ahead_;
  std::string sha_;  // of the script, if it has been loaded
  Words once_;
  std::optional<int64_t> once_called_ns_;
  std::optional<Duration> once_patience_;
  ListPool::Chore chore_;
};

class ClosingListReads final : public ListConversation {
 public:
  ClosingListReads(const ScriptOptions& options, std::shared_ptr<ListPool> lists_pool,
                   std::vector<ListPool::List> lists)
      : ListConversation(options, std::move(lists_pool)), lists_(std::move(lists)) {}

 protected:
  Words begin() override { return command(read()); }
  Words heard(const Heard& heard) override {
    record(transaction(heard, {read()}, {heard.value}));
    return {};
  }

 private:
  Access read() const { return {lists_[static_cast<size_t>(conversations() - 1)], ""}; }

  std::vector<ListPool::List> lists_;
};

}  // namespace

ListAppend::ListAppend(const ListAppendOptions& options)
    : pool_(std::make_shared<ListPool>(options)) {}

std::unique_ptr<Script> ListAppend::script(const ScriptOptions& options) const {
  return std::make_unique<Appender>(options, pool_);
}

std::unique_ptr<Script> ListAppend::closing_reads(const ScriptOptions& options) const {
  std::vector<ListPool::List> lists = pool_->unread();
  ScriptOptions own;
  own.client = options.client;
  own.patience = options.patience;
  own.pause_mean = {};
  own.conversations_max = lists.size();
  return std::make_unique<ClosingListReads>(own, pool_, std::move(lists));
}

bool is_list_append(const checker::Operation& operation) {
  return !operation.calls.empty() && operation.calls[0].key.starts_with(list_prefix);
}

}  // namespace coterie::workload
