// Plain writes and transactions of each kind all raise one counter, so they queue for its lock. No two get the
// same number, and none gets a lower one than was acknowledged before it was sent.
#include <set>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class HotspotWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    const std::string other = tagged(1 + talk.random().below(shared_tags - 1), "beside");
    const uint64_t what = talk.random().below(10);
    if (what < 3) return raise(talk, {{"INCR", hot_}});
    if (what < 6) return raise(talk, in_multi({{"INCR", other}, {"INCR", hot_}}));
    raise(talk, {{"EVAL", both_source, "2", hot_, other}});
  }

  void close(Talk& talk) override {
    talk.insist({{"GET", hot_}}, {}, [this, &talk](const Told& told) {
      const int64_t count = number_in(told.value);
      if (count < highest() || count > possible_)
        talk.wrong(
            fmt::format("the hot key is {}, and should be {} to {}", count, highest(), possible_));
    });
  }

 private:
  // Unlike the MULTI, it takes its locks first.
  static constexpr const char* both_source =
      "redis.call('INCR', KEYS[2]) return redis.call('INCR', KEYS[1])";

  int64_t highest() const { return given_.empty() ? 0 : *given_.rbegin(); }

  void raise(Talk& talk, const Talk::Pipeline& pipeline) {
    ++possible_;
    talk.ask(pipeline, [this, &talk, before = highest()](const Told& told) {
      possible_ -= told.failed() ? 1 : 0;
      if (!told.ok()) return;
      const int64_t number =
          number_in(told.value.elements.empty() ? told.value : told.value.elements.back());
      if (number <= before || !given_.insert(number).second)
        talk.wrong(fmt::format("the hot key gives {} again, or after {}", number, before));
    });
  }

  const std::string hot_ = tagged(0, "hot");
  std::set<int64_t> given_;
  int64_t possible_ = 0;
};

}  // namespace

std::unique_ptr<Workload> hotspot_workload() { return std::make_unique<HotspotWorkload>(); }

}  // namespace coterie::trial
