// Writes across groups that take one commit, and are acknowledged before the groups have applied them.
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class PipelinesWorkload final : public Workload {
 public:
  void converse(Talk& talk) override { talk.random().chance(0.7) ? count(talk) : create(talk); }

 private:
  // Each of these ways raises a counter, so no two of them may get the same number.
  void count(Talk& talk) {
    Random& random = talk.random();
    Talk::Pipeline pipeline{select_};
    std::vector<uint64_t> tags;
    for (uint64_t left = 2 + random.below(6); left > 0; --left) {
      const uint64_t tag = tags.emplace_back(random.below(shared_tags));
      const std::string key = tagged(tag, "tally"), other = tagged(tag, "declared");
      const Talk::Words ways[] = {{"INCR", key},
                                  {"ONCE", "tally" + talk.unique(), "1", "INCR", key},
                                  {"EVAL", "return redis.call('incr', KEYS[1])", "1", key},
                                  {"EVAL", "return redis.call('incr', ARGV[1])", "1", other, key}};
      pipeline.push_back(ways[random.below(std::size(ways))]);
    }
    talk.ask_all(pipeline, {}, [this, &talk, tags](const std::vector<Told>& all) {
      for (size_t i = 1; i < all.size() && all[0].ok(); ++i) {
        const resp::Value& got = all[i].value;
        if (all[i].ok() && !got.is_error() && !given_.emplace(tags[i - 1], got.integer).second)
          talk.wrong(fmt::format("counter {} gives the number {} twice", tags[i - 1], got.integer));
      }
    });
  }

  void create(Talk& talk) {
    const std::string name = "fresh" + talk.unique();
    talk.ask({select_, set_tagged(shared_tags, name, "x")}, [this, &talk, name](const Told& told) {
      if (told.ok() && !told.value.is_error()) scan(talk, name, "0", {});
    });
  }

  // Through another connection, whose node need not know of the write.
  void scan(Talk& talk, const std::string& name, const std::string& cursor,
            const std::set<std::string>& so_far) {
    const auto go_on = [this, &talk, name, so_far](const Told& told) {
      std::set<std::string> found = so_far;
      for (const resp::Value& key : told.value.elements.at(1).elements) found.insert(key.text);
      if (const std::string& next = told.value.elements[0].text; next != "0")
        return scan(talk, name, next, found);
      if (found.size() != shared_tags)
        talk.wrong(fmt::format("SCAN finds {} of {} acknowledged keys", found.size(), shared_tags));
      talk.ask({select_, on_tagged("DEL", shared_tags, name)});
    };
    talk.attempt({select_, {"SCAN", cursor, "MATCH", "*" + name, "COUNT", "1000"}},
                 {.elsewhere = true}, go_on);
  }

  const Talk::Words select_{"SELECT", "9"};
  std::set<std::pair<uint64_t, int64_t>> given_;  // by tag
};

}  // namespace

std::unique_ptr<Workload> pipelines_workload() { return std::make_unique<PipelinesWorkload>(); }

}  // namespace coterie::trial
