// Blocking pops whose keys are in several groups, or move while a client waits for them.
#include <map>

#include <fmt/format.h>

#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

// Unique elements are pushed onto three lists, and popped from all three at once. In half of the runs
// they come in bursts, so that there are backlogs.
class WaitersWorkload final : public WorkloadInAnyDatabase {
 public:
  // Short runs of another database would hardly come to a backlog behind empty lists.
  void set_up(Talk& talk) override {
    if (shape_of(talk.plan()).database != 0) push(talk, 60, lists - 1);
  }

  void converse(Talk& talk) override {
    const bool has_backlogs = mix_seed(talk.plan().seed, 113) % 2 == 0;
    if (talk.random().chance(has_backlogs ? 0.12 : 0.5))
      return push(talk, has_backlogs && talk.random().chance(0.15) ? 50 : 1);
    Talk::Words pop = on_tagged("BLPOP", lists, "line");
    pop.emplace_back(talk.random().chance(0.7) ? "0.05" : "0.3");
    talk.ask({pop}, [this, &talk](const Told& told) {
      if (!told.ok()) {
        unknown_pops_ += told.failed() ? 0 : 1;
      } else if (told.value.is_null()) {
        empty_handed_.push_back(told);
      } else {
        take(talk, told.value.elements.at(1).text, told.called);
      }
    });
  }

  void close(Talk& talk) override {
    Talk::Pipeline reads;
    for (uint64_t i = 0; i < lists; ++i) reads.push_back({"LRANGE", tagged(i, "line"), "0", "-1"});
    talk.insist(in_multi(reads), {}, [this, &talk](const Told& told) {
      for (const resp::Value& list : told.value.elements) {
        for (const resp::Value& left : list.elements) take(talk, left.text, told.called);
      }
      judge(talk);
    });
  }

 private:
  static constexpr uint64_t lists = 3;
  struct Element {
    Told pushed;
    std::optional<Instant> taken;  // when its taker asked
  };

  void push(Talk& talk, size_t count, std::optional<uint64_t> chosen = {}) {
    Talk::Words pushed(count);
    for (std::string& element : pushed) elements_[element = talk.unique()];
    const uint64_t list = chosen ? *chosen : talk.random().below(lists);
    Talk::Pipeline pipeline{{"RPUSH", tagged(list, "line")}};
    pipeline[0].insert(pipeline[0].end(), pushed.begin(), pushed.end());
    if (talk.random().chance(0.4))
      pipeline = in_multi({pipeline[0], {"LLEN", tagged(list + 1, "line")}});
    talk.ask(pipeline, [this, pushed](const Told& told) {
      for (const std::string& element : pushed) elements_[element].pushed = told;
    });
  }

  void take(Talk& talk, const std::string& name, Instant asked) {
    const auto element = elements_.find(name);
    if (element == elements_.end()) return talk.wrong("nobody has pushed the element " + name);
    if (element->second.taken) talk.wrong(fmt::format("the element {} is delivered twice", name));
    element->second.taken = asked;
  }

  void judge(Talk& talk) const {
    int64_t lost = 0;
    for (const auto& [name, element] : elements_) {
      if (element.pushed.failed() && element.taken)
        talk.wrong(fmt::format("the push of {} was refused, and it is there", name));
      if (!element.pushed.ok()) continue;
      lost += element.taken ? 0 : 1;
      for (const Told& pop : empty_handed_) {
        if (element.taken && element.pushed.returned < pop.called && pop.returned < *element.taken)
          talk.wrong(fmt::format("a BLPOP timed out while the element {} was there", name));
      }
    }
    if (lost > unknown_pops_) {
      talk.wrong(fmt::format("{} elements are gone, and only {} pops have no answer", lost,
                             unknown_pops_));
    }
  }

  std::map<std::string, Element> elements_;
  std::vector<Told> empty_handed_;
  int64_t unknown_pops_ = 0;
};

// A client waits without a timeout for lists of its own, and pushes from elsewhere some time later. One
// that is never woken does not end, which fails the run. Without faults it must be woken at once.
class SleepersWorkload final : public WorkloadInAnyDatabase {
 public:
  void converse(Talk& talk) override {
    const std::string name = talk.unique();
    const uint64_t tag = talk.random().below(shared_tags);
    const std::string list = tagged(tag, name), other = tagged(tag + 1, name);
    if (talk.random().chance(0.2)) return read_streams(talk, list, other);
    Talk::Words pop{"BLPOP", list, "0"};
    if (talk.random().chance(0.6)) pop.insert(pop.begin() + 1, other);
    Talk::Pipeline push{{"RPUSH", list, name}};
    if (talk.random().chance(0.5)) push.push_back({"EXISTS", other});
    const auto asleep = std::make_shared<bool>(true);
    talk.ask({pop}, {.endless = true}, [=, &talk](const Told& told) {
      *asleep = false;
      if (told.ok() && (told.value.elements.size() != 2 || told.value.elements[1].text != name))
        talk.wrong("a BLPOP without a timeout was answered " + resp::describe(told.value));
    });
    // This transaction locks the keys that it waits for.
    if (talk.random().chance(0.3)) talk.ask({{"EXISTS", list, other}}, {.elsewhere = true}, {});
    talk.after(milliseconds(talk.random().between(0, 250)), [=, &talk] {
      if (!*asleep) return;
      talk.insist(in_multi(push), {.elsewhere = true}, [=, &talk](const Told&) {
        if (talk.plan().faults.empty()) expect_woken(talk, asleep, 10);
      });
    });
  }

 private:
  // It is not known from when on it waits, so entries are added until it has one.
  static void read_streams(Talk& talk, const std::string& stream, const std::string& other) {
    const auto asleep = std::make_shared<bool>(true);
    talk.ask({{"XREAD", "BLOCK", "0", "STREAMS", other, stream, "$", "$"}}, {.endless = true},
             [asleep](const Told&) { *asleep = false; });
    add_entries(talk, stream, asleep, 3);
  }

  static void add_entries(Talk& talk, const std::string& stream,
                          const std::shared_ptr<bool>& asleep, int left) {
    talk.after(milliseconds(100), [=, &talk] {
      if (!*asleep) return;
      if (left == 0 && talk.plan().faults.empty())
        return talk.wrong("an XREAD sleeps through new entries");
      talk.ask({{"XADD", stream, "MAXLEN", "1", "*", "f", "v"}}, {.elsewhere = true},
               [=, &talk](const Told&) { add_entries(talk, stream, asleep, left - 1); });
    });
  }

  static void expect_woken(Talk& talk, const std::shared_ptr<bool>& asleep, int looks) {
    if (!*asleep) return;
    if (looks == 0) return talk.wrong("a BLPOP sleeps beside an element");
    talk.after(milliseconds(50), [=, &talk] { expect_woken(talk, asleep, looks - 1); });
  }
};

}  // namespace

std::unique_ptr<Workload> waiters_workload() { return std::make_unique<WaitersWorkload>(); }
std::unique_ptr<Workload> sleepers_workload() { return std::make_unique<SleepersWorkload>(); }

}  // namespace coterie::trial
