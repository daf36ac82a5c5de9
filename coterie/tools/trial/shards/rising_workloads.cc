// What never goes back, though keys change their group: tokens, the time of a key, and the order of a
// pipeline.
#include <algorithm>
#include <array>
#include <set>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// Each answer is compared with the highest that was known when its command was sent.
class TokensWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    const uint64_t tag = talk.random().below(shared_tags), what = talk.random().below(10);
    if (what < 4) return take_token(talk, tag, what == 0);
    if (what < 8) return read_time(talk, tag, what == 4);
    use_token(talk, tag);
  }

 private:
  static constexpr const char* time_source =
      "for _, key in ipairs(KEYS) do redis.call('INCR', key) end "
      "local time = redis.call('TIME') return time[1] * 1000 + math.floor(time[2] / 1000)";

  void take_token(Talk& talk, uint64_t tag, bool across) {
    const std::string key = tagged(tag, "token");
    Talk::Pipeline pipeline{{"SET", key, talk.unique(), "TOKEN"}};
    if (across) pipeline = in_multi({pipeline[0], {"DEL", tagged(tag + 1, "token")}});
    talk.attempt(pipeline, [=, this, &talk, before = tokens_[tag]](const Told& told) {
      const int64_t token = (across ? told.value.elements.at(0) : told.value).integer;
      if (token <= before)
        talk.wrong(fmt::format("the key {} gives token {} after token {}", key, token, before));
      tokens_[tag] = std::max(tokens_[tag], token);
      if (tag == 0) given_.push_back(token);
    });
  }

  void read_time(Talk& talk, uint64_t tag, bool across) {
    const uint64_t other = across ? (tag + 1) % shared_tags : tag;
    const int64_t before = std::max(times_[tag], times_[other]);
    const std::string key = tagged(tag, "clock");
    talk.attempt({{"EVAL", time_source, "2", key, tagged(other, "clock")}},
                 [=, this, &talk](const Told& told) {
                   const int64_t time = told.value.integer;
                   if (time < before)
                     talk.wrong(fmt::format("time goes back by {} ms for {}", before - time, key));
                   for (const uint64_t one : {tag, other})
                     times_[one] = std::max(times_[one], time);
                 });
  }

  // The resource guards keys of all groups.
  void use_token(Talk& talk, uint64_t tag) {
    if (given_.empty()) return take_token(talk, 0, false);
    const size_t age = talk.random().below(std::min<size_t>(given_.size(), 3));
    const int64_t token = given_[given_.size() - 1 - age];
    shown_ = std::max(shown_, token);
    talk.attempt(
        {{"FENCE", tagged(1, "guard"), std::to_string(token), "INCR", tagged(tag, "guarded")}},
        [this, &talk, token, before = accepted_](const Told& told) {
          if (told.value.is_error()) {
            if (token >= shown_)
              talk.wrong(fmt::format("FENCE refuses the newest token, {}", token));
            return;
          }
          if (token < before)
            talk.wrong(fmt::format("FENCE accepts token {} after token {}", token, before));
          accepted_ = std::max(accepted_, token);
        });
  }

  std::array<int64_t, shared_tags> tokens_ = {}, times_ = {};
  std::vector<int64_t> given_;  // for the first key
  int64_t shown_ = 0, accepted_ = 0;
};

// Keys of several groups get one deadline, which is about to pass. A transaction sees all of them or
// none, and one that changes them does not bring an expired key back without its deadline.
class DeadlinesWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    if (talk.random().chance(0.3)) return read(talk);
    const int64_t ms = talk.random().between(1, 12);
    Talk::Pipeline writes;
    for (uint64_t tag = 0; tag < keys; ++tag)
      writes.push_back({"SET", tagged(tag, "brief"), "x", "PX", std::to_string(ms)});
    talk.ask(in_multi(writes), [this, &talk, ms](const Told&) {
      talk.after(microseconds(talk.random().between(0, ms * 1'000)), [this, &talk] { use(talk); });
    });
  }
  void close(Talk& talk) override { read(talk); }

 private:
  static constexpr int64_t keys = 3;
  static constexpr const char* append_source =
      "if redis.call('EXISTS', ARGV[1]) == 0 then return 0 end "
      "for _, key in ipairs(ARGV) do redis.call('APPEND', key, 'x') end return 1";

  void use(Talk& talk) {
    Talk::Words append = on_tagged("EVAL", keys, "brief");
    append.insert(append.begin() + 1, {append_source, "0"});
    talk.ask({append}, [this, &talk](const Told&) { read(talk); });
  }

  void read(Talk& talk) {
    Talk::Pipeline reads;
    for (uint64_t tag = 0; tag < keys; ++tag)
      reads.push_back({"PEXPIRETIME", tagged(tag, "brief")});
    talk.attempt(in_multi(reads), [&talk](const Told& told) {
      const auto& deadlines = told.value.elements;
      if (std::ranges::count(deadlines, deadlines.at(0)) != keys || deadlines[0].integer == -1)
        talk.wrong("keys that were given one deadline have " + resp::describe(told.value));
    });
  }
};

// A pipeline raises the scores of several keys to the number of its round. Whoever sees that number in a
// later key must see it in the earlier ones, and so must the rest of the pipeline itself.
class OrderWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    if (talk.random().chance(0.2)) return append_per_group(talk);
    const int64_t round = talk.random().chance(0.5) ? ++rounds_ : 0;
    Talk::Pipeline pipeline;
    for (uint64_t tag = 0; round != 0 && tag < keys; ++tag)
      pipeline.push_back({"ZADD", tagged(tag, "round"), "GT", std::to_string(round), "m"});
    const size_t writes = pipeline.size();
    for (uint64_t tag = keys; tag-- > 0;) pipeline.push_back({"ZSCORE", tagged(tag, "round"), "m"});
    talk.ask_all(pipeline, {}, [=, this, &talk](const std::vector<Told>& all) {
      if (!std::ranges::all_of(all, &Told::ok)) return;
      if (round != 0) whole_rounds_.insert(round);
      int64_t least = round;
      for (size_t i = writes; i < all.size(); ++i) {
        const int64_t score = number_in(all[i].value);
        if (score < round)
          talk.wrong(fmt::format("a pipeline reads {} after it has written {}", score, round));
        if (score < least) seen_early_.insert(least);
        least = score;
      }
    });
  }

  // Only now is it known of which rounds no command has failed.
  void close(Talk& talk) override {
    for (const int64_t round : seen_early_) {
      if (whole_rounds_.contains(round))
        talk.wrong(fmt::format("a write of round {} overtakes an earlier one", round));
    }
  }

 private:
  static constexpr uint64_t keys = 3;

  // With order per group, the commands on each key still keep theirs, and MGET follows them all.
  static void append_per_group(Talk& talk) {
    const std::string name = "loose" + talk.unique();
    Talk::Pipeline pipeline{{"COTERIE", "ORDER", "GROUP"}};
    for (const char* letter : {"a", "b", "c"}) {
      for (uint64_t tag = 0; tag < keys; ++tag)
        pipeline.push_back({"APPEND", tagged(tag, name), letter});
    }
    const size_t read = pipeline.size();
    pipeline.push_back(on_tagged("MGET", keys, name));
    pipeline.push_back(on_tagged("DEL", keys, name));
    pipeline.push_back({"COTERIE", "ORDER", "STRICT"});
    talk.ask_all(pipeline, {}, [read, &talk](const std::vector<Told>& all) {
      if (!std::ranges::all_of(all, &Told::ok)) return;
      for (const resp::Value& value : all[read].value.elements) {
        if (value.text != "abc")
          talk.wrong("with order per group, three appends give " + resp::describe(value));
      }
    });
  }

  int64_t rounds_ = 0;
  std::set<int64_t> whole_rounds_, seen_early_;
};

}  // namespace

std::unique_ptr<Workload> tokens_workload() { return std::make_unique<TokensWorkload>(); }
std::unique_ptr<Workload> deadlines_workload() { return std::make_unique<DeadlinesWorkload>(); }
std::unique_ptr<Workload> order_workload() { return std::make_unique<OrderWorkload>(); }

}  // namespace coterie::trial
