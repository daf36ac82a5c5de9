// Clients that move amounts between accounts, as every course does it: WATCH two, read them, write
// both in MULTI ... EXEC. An EXEC that went through is one operation with what was read under
// WATCH, for nothing may have changed since; one that was refused did nothing. WATCH and MULTI live
// and end with their connection.
#include <charconv>

#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

constexpr uint64_t accounts = 3;

class Transfer final : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  Words begin() override {
    phase_ = Phase::watch;
    const uint64_t first = random().below(accounts);
    from_ = fmt::format("{}{}", account_prefix, first);
    to_ =
        fmt::format("{}{}", account_prefix, (first + 1 + random().below(accounts - 1)) % accounts);
    return {"WATCH", from_, to_};
  }

  Words heard(const Heard& heard) override {
    const bool ok = heard.outcome == checker::Outcome::ok;
    switch (phase_) {
      case Phase::watch:
        phase_ = Phase::read_from;
        return ok ? Words{"GET", from_} : Words();
      case Phase::read_from:
        record(operation(heard, {{"get", from_, {}}}, as_text(heard.value)));
        held_from_ = as_text(heard.value);
        phase_ = Phase::read_to;
        return ok ? Words{"GET", to_} : Words();
      case Phase::read_to:
        record(operation(heard, {{"get", to_, {}}}, as_text(heard.value)));
        held_to_ = as_text(heard.value);
        phase_ = Phase::multi;
        return ok ? Words{"MULTI"} : Words();
      case Phase::multi:
        phase_ = Phase::set_from;
        return ok ? Words{"SET", from_, moved(held_from_, -1)} : Words();
      case Phase::set_from:
        phase_ = Phase::set_to;
        return ok ? Words{"SET", to_, moved(held_to_, 1)} : Words();
      case Phase::set_to:
        phase_ = Phase::exec;
        return ok ? Words{"EXEC"} : Words();
      case Phase::exec:
        record(executed(heard));
        return {};
    }
    return {};
  }

  bool expects_error(std::string_view error) const override {
    return phase_ == Phase::exec && error.starts_with("EXECABORT");
  }
  bool same_connection() const override { return true; }

 private:
  enum class Phase : uint8_t { watch, read_from, read_to, multi, set_from, set_to, exec };

  static std::string moved(const checker::Value& held, int64_t by) {
    int64_t amount = 0;
    std::from_chars(held.text.data(), held.text.data() + held.text.size(), amount);
    return std::to_string(amount + by);
  }

  checker::Operation executed(const Heard& heard) {
    const checker::Value done = checker::Value::of("OK");
    const std::vector<checker::Value> results{held_from_, held_to_, done, done};
    return operation(refusal_as_failure(heard),
                     {{"get", from_, {}},
                      {"get", to_, {}},
                      {"set", from_, {moved(held_from_, -1)}},
                      {"set", to_, {moved(held_to_, 1)}}},
                     checker::Value::of(results));
  }

  Phase phase_ = Phase::watch;
  std::string from_, to_;
  checker::Value held_from_, held_to_;
};

}  // namespace

std::unique_ptr<Script> transfer_script(const ScriptOptions& options) {
  return std::make_unique<Transfer>(options);
}

}  // namespace coterie::workload
