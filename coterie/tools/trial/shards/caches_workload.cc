// A client with CLIENT TRACKING reads a key of each tag, and writes them through another node. By the time that
// it has read them again, it must have been told of each write, whichever leaders and owners have changed.
#include <algorithm>
#include <set>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class CachesWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    Talk::Pipeline reads{{"HELLO", "3"}, {"CLIENT", "TRACKING", "ON"}}, writes;
    Keys cached;
    for (uint64_t tag = 0; tag < shared_tags; ++tag) {
      const std::string key = tagged(tag, "cached" + std::to_string(talk.number()));
      cached.insert(key);
      reads.push_back({"GET", key});
      writes.push_back({"SET", key, talk.unique()});
    }
    talk.ask_all(reads, {}, [=, &talk](const std::vector<Told>& replies) {
      const auto is_plain = [](const Told& told) { return told.ok() && told.pushed.empty(); };
      if (!std::ranges::all_of(replies, is_plain)) return;
      talk.ask_all(writes, {.elsewhere = true}, [=, &talk](const std::vector<Told>& written) {
        if (std::ranges::all_of(written, &Told::ok)) read_again(talk, cached, 3);
      });
    });
  }

 private:
  using Keys = std::set<std::string>;

  // The invalidation of all keys follows the replies that are owed, so it shows only in a later round.
  static void read_again(Talk& talk, const Keys& cached, int rounds) {
    Talk::Pipeline reads;
    for (const std::string& key : cached) reads.push_back({"GET", key});
    talk.ask_all(reads, {.same_connection = true}, [=, &talk](const std::vector<Told>& replies) {
      Keys left = cached;
      for (const Told& told : replies) {
        if (!told.ok()) return;
        for (const resp::Value& message : told.pushed) {
          if (message.elements.at(1).is_null()) return;
          for (const resp::Value& key : message.elements[1].elements) left.erase(key.text);
        }
      }
      if (left.empty()) return;
      if (rounds > 1) return read_again(talk, left, rounds - 1);
      talk.wrong("a write does not invalidate the cached key " + *left.begin());
    });
  }
};

}  // namespace

std::unique_ptr<Workload> caches_workload() { return std::make_unique<CachesWorkload>(); }

}  // namespace coterie::trial
