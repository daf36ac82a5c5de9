// The other clients keep changing a few small keys. Only with keys that rest do snapshots become increments,
// values grow cold, and slots move in several pieces. The oracle judges all replies, except for the order
// of small collections, which its model does not know.
#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/operations/workloads.h"
#include "coterie/tools/trial/plan/plan_features.h"

namespace coterie::trial {

namespace {

class ColdKeysWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    Talk::Pipeline writes;
    for (uint64_t number = 0; number < talk.plan().knobs.cold_keys; ++number)
      writes.push_back(write(talk, number, talk.random().below(600)));
    // From 64 KiB on, an element has a frame of its own in snapshots and stored values.
    const Knobs& knobs = talk.plan().knobs;
    if (talk.random().chance(0.5) &&
        knobs.snapshot_chunk_bytes + knobs.snapshot_step_bytes + knobs.queue_kib == 0) {
      const uint64_t number = talk.random().below(knobs.cold_keys);
      for (const uint64_t bytes : {66'000u, 10u}) writes.push_back(write(talk, number, bytes));
    }
    Talk::Words fields{"HSET", "ordered-hash"}, members{"SADD", "ordered-set"};
    for (const std::string& name : ordered_names()) {
      fields.insert(fields.end(), {name, std::string(40, 'v')});
      members.insert(members.begin() + 2, name);
    }
    writes.insert(writes.end(), {fields, members});
    talk.insist(writes, {});
  }

  void converse(Talk& talk) override {
    const uint64_t number = talk.random().below(talk.plan().knobs.cold_keys),
                   what = talk.random().below(10);
    if (what < 5) return talk.ask({write(talk, number, talk.random().below(400))});
    talk.ask({{what < 6 ? "DEL" : "DUMP", key(number)}});
  }

  void close(Talk& talk) override {
    for (uint64_t number = 0; number < talk.plan().knobs.cold_keys; ++number)
      talk.ask({{"DUMP", key(number)}});
    for (const Talk::Words& read :
         {Talk::Words{"HKEYS", "ordered-hash"}, Talk::Words{"SMEMBERS", "ordered-set"}}) {
      talk.ask({read}, [&talk, read](const Told& told) {
        // Another client may have flushed or evicted it.
        const auto& names = told.value.elements;
        if (!names.empty() && !std::ranges::equal(names, ordered_names(), {}, &resp::Value::text))
          talk.wrong(read[0] + " has lost the order that Redis has");
      });
    }
  }

 private:
  static Talk::Words ordered_names() { return {"-5", "1", "2", "3", "10", "11", "20", "100"}; }

  static std::string key(uint64_t number) {
    return tagged(number / 5, fmt::format("cold{}", number));
  }

  static Talk::Words write(Talk& talk, uint64_t number, uint64_t bytes) {
    const workload::DataShape shape = shape_of(talk.plan());
    const std::string name = shape.name(talk.unique()), target = key(number);
    std::string text = name + std::string(bytes, 'c');
    if (shape.at_thresholds && bytes < 200)
      text.resize(workload::bytes_at_threshold(talk.random()), 'c');
    const Talk::Words writes[] = {{"SET", target, text},        {"RPUSH", target, text},
                                  {"HSET", target, name, text}, {"SADD", target, text},
                                  {"ZADD", target, "1", text},  {"XADD", target, "*", name, text}};
    return writes[number % std::size(writes)];
  }
};

}  // namespace

std::unique_ptr<Workload> cold_keys_workload() { return std::make_unique<ColdKeysWorkload>(); }

}  // namespace coterie::trial
