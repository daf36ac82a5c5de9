// Workloads whose exchanges are translated into a history (docs/formats/history.md) and judged by
// tools/checker/check_history.h, as those of the server are. See workloads.h.
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/exercise_runner/workload.h"
#include "coterie/course/exercise_runner/workloads.h"
#include "coterie/tools/checker/check_history.h"

namespace coterie::exercise {

namespace {

using checker::Value;

struct Translation {
  checker::Call call;
  Value result;  // ignored unless the outcome is ok
};

std::string text(const json::object& body, std::string_view name) {
  return canonical(field(body, name));
}
Value flag(bool value) { return Value::of(value ? "1" : "0"); }
Value reply_or_null(const Exchange& one, std::string_view name) {
  return one.succeeded() && !field(one.reply, name).is_null() ? Value::of(text(one.reply, name))
                                                              : Value{};
}

Aim crash_after(std::string_view type) {
  return {Aim::Strike::crash_all, [type](const Exchange& one) { return one.succeeded_as(type); }};
}

class Linearizable : public Workload {
 public:
  std::optional<Finding> check(Exchanges exchanges) const override {
    checker::History history;
    history.reserve(exchanges.size());
    for (const Exchange& one : exchanges) {
      Translation translated = translate(one);
      history.push_back(operation_of(one));
      history.back().calls = {std::move(translated.call)};
      history.back().result = std::move(translated.result);
    }
    checker::Bounds bounds;
    bounds.steps_max = 50'000'000;
    // A node's clock shows whole milliseconds, and after a crash it must prolong a lease.
    bounds.slack = {.ppm = 0, .absolute_ns = milliseconds(2).ns, .ends = false};
    const checker::CheckResult checked = check_history(history, checker::Model::automatic, bounds);
    if (checked.verdict == checker::Verdict::holds) return std::nullopt;
    const bool violated = checked.verdict == checker::Verdict::violated;
    return Finding{violated ? Rule::linearizability : Rule::undecided, checked.why,
                   checked.operations};
  }

 private:
  virtual Translation translate(const Exchange& one) const = 0;
};

// Each value is written once, so that a read names its write.
class Registers : public Linearizable {
 public:
  std::vector<Aim> aims() const override { return {crash_after("write")}; }

 protected:
  static json::object read(int64_t key) { return {{"type", "read"}, {"key", key}}; }
  json::object write(int64_t key) {
    return {{"type", "write"}, {"key", key}, {"value", ++last_value_}};
  }
  json::object cas(int64_t key, int64_t from) {
    return {{"type", "cas"}, {"key", key}, {"from", from}, {"to", ++last_value_}};
  }

 private:
  Translation translate(const Exchange& one) const override {
    const std::string key = text(one.request, "key");
    if (one.is("write")) return {{"set", key, {text(one.request, "value")}}, Value::of("OK")};
    if (one.is("read") || one.error() == code_no_such_key)
      return {{"get", key, {}}, reply_or_null(one, "value")};
    return {{"cas", key, {text(one.request, "from"), text(one.request, "to")}},
            flag(one.succeeded())};
  }

  int64_t last_value_ = 100;
};

// Once key 3 has a value, only cas changes it. So a node that has missed one change stays wrong
// about that key, whereas the next write of another key would cover the mistake up.
class CasRegisters final : public Registers {
 public:
  json::object request(uint32_t, Random& random) override {
    const int64_t key = random.chance(0.5) ? 3 : random.between(1, 2);
    if (key == 3 && likely_[key] != 0)
      return random.chance(0.6) ? cas(key, likely_[key]) : read(key);
    if (random.chance(0.2)) return cas(key, likely_[key]);
    return random.chance(0.5) ? read(key) : write(key);
  }

  void observe(const Exchange& one) override {
    if (!one.succeeded()) return;
    const json::object& body = one.is("read") ? one.reply : one.request;
    likely_[one.asked("key")] = integer_of(field(body, one.is("cas") ? "to" : "value")).value_or(0);
  }

 private:
  std::map<int64_t, int64_t> likely_;  // the value of each key; 0: none is known
};

// Key 1 gets writes that race each other. Key 2 gets one write at a time, and reads that race it.
// Each write is followed by reads, which show whether the copies agree.
class QuorumRegisters final : public Registers {
 public:
  json::object request(uint32_t, Random& random) override {
    const int64_t key = random.between(1, 2);
    Key& state = keys_in_use_[key - 1];
    if (state.reads_due > 0) {
      state.reads_due -= 1;
      return read(key);
    }
    const double write_share = state.open_writes == 0 ? 0.6 : key == 1 ? 0.9 : 0;
    if (!random.chance(write_share)) return read(key);
    state.open_writes += 1;
    return write(key);
  }

  void observe(const Exchange& one) override {
    if (!one.is("write")) return;
    Key& state = keys_in_use_[one.asked("key") - 1];
    state.open_writes -= 1;
    state.reads_due = 3;
  }

  std::vector<Aim> aims() const override {
    const auto lone_write = [](const Exchange& one) {
      return one.is("write") && one.asked("key") == 2;
    };
    const Aim cut{Aim::Strike::cut_second_round, lone_write};
    return {cut, cut, cut, cut, {Aim::Strike::crash_peers, lone_write}, crash_after("write")};
  }

 private:
  struct Key {
    int open_writes = 0, reads_due = 0;
  };

  Key keys_in_use_[2];
};

// No key is written again before it has been read, so that no lost write is covered up.
class DurableStore final : public Registers {
 public:
  json::object request(uint32_t, Random& random) override {
    const int64_t key = random.between(1, 8);
    if (random.chance(0.65) || !unread_.emplace(key, Instant::never()).second) return read(key);
    json::object request = write(key);
    // Some programs take 0 for "no value".
    if (!std::exchange(has_written_, true)) request["value"] = 0;
    return request;
  }

  // A value that a read has returned must survive, even if its write is not yet acknowledged.
  std::vector<Aim> aims() const override {
    const auto overtakes_write = [this](const Exchange& one) {
      const auto written = unread_.find(one.asked("key"));
      return one.succeeded_as("read") && written != unread_.end() &&
             written->second == Instant::never();
    };
    return {crash_after("write"), {Aim::Strike::crash_all, overtakes_write}};
  }

  void observe(const Exchange& one) override {
    const auto written = unread_.find(one.asked("key"));
    if (written == unread_.end()) return;
    if (one.is("write")) {
      written->second = one.returned;
    } else if (one.outcome == checker::Outcome::ok && one.called > written->second) {
      unread_.erase(written);
    }
  }

  std::optional<json::object> final_request(uint32_t) override {
    if (unread_.empty()) return std::nullopt;
    return read(unread_.begin()->first);
  }

 private:
  std::map<int64_t, Instant> unread_;  // keys, with the end of their write
  bool has_written_ = false;
};

class Deposits final : public Linearizable {
 public:
  json::object request(uint32_t, Random& random) override {
    return {{"type", "deposit"}, {"amount", random.between(1, 9)}};
  }

  std::vector<Aim> aims() const override { return {crash_after("deposit")}; }

 private:
  Translation translate(const Exchange& one) const override {
    return {{"incr", "balance", {text(one.request, "amount")}}, reply_or_null(one, "balance")};
  }
};

// Every third holder never releases, as if it had died. The first does, so that a lease without an
// end shows as an acquire that never succeeds, and not as a release.
class Lock final : public Linearizable {
 public:
  json::object request(uint32_t client, Random& random) override {
    if (const auto held = to_release_.extract(client))
      return {{"type", "release"}, {"owner", held.mapped()}};
    return {{"type", "acquire"},
            {"owner", fmt::format("job-{}", ++owners_)},
            {"lease_ms", 100 << random.below(4)}};
  }

  void observe(const Exchange& one) override {
    const std::string owner(one.request.at("owner").get_string());
    if (one.succeeded_as("acquire") && ++grants_ % 3 != 0) to_release_[one.client] = owner;
    // Now and then one that was refused releases all the same, which must free nothing.
    if (one.is("acquire") && one.error() && one.index % 8 == 0) to_release_[one.client] = owner;
  }

  // The whole lease of a holder that never releases must outlast a crash, and so must a release.
  std::vector<Aim> aims() const override {
    const auto is_never_released = [this](const Exchange& one) {
      return one.succeeded_as("acquire") && !to_release_.contains(one.client);
    };
    const Aim release = crash_after("release"), lease{Aim::Strike::crash_all, is_never_released};
    return {release, lease, release, lease, release, lease};
  }

 private:
  Translation translate(const Exchange& one) const override {
    const std::string owner(one.request.at("owner").get_string());
    if (one.is("release")) return {{"release", "lock", {owner}}, flag(one.succeeded())};
    return {{"acquire", "lock", {owner, text(one.request, "lease_ms")}},
            reply_or_null(one, "token")};
  }

  uint64_t owners_ = 0, grants_ = 0;
  std::map<uint32_t, std::string> to_release_;  // by client
};

// A client puts with the version that it has just got. So it knows the value of that version, and
// its put is a compare-and-set on the pair of both.
class VersionedPut final : public Linearizable {
 public:
  json::object request(uint32_t client, Random& random) override {
    const auto got = got_.extract(client);
    if (!got) return {{"type", "get"}, {"key", random.between(1, 4)}};
    const Exchange& get = got.mapped();
    // Now and then a client names a version that the key never reaches, which must be refused too.
    const bool is_ahead = random.chance(0.1);
    replaces_[++last_value_] = is_ahead ? Value::of("a version that is ahead") : state_in(get);
    return {{"type", "put"},
            {"key", get.asked("key")},
            {"value", last_value_},
            {"version", is_ahead ? 1'000'000 : get.replied("version")}};
  }

  void observe(const Exchange& one) override {
    if (one.succeeded_as("get")) got_[one.client] = one;
  }

  std::optional<Finding> check(Exchanges exchanges) const override {
    if (auto finding = check_refusals(exchanges)) return finding;
    if (auto finding = Linearizable::check(exchanges)) return finding;
    size_t puts = 0, maybes = 0, refusals = 0;
    for (const Exchange& one : exchanges) {
      puts += one.is("put");
      maybes += one.is("put") && one.error() == code_maybe;
      refusals += one.is("put") && one.error() == code_precondition_failed;
    }
    if (2 * maybes <= puts && (refusals > 0 || maybes == 0)) return std::nullopt;
    return Finding{
        Rule::availability,
        fmt::format(
            "{1} of {0} puts got \"maybe\" and {2} got \"no\": say maybe only when you cannot know",
            puts, maybes, refusals)};
  }

 private:
  // The checker finds this too, but explains it with all puts of the key.
  static std::optional<Finding> check_refusals(Exchanges exchanges) {
    std::map<std::string, size_t> refused;  // by value
    for (const Exchange& one : exchanges) {
      if (one.is("put") && one.error() == code_precondition_failed)
        refused[text(one.request, "value")] = one.index;
      const auto put = refused.find(text(one.reply, "value"));
      if (!one.succeeded_as("get") || put == refused.end()) continue;
      return Finding{Rule::linearizability,
                     fmt::format("the put of {} was refused, yet client {} read that value",
                                 put->first, one.client),
                     {put->second, one.index}};
    }
    return std::nullopt;
  }

  static std::string state(const std::string& value, int64_t version) {
    return fmt::format("{} (version {})", value, version);
  }

  static Value state_in(const Exchange& get) {
    if (!get.succeeded() || (get.replied("version") == 0 && get.reply.at("value").is_null()))
      return {};
    return Value::of(state(text(get.reply, "value"), get.replied("version")));
  }

  Translation translate(const Exchange& one) const override {
    const std::string key = text(one.request, "key");
    if (one.is("get")) return {{"get", key, {}}, state_in(one)};
    const Value& before = replaces_.at(one.asked("value"));
    const std::string after = state(text(one.request, "value"), one.asked("version") + 1);
    if (before.is_null()) return {{"setnx", key, {after}}, flag(one.succeeded())};
    return {{"cas", key, {before.text, after}}, flag(one.succeeded())};
  }

  int64_t last_value_ = 100;
  std::map<uint32_t, Exchange> got_;   // by client
  std::map<int64_t, Value> replaces_;  // by the value that is put
};

}  // namespace

std::unique_ptr<Workload> durable_store_workload(Protocol) {
  return std::make_unique<DurableStore>();
}
std::unique_ptr<Workload> deposit_workload(Protocol) { return std::make_unique<Deposits>(); }
std::unique_ptr<Workload> lock_workload(Protocol) { return std::make_unique<Lock>(); }
std::unique_ptr<Workload> versioned_put_workload(Protocol) {
  return std::make_unique<VersionedPut>();
}
std::unique_ptr<Workload> register_workload(Protocol) {
  return std::make_unique<QuorumRegisters>();
}
std::unique_ptr<Workload> cas_workload(Protocol) { return std::make_unique<CasRegisters>(); }

}  // namespace coterie::exercise
