// Clients that create and remove a key while others WATCH it. Some set it, count that in the same
// transaction, and it is gone a moment later, deleted or expired. Others find it absent before and
// after, and must notice all the same. A checker of values could not see that in the key itself; so
// an EXEC that went through says that the count was still the one read under WATCH.
#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

constexpr std::string_view guest = "guest";

class Watch final : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  Words begin() override {
    if (random().chance(0.5)) {
      phase_ = Phase::enter;
      return {"MULTI"};
    }
    phase_ = Phase::watch;
    return {"WATCH", std::string(guest)};
  }

  Words heard(const Heard& heard) override {
    const bool ok = heard.outcome == checker::Outcome::ok;
    const checker::Call read{"get", std::string(visits_key), {}};
    switch (phase_) {
      case Phase::enter:
        phase_ = Phase::count;
        return ok ? Words{"SET", std::string(guest), own_value(), "PX", "3"} : Words();
      case Phase::count:
        phase_ = Phase::entered;
        return ok ? Words{"INCR", std::string(visits_key)} : Words();
      case Phase::entered:
        phase_ = Phase::leave;
        return ok ? Words{"EXEC"} : Words();
      case Phase::leave:
        record(operation(refusal_as_failure(heard), {{"incr", std::string(visits_key), {}}},
                         count_of(heard.value)));
        phase_ = Phase::left;
        return ok && random().chance(0.7) ? Words{"DEL", std::string(guest)} : Words();
      case Phase::left:
        return {};
      case Phase::watch:
        phase_ = Phase::read;
        return ok ? Words{"GET", std::string(visits_key)} : Words();
      case Phase::read:
        visits_ = as_text(heard.value);
        record(operation(heard, {read}, visits_));
        phase_ = Phase::multi;
        return ok ? Words{"MULTI"} : Words();
      case Phase::multi:
        phase_ = Phase::exec;
        return ok ? Words{"EXEC"} : Words();
      case Phase::exec:
        // It changes nothing: of one that was refused there is nothing to say.
        if (refusal_as_failure(heard).outcome == checker::Outcome::ok)
          record(operation(heard, {read}, visits_));
        return {};
    }
    return {};
  }

  bool expects_error(std::string_view error) const override {
    return (phase_ == Phase::leave || phase_ == Phase::exec) && error.starts_with("EXECABORT");
  }
  Duration pause_within() override {
    return phase_ == Phase::multi ? milliseconds(random().between(0, 40)) : Duration{};
  }
  bool same_connection() const override { return true; }

 private:
  enum class Phase : uint8_t { enter, count, entered, leave, left, watch, read, multi, exec };

  // Of EXEC's [OK, count].
  static checker::Value count_of(const resp::Value& value) {
    return value.elements.size() == 2 ? as_text(value.elements[1]) : checker::Value();
  }

  Phase phase_ = Phase::watch;
  checker::Value visits_;
};

}  // namespace

std::unique_ptr<Script> watch_script(const ScriptOptions& options) {
  return std::make_unique<Watch>(options);
}

}  // namespace coterie::workload
