// The clients of a stream: they add unique items, follow the stream, and consume it as one group.
// An XADD with IDMP is repeated until it is answered; all its attempts are one operation.
#include <deque>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

// Of XREAD and XREADGROUP on one key.
checker::Value as_read(const resp::Value& value) {
  const bool found = !value.elements.empty() && value.elements[0].elements.size() == 2;
  return as_entries(found ? value.elements[0].elements[1] : resp::Value());
}

checker::Value as_pending_ids(const resp::Value& value) {
  std::vector<checker::Value> ids;
  ids.reserve(value.elements.size());
  for (const resp::Value& row : value.elements) ids.push_back(as_text(row.elements.at(0)));
  return checker::Value::of(std::move(ids));
}

class Streams final : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  Words begin() override {
    first_call_ns_.reset();
    idempotent_ = random().chance(0.12);
    draft_ = idempotent_ ? add({"IDMP", name_, std::to_string(conversations())}) : draw();
    return next_words();
  }

  Words heard(const Heard& heard) override {
    const bool ok = heard.outcome == checker::Outcome::ok;
    if (!preparations_.empty()) {
      if (ok) preparations_.pop_front();
      return ok ? next_words() : Words();
    }
    if (!first_call_ns_) first_call_ns_ = heard.called_ns;
    // Now and then as if the answer had been lost.
    if (idempotent_ && (!ok || random().chance(0.2))) return draft_.words;
    Heard all = heard;
    all.called_ns = *std::exchange(first_call_ns_, {});
    const checker::Value result = draft_.reading(heard.value);
    record(operation(all, {draft_.call}, result));
    return go_on_after(result);
  }

  void broken_off() override {
    if (first_call_ns_) record(operation({.called_ns = *first_call_ns_}, {draft_.call}, {}));
  }

  bool expects_error(std::string_view error) const override {
    return error.starts_with("BUSYGROUP");
  }
  Duration pause_within() override { return milliseconds(random().between(0, 20)); }

 private:
  Words next_words() const { return preparations_.empty() ? draft_.words : preparations_.front(); }

  Draft draw() {
    const uint64_t what = random().below(20);
    const std::string count = std::to_string(random().between(1, 5));
    if (what < 8) return add({});
    if (what < 14) {
      return {read({"XREADGROUP", "GROUP", group_, name_}, count, ">"),
              {"xreadgroup", key_, {group_, count}},
              as_read};
    }
    if (what < 19) {
      const std::string after = what < 16 ? "$" : last_read_;
      return {read({"XREAD"}, count, after), {"xread", key_, {after, count}}, as_read};
    }
    return {{"XPENDING", key_, group_, "-", "+", "1000000000"},
            {"xpending", key_, {group_}},
            as_pending_ids};
  }

  Draft add(Words words) {
    const std::string item = own_name();  // not padded: the stream only grows
    words.insert(words.begin(), {"XADD", key_});
    words.insert(words.end(), {"*", "item", item});
    return {words, {"xadd", key_, {item}}, as_text};
  }

  Words read(Words words, const std::string& count, const std::string& id) {
    constexpr const char* waits_ms[] = {"50", "50", "500", "2000"};
    if (id == "$" || random().chance(0.6))
      words.insert(words.end(), {"BLOCK", waits_ms[random().below(std::size(waits_ms))]});
    words.insert(words.end(), {"COUNT", count, "STREAMS", key_, id});
    return words;
  }

  // Most of what the group has delivered is acknowledged, an entry at a time.
  Words go_on_after(const checker::Value& result) {
    for (size_t i = 0; i < result.list.size(); i += 2) {
      if (draft_.call.name == "xread") last_read_ = result.list[i].text;
      if (draft_.call.name == "xreadgroup" && random().chance(0.9))
        to_acknowledge_.push_back(result.list[i].text);
    }
    if (to_acknowledge_.empty()) return {};
    const std::string id = to_acknowledge_.back();
    to_acknowledge_.pop_back();
    draft_ = {{"XACK", key_, group_, id}, {"xack", key_, {group_, id}}, as_flag};
    return draft_.words;
  }

  const std::string key_{stream_key}, group_ = "workers", name_ = std::to_string(options().client);
  // Every client sends them first. Messages are to be remembered for longer than any run.
  std::deque<Words> preparations_ = {
      {"XGROUP", "CREATE", key_, group_, "0", "MKSTREAM"},
      {"XCFGSET", key_, "IDMP-DURATION", "86400", "IDMP-MAXSIZE", "10000"}};
  Draft draft_;
  bool idempotent_ = false;
  std::optional<int64_t> first_call_ns_;
  std::string last_read_ = "0-0";
  std::vector<std::string> to_acknowledge_;
};

}  // namespace

std::unique_ptr<Script> streams_script(const ScriptOptions& options) {
  return std::make_unique<Streams>(options);
}

}  // namespace coterie::workload
