// Keys come and go, by single commands and by transactions across groups. WATCH must notice a key that has
// come and gone, in whichever groups that has happened. Of one that nobody writes, it must not say so.
//
// All keys share one bucket of the table of creations (creations.h). So a few of them meet there as
// millions do in a real cluster.
#include <fmt/format.h>

#include "coterie/server/state/keyspace/creations.h"
#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// Two for each tag.
std::vector<std::string> keys_of_one_bucket() {
  std::vector<std::string> keys;
  for (uint64_t number = 0; keys.size() < size_t{2} * shared_tags; ++number) {
    std::string key = tagged(keys.size(), fmt::format("new{}", number));
    if (hash_of(key) >> (64 - state::Creations::bucket_bits) == 0) keys.push_back(std::move(key));
  }
  return keys;
}

class CreationsWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    const std::string key = any_key(talk), other = any_key(talk);
    Talk::Pipeline visit{{"SET", key, "x"}, {"DEL", key}};
    if (talk.random().chance(0.5))
      visit = in_multi({{"MSET", key, "x", other, "x"}, {"DEL", key, other}});
    if (talk.random().chance(0.8)) return talk.ask(visit);
    if (talk.random().chance(0.3)) return watch_quiet_key(talk);
    talk.attempt({{"WATCH", key}}, [=, &talk](const Told&) {
      talk.ask_all(visit, {.elsewhere = true}, [=, &talk](const std::vector<Told>& visited) {
        const bool has_changed = visited.front().ok() && visited.back().ok();
        execute(talk, key, has_changed);
      });
    });
  }

 private:
  static std::string any_key(Talk& talk) {
    static const std::vector<std::string> keys = keys_of_one_bucket();
    return keys[talk.random().below(keys.size())];
  }

  // The connection's check judges the reply.
  static void watch_quiet_key(Talk& talk) {
    const std::string key = any_key(talk);
    talk.attempt({{"WATCH", tagged(talk.random().below(shared_tags), "quiet")}},
                 [=, &talk](const Told&) { execute(talk, key, false); });
  }

  static void execute(Talk& talk, const std::string& key, bool has_changed) {
    // Its slot may move in this pause.
    talk.after(milliseconds(talk.random().between(0, 100)), [=, &talk] {
      talk.ask(in_multi({{"DEL", key}}), {.same_connection = true}, [=, &talk](const Told& told) {
        if (has_changed && told.ok())
          talk.wrong(fmt::format("WATCH has missed that the key {} came and went", key));
      });
    });
  }
};

}  // namespace

std::unique_ptr<Workload> creations_workload() { return std::make_unique<CreationsWorkload>(); }

}  // namespace coterie::trial
