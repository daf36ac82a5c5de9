// ONCE and messages, while their keys and channels change their groups.
#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// A write under ONCE may race with its seal, and is repeated later. It is executed once, or not at all if
// the seal has won.
class RetriesWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    const uint64_t tag = talk.random().below(shared_tags);
    const std::string name = talk.unique(), key = tagged(tag, "retried" + name);
    Talk::Words write{"ONCE", name, "1", "INCR", key};
    if (talk.random().chance(0.5))
      write = {"ONCE", name, "1", "EVAL", reaches_out, "1", key, tagged(tag + 1, "beside")};
    const auto was_sealed = std::make_shared<bool>(false);
    const auto seal = [=, &talk] {
      talk.ask(
          {{"ONCE", name, "1", "FCALL", "coterie_no_such_function", "0"}}, {.elsewhere = true},
          [=](const Told& told) { *was_sealed = told.value.text.starts_with("ERR Function"); });
    };
    const auto retry = [=, &talk] {
      talk.ask({write}, [=, &talk](const Told& told) {
        if (told.ok()) judge(talk, key, told.value, *was_sealed);
      });
    };
    if (talk.random().chance(0.4)) talk.after(microseconds(talk.random().between(0, 3'000)), seal);
    talk.ask({write}, [=, &talk](const Told&) {
      talk.after(milliseconds(talk.random().between(0, 80)), retry);
    });
  }

 private:
  static constexpr const char* reaches_out =
      "local count = redis.call('INCR', KEYS[1]) redis.call('INCR', ARGV[1]) return count";

  static void judge(Talk& talk, const std::string& key, const resp::Value& reply, bool was_sealed) {
    talk.ask({{"GETDEL", key}}, [=, &talk](const Told& told) {
      const int64_t count = number_in(told.value), least = reply.is_error() ? 0 : 1;
      const int64_t most = was_sealed || reply.text.starts_with("ERR Function") ? 0 : 1;
      if (!told.ok() || (count >= least && count <= most)) return;
      talk.wrong(fmt::format("a write under ONCE is executed {} times, and its retry answers {}{}",
                             count, resp::describe(reply), was_sealed ? " after its seal" : ""));
    });
  }
};

// One connection subscribes, and the other publishes numbers in all ways and in several groups.
class MessagesWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    const std::string name = "news" + talk.unique();
    talk.ask({{"PSUBSCRIBE", "*" + name}}, {.elsewhere = true}, [=, &talk](const Told& told) {
      if (told.ok()) publish(talk, name);
    });
  }

 private:
  static constexpr int64_t messages = 6;
  static inline const Talk::How as_subscriber{.same_connection = true, .elsewhere = true};
  static constexpr const char* writes_and_publishes =
      "for _, key in ipairs(KEYS) do redis.call('INCR', key) end "
      "return redis.call(unpack(ARGV))";
  struct Progress {
    std::string name;
    Instant published;
    bool all_counted = false;
    int64_t last = 0, received = 0;
  };

  static void publish(Talk& talk, const std::string& name) {
    const auto any = [&](std::string_view rest) {
      return tagged(talk.random().below(shared_tags), rest);
    };
    Talk::Pipeline pipeline;
    for (int64_t i = 1; i <= messages; ++i) {
      const uint64_t keys = talk.random().chance(0.6) ? 0 : 1 + talk.random().below(2);
      Talk::Words words;
      if (keys > 0) words = {"EVAL", writes_and_publishes, std::to_string(keys)};
      for (uint64_t k = 0; k < keys; ++k) words.push_back(any("editions"));
      words.insert(words.end(), {"PUBLISH", any(name), std::to_string(i)});
      pipeline.push_back(std::move(words));
    }
    send(talk, pipeline, {name, talk.now(), true}, talk.random().chance(0.5) ? messages : 1);
  }

  // A pipeline may become one transaction. Only single messages can overtake each other between the groups.
  static void send(Talk& talk, const Talk::Pipeline& left, const Progress& before,
                   int64_t at_once) {
    if (left.empty()) return listen(talk, before);
    const Talk::Pipeline first(left.begin(), left.begin() + at_once),
        rest(left.begin() + at_once, left.end());
    const Talk::How how{.same_connection = std::ssize(left) < messages};
    talk.ask_all(first, how, [=, &talk](const std::vector<Told>& all) {
      if (!std::ranges::all_of(all, &Told::ok)) return leave(talk, before.name);
      Progress now = before;
      for (const Told& one : all) now.all_counted &= one.value.integer == 1;
      send(talk, rest, now, at_once);
    });
  }

  static void listen(Talk& talk, const Progress& before) {
    talk.attempt({{"PING"}}, as_subscriber, [before, &talk](const Told& told) {
      Progress now = before;
      const bool is_calm = talk.plan().faults.empty() && !talk.plan().zones;
      for (const resp::Value& message : told.pushed) {
        if (message.elements.at(1).text != "*" + now.name) continue;
        const int64_t number = number_in(message.elements.back());
        if (number <= now.last)
          talk.wrong(fmt::format("message {} arrives after message {}", number, now.last));
        now.last = number;
        ++now.received;
      }
      if (now.received < messages && told.returned < now.published + seconds(is_calm ? 10 : 1))
        return talk.after(milliseconds(10), [now, &talk] { listen(talk, now); });
      if (is_calm && (now.received < messages || !now.all_counted))
        talk.wrong("a confirmed subscriber misses a message, or is not counted");
      leave(talk, now.name);
    });
  }

  static void leave(Talk& talk, const std::string& name) {
    talk.ask({{"PUNSUBSCRIBE", "*" + name}}, as_subscriber, {});
  }
};

}  // namespace

std::unique_ptr<Workload> retries_workload() { return std::make_unique<RetriesWorkload>(); }
std::unique_ptr<Workload> messages_workload() { return std::make_unique<MessagesWorkload>(); }

}  // namespace coterie::trial
