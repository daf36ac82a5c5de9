// See sliced_script.h.
#include "coterie/server/state/scripting/sliced_script.h"

#include <algorithm>

#include "coterie/server/script/sliced_work.h"
#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/scripting/function_stats.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/server/state/scripting/script_speculation.h"

namespace coterie::state {

namespace {

// The copy has no Activity, from which a read would learn the time.
StateData copy_at_present(Execution& x) {
  StateData copy = unobserved_copy(x.state());
  copy.told_us = std::max(copy.told_us, in_microseconds(current_ms(x)));
  return copy;
}

class SlicedScript final : public LargeReply {
 public:
  SlicedScript(Execution& x, const script::Invocation& invocation)
      : all_(*x.context().large->long_scripts),
        record_(std::make_shared<LongScript>(
            LongScript{.function_call = function_call_of(invocation), .holds_up_others = false})),
        copy_(copy_at_present(x)),
        work_([this, chance = x.chance(), command = &x.command(), db = x.db(), args = x.args(),
               user = x.context().user] {
          run_read(copy_, chance, *command, db, args, answer_, nullptr, nullptr, user);
        }) {
    all_.add(record_);
    clock_.now_ms = current_ms(x);
    clock_.not_touching = {0};
    copy_.activity = &clock_;
  }

  Cost cost() const override { return {}; }

  bool write(uint64_t /*elements*/, ReplyBuilder& reply) override {
    if (record_->killed) {
      reply.error(script_killed_error);
      return true;
    }
    // They run one after the other, because each may fill a heap.
    if (!record_->is_reading && all_.is_any_reading()) return false;
    record_->is_reading = true;
    if (!work_.advance()) return false;
    reply.share(answer_.take());
    return true;
  }

 private:
  LongScripts& all_;
  const std::shared_ptr<LongScript> record_;
  Activity clock_;  // only for TIME and the times to live
  StateData copy_;
  ReplyBuilder answer_;
  script::SlicedWork work_;  // last, because its end uses the others
};

}  // namespace

std::unique_ptr<LargeReply> slice_script(Execution& execution,
                                         const script::Invocation& invocation) {
  return std::make_unique<SlicedScript>(execution, invocation);
}

}  // namespace coterie::state
