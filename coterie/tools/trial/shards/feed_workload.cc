// A feed of keys in several groups: it has every change once and in order, and whole transactions.
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// Counters rise by one, so their entries must too. Triplets are written together.
class FeedsWorkload final : public Workload {
 public:
  void set_up(Talk& talk) override {
    Talk::Words create{"FEED", "CREATE", feed_};
    for (uint64_t tag = 0; tag < counters; ++tag)
      create.insert(create.end(), {"PREFIX", tagged(tag, "fed")});
    talk.insist({create}, {}, [this](const Told& told) { position_ = told.value.text; });
  }

  void converse(Talk& talk) override {
    const uint64_t what = talk.random().below(8), tag = talk.random().below(counters);
    if (what < 2 && !reading_) return read(talk, false);
    if (what < 4) return talk.ask({set_tagged(triplets, "fed-triplet", talk.unique())});
    const std::string counter = tagged(tag, "fed");
    Talk::Pipeline raise{{"INCR", counter}};
    if (what < 6) raise = in_multi({raise[0], {"INCR", tagged((tag + 1) % counters, "fed")}});
    talk.attempt(raise, [this, counter](const Told& told) {
      const resp::Value& value = told.value.elements.empty() ? told.value : told.value.elements[0];
      acknowledged_[counter] = std::max(acknowledged_[counter], value.integer);
    });
  }

  void close(Talk& talk) override { read(talk, true); }

 private:
  static constexpr uint64_t counters = 4, triplets = 3;

  void read(Talk& talk, bool insist) {
    reading_ = true;
    const auto judge = [this, &talk, insist, least = acknowledged_](const Told& told) {
      reading_ = false;
      if (!told.ok()) return;
      position_ = told.value.elements.at(0).text;
      for (const resp::Value& entry : told.value.elements.at(2).elements) take(talk, entry);
      if (told.value.elements.at(1).integer > 0) return read(talk, insist);
      for (const auto& [counter, value] : least) {
        if (recorded_[counter] < value)
          talk.wrong(fmt::format("the feed lacks the acknowledged value {} of {}", value, counter));
      }
    };
    const Talk::Pipeline next{{"FEED", "READ", feed_, position_}};
    insist ? talk.insist(next, {}, judge) : talk.ask(next, judge);
  }

  void take(Talk& talk, const resp::Value& entry) {
    std::map<std::string, resp::Value> fields;
    const auto& words = entry.elements.at(1).elements;
    for (size_t i = 0; i + 1 < words.size(); i += 2) fields[words[i].text] = words[i + 1];
    const std::string& key = fields["key"].text;
    if (key.ends_with("triplet")) {
      written_together_.push_back(fields["value"].text);
    } else if (number_in(fields["value"]) != ++recorded_[key]) {
      talk.wrong(fmt::format("the feed should go on with {} for {}, and has {}", recorded_[key],
                             key, resp::describe(entry)));
    }
    if (fields["end"].text != "1" || written_together_.empty()) return;
    if (written_together_ != std::vector(triplets, written_together_[0]))
      talk.wrong(
          fmt::format("a transaction in the feed has {}", fmt::join(written_together_, ",")));
    written_together_.clear();
  }

  const std::string feed_ = tagged(counters, "feed");
  std::string position_;
  bool reading_ = false;                                    // one client reads at a time
  std::map<std::string, int64_t> acknowledged_, recorded_;  // the highest values, by counter
  std::vector<std::string> written_together_;               // the triplets of the open transaction
};

}  // namespace

std::unique_ptr<Workload> feeds_workload() { return std::make_unique<FeedsWorkload>(); }

}  // namespace coterie::trial
