// A hash with too many words is left out of an index while one of its fields is no number. Then that field expires,
// which cannot be refused, so the key's slot must wait in the backlog. The oracle judges the replies, and
// misindexed() in checks/memory_rules.h the index.
#include "coterie/tools/trial/operations/workloads.h"

namespace coterie::trial {

namespace {

class DeferralsWorkload final : public Workload {
 public:
  // Other clients may flush the index away, and the large hash does not fit it until its field expires.
  void converse(Talk& talk) override {
    talk.ask(draw(talk),
             {.may_fail = {"Index already exists", "ERR no such index",
                           "ERR the index 'late' cannot hold"}},
             {});
  }

 private:
  static Talk::Pipeline draw(Talk& talk) {
    const std::string large = "late:{0}", small = large + std::to_string(talk.random().below(3));
    const uint64_t what = talk.random().below(20);
    if (what < 2) {
      return {{"DEL", large},
              {"FT.CREATE", "late", "PREFIX", "1", "late:", "SCHEMA", "n", "NUMERIC", "w", "TEXT"},
              {"HSET", large, "n", "many", "w", words_beyond(talk.plan().knobs.ceiling_kib)},
              {"HPEXPIRE", large, "20", "FIELDS", "1", "n"}};
    }
    if (what < 3) return {{"DEL", large}};
    if (what < 6) return {{"DEL", small}};
    if (what < 14) return {{"HSET", small, "w", what % 2 == 0 ? "red" : "blue"}};
    return {{"FT.SEARCH", "late", "@w:red", "DIALECT", "2", "WITHSCORES", "NOCONTENT"}};
  }

  // In an index they take more than that ceiling and its working memory.
  static std::string words_beyond(uint64_t ceiling_kib) {
    std::string text = "red";
    for (uint64_t word = 0; word < 10 * ceiling_kib; ++word) text += "," + std::to_string(word);
    return text;
  }
};

}  // namespace

std::unique_ptr<Workload> deferrals_workload() { return std::make_unique<DeferralsWorkload>(); }

}  // namespace coterie::trial
