// Scripts in which each command depends on the reply before, so that their speculations stop many times.
// Each conversation has fresh keys.
#include <algorithm>
#include <memory>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class ChainsWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override { talk.random().chance(0.6) ? follow(talk) : drain(talk); }

 private:
  // The loop makes a script too costly to repeat.
  static constexpr const char* follow_source =
      "for i = 1, tonumber(ARGV[2]) do end "
      "local key, left = ARGV[1], {} "
      "while key and key ~= 'end' do "
      "  left[#left + 1] = redis.call('PTTL', key) key = redis.call('GET', key) "
      "end return left";
  // On a guess it finds the list empty, and then writes what it must not.
  static constexpr const char* drain_source =
      "local moved = {} "
      "for i = 1, tonumber(ARGV[1]) do "
      "  local job = redis.call('LPOP', KEYS[1]) "
      "  if not job then return redis.call('LPUSH', KEYS[1], '0') end "
      "  moved[i] = tonumber(job) redis.call('RPUSH', ARGV[2 + moved[i] % 2], job) "
      "end redis.call('DEL', KEYS[1], ARGV[2], ARGV[3]) return moved";

  static std::string fresh_key(Talk& talk) {
    return tagged(talk.random().below(shared_tags), "chain" + talk.unique());
  }

  // Each key names the next, and all expire at once.
  static void follow(Talk& talk) {
    const std::string ms = std::to_string(talk.random().between(5, 400));
    const int64_t length = talk.random().between(2, 8);
    Talk::Pipeline links;
    std::string first = "end";
    for (int64_t i = 0; i < length; ++i) {
      links.push_back({"SET", fresh_key(talk), first, "PX", ms});
      first = links.back()[1];
    }
    const char* loops = talk.random().chance(0.005) ? "5500000" : "0";
    talk.attempt(in_multi(links), [=, &talk](const Told&) {
      talk.ask({{"EVAL", follow_source, "0", first, loops}}, [length, &talk](const Told& told) {
        const auto& left = told.value.elements;
        if (told.ok() && left.at(0).integer != -2 && std::ranges::count(left, left[0]) != length)
          talk.wrong("keys with one deadline have the times to live " + resp::describe(told.value));
      });
    });
  }

  static void drain(Talk& talk) {
    const int64_t jobs = talk.random().between(3, 30);
    Talk::Words fill{"RPUSH", fresh_key(talk)};
    for (int64_t i = 1; i <= jobs; ++i) fill.push_back(std::to_string(i));
    fill.emplace_back(talk.random().chance(0.2) ? 70'000 : 5'000, 'x');  // it stays with its owner
    const Talk::Words script{"EVAL",          drain_source,   "1", fill[1], std::to_string(jobs),
                             fresh_key(talk), fresh_key(talk)};
    talk.attempt({fill}, [=, &talk](const Told&) {
      talk.ask({script}, [jobs, &talk](const Told& told) {
        int64_t next = 1;
        for (const resp::Value& job : told.value.elements) next += job.integer == next ? 1 : 0;
        if (told.ok() && next != jobs + 1)
          talk.wrong(fmt::format("of {} jobs a script moved {}", jobs, resp::describe(told.value)));
      });
    });
  }
};

}  // namespace

std::unique_ptr<Workload> chains_workload() { return std::make_unique<ChainsWorkload>(); }

}  // namespace coterie::trial
