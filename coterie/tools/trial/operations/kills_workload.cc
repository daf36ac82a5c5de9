// In each round, long scripts or functions go to several nodes at once, and one client tries to kill them. One
// that is answered as killed must have left nothing, and any other must have taken effect once. The oracle sees
// to it that the verdict of a kill stops its script.
#include <fmt/format.h>

#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/tools/trial/operations/workloads.h"

namespace coterie::trial {

namespace {

class KillsWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    talk.insist({{"CONFIG", "SET", "script-steps-at-once", "100000"}}, {});
    talk.insist({{"FUNCTION", "LOAD", "REPLACE",
                  fmt::format("#!lua name=slow\n"
                              "redis.register_function('slow', function(KEYS, ARGV) {} end)",
                              source)}},
                {});
  }

  void converse(Talk& talk) override {
    const int64_t now_ms = (talk.now() - Instant{0}).ms(), round = now_ms / round_ms + 1;
    const bool functions = mix_seed(talk.plan().seed, static_cast<uint64_t>(round)) % 3 == 0;
    talk.after(milliseconds(round * round_ms - now_ms), [=, this, &talk] {
      if (talk.number() % kills_clients == 0) return kill_soon(talk, functions, 4);
      for (const bool elsewhere : {false, true}) run(talk, functions, elsewhere);
    });
  }

 private:
  static constexpr int64_t round_ms = 400;
  static constexpr const char* source =
      "redis.call('INCR', KEYS[1]) for i = 1, tonumber(ARGV[1]) do end return 1";

  void kill_soon(Talk& talk, bool functions, int tries) {
    talk.after(microseconds(talk.random().between(0, 8'000)), [=, this, &talk] {
      if (running_ == 0 || tries == 0) return;
      talk.ask({{functions ? "FUNCTION" : "SCRIPT", "KILL"}},
               {.may_fail = {"NOTBUSY", "BUSY", "TRYAGAIN the script is about to end"}},
               [=, this, &talk](const Told&) { kill_soon(talk, functions, tries - 1); });
    });
  }

  // The dry run of the longer ones takes several slices, so a kill can come in between.
  void run(Talk& talk, bool is_function, bool elsewhere) {
    const std::string key = tagged(talk.random().below(shared_tags), talk.unique());
    const char* loops = talk.random().chance(0.08) ? "1200000" : "110000";
    ++running_;
    talk.ask({{is_function ? "FCALL" : "EVAL", is_function ? "slow" : source, "1", key, loops}},
             {.elsewhere = elsewhere, .may_fail = {state::script_killed_error}},
             [=, this, &talk](const Told& told) {
               --running_;
               judge(talk, key, told);
             });
  }

  static void judge(Talk& talk, const std::string& key, const Told& answer) {
    talk.ask({{"GETDEL", key}}, [=, &talk](const Told& told) {
      const int64_t effects = number_in(told.value);
      if (told.ok() && (effects > (answer.failed() ? 0 : 1) || (answer.ok() && effects == 0)))
        talk.wrong(fmt::format("a long script is answered {}, and has taken effect {} times",
                               resp::describe(answer.value), effects));
    });
  }

  int running_ = 0;
};

}  // namespace

std::unique_ptr<Workload> kills_workload() { return std::make_unique<KillsWorkload>(); }

}  // namespace coterie::trial
