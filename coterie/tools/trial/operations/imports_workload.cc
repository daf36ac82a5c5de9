// Each step of an import appends its number to a key in every group. In the end, each key must hold each number once.
#include <fmt/format.h>

#include "coterie/tools/trial/operations/workloads.h"
#include "coterie/tools/trial/plan/plan_generated.h"

namespace coterie::trial {

namespace {

class ImportsWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    talk.insist({{"COTERIE", "IMPORT", "BEGIN", std::to_string(importer), "source", "RESTART"}},
                {});
  }

  void converse(Talk& talk) override {
    const uint64_t what = talk.random().below(10);
    if (what == 0)
      return talk.ask({step(importer + 1, steps_ + 1)}, {.may_fail = {"IMPORTLOST"}}, {});
    if (what == 1) return talk.ask({{"COTERIE", "IMPORT", "STATUS"}});
    if (what > 3 || steps_ == 0) ++steps_;
    talk.insist({step(importer, steps_)}, {.elsewhere = what % 2 == 0});
  }

  void close(Talk& talk) override {
    talk.insist(
        {{"COTERIE", "IMPORT", "END"}, on_tagged("MGET", shared_tags, "imported")}, {},
        [this, &talk](const Told& told) {
          if (has_generated_clients(talk.plan())) return;  // they may have deleted the keys
          std::string expected;
          for (uint64_t number = 1; number <= steps_; ++number)
            expected += fmt::format("{}:{},", importer, number);
          for (const resp::Value& value : told.value.elements) {
            if (value.text != expected)
              talk.wrong(fmt::format("an import of {} steps leaves {:.200}", steps_, value.text));
          }
        });
  }

 private:
  static constexpr int importer = 1;

  static Talk::Words step(int owner, uint64_t number) {
    Talk::Words words{"COTERIE", "IMPORT", "STEP", std::to_string(owner), std::to_string(number),
                      "position"};
    for (uint64_t tag = 0; tag < shared_tags; ++tag)
      words.insert(words.end(), {"0", "3", "APPEND", tagged(tag, "imported"),
                                 fmt::format("{}:{},", owner, number)});
    return words;
  }

  uint64_t steps_ = 0;
};

}  // namespace

std::unique_ptr<Workload> imports_workload() { return std::make_unique<ImportsWorkload>(); }

}  // namespace coterie::trial
