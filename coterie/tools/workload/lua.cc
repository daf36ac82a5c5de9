// Clients that run scripts, by EVAL and by EVALSHA. A script counts two keys up at one instant; one
// that exceeds its budget in between must leave no trace. The cache of scripts is checked as a
// register for each: SCRIPT LOAD sets it, and EVALSHA finds it set or answers NOSCRIPT.
#include <map>

#include <fmt/format.h>

#include "coterie/tools/workload/conversation.h"
#include "coterie/tools/workload/scripts.h"

namespace coterie::workload {

namespace {

constexpr uint64_t cached_scripts = 4;
constexpr std::string_view source =
    "local first = redis.call('INCR', KEYS[1]) "
    "if ARGV[1] == 'exceed' then string.rep('x', 2^30) end "
    "return {first, redis.call('INCR', KEYS[2])}";

class Lua final : public Conversation {
 public:
  using Conversation::Conversation;

 protected:
  Words begin() override { return words_ = draw(); }

  Words heard(const Heard& heard) override {
    const bool ok = heard.outcome == checker::Outcome::ok;
    const checker::Value loaded = checker::Value::of(std::string("loaded"));
    if (words_[0] == "SCRIPT") {
      if (ok) hashes_[script_] = heard.value.text;
      record(operation(heard, {{"set", script_, {loaded.text}}}, as_done(heard.value)));
    } else if (words_[0] == "EVAL_RO") {
      if (!heard.value.is_error()) record(operation(heard, on_both("get"), as_list(heard.value)));
    } else {
      if (ok && words_[0] == "EVALSHA") {
        const bool missing = heard.value.text.starts_with("NOSCRIPT");
        record(operation(heard, {{"get", script_, {}}}, missing ? checker::Value() : loaded));
      }
      Heard counted = heard;
      if (heard.value.is_error() || words_.back() == "exceed")
        counted.outcome = checker::Outcome::failed;
      record(operation(counted, on_both("incr"), as_list(heard.value)));
    }
    return {};
  }

  bool expects_error(std::string_view error) const override {
    return error.starts_with("NOSCRIPT") || error.find("were undone") != error.npos;
  }

 private:
  Words draw() {
    const uint64_t what = random().below(10);
    const char* mode = random().chance(0.1) ? "exceed" : "count";
    script_ = fmt::format("script{}", random().below(cached_scripts));
    if (what < 2)
      return {"EVAL_RO", "return redis.call('MGET', unpack(KEYS))", "2", first_, second_};
    if (what < 4) return {"EVAL", std::string(source), "2", first_, second_, mode};
    if (hashes_.contains(script_)) return {"EVALSHA", hashes_[script_], "2", first_, second_, mode};
    return {"SCRIPT", "LOAD", fmt::format("{} -- {}", source, script_)};
  }
  std::vector<checker::Call> on_both(const char* name) const {
    return {{name, first_, {}}, {name, second_, {}}};
  }

  const std::string first_{lua_counters[0]}, second_{lua_counters[1]};
  std::map<std::string, std::string> hashes_;  // of the scripts that this client has loaded
  std::string script_;
  Words words_;
};

}  // namespace

std::unique_ptr<Script> lua_script(const ScriptOptions& options) {
  return std::make_unique<Lua>(options);
}

}  // namespace coterie::workload
