// See replicas.h.
#include "coterie/course/labs/06-cap/replicas.h"

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "coterie/course/algorithms/replicate/replica.h"
#include "coterie/tools/picture/recorder/run_recorder.h"
#include "coterie/tools/sim/message_simulator.h"

namespace coterie::labs::split {

namespace {

constexpr Duration one_way = milliseconds(20);  // slow enough to be seen as a slope

std::string owner_in(const replicate::Versions& versions) {
  const std::vector<std::string> values = versions.values();
  return values.empty() ? "" : values.front();
}

picture::MessageName name_message(const replicate::Message& message) {
  using namespace replicate;
  if (const auto* write = std::get_if<Write>(&message))
    return {"write", seat_text(owner_in(write->versions))};
  if (const auto* reply = std::get_if<ReadReply>(&message))
    return {"read reply", seat_text(owner_in(reply->versions))};
  if (std::holds_alternative<WriteReply>(message)) return {"write reply", "written"};
  if (std::holds_alternative<Read>(message)) return {"read", "seat?"};
  if (std::holds_alternative<Ping>(message)) return {"ping", "are you back?", true};
  return {"ping", "yes", true};
}

class Replicas final : public Store {
 public:
  explicit Replicas(const ReplicasOptions& options)
      : options_(options),
        simulator_({.seed = options.seed, .path = {.delay = sim::Delay::constant(one_way)}}) {
    for (const NodeId id : {office_a, office_b, office_c}) {
      simulator_.add(id, [](NodeId self, Now now) {
        return replicate::Replica({.self = self,
                                   .nodes = {office_a, office_b, office_c},
                                   .conflicts = replicate::Conflicts::last_writer_wins},
                                  now);
      });
      story_.name(id, office_name(id));
    }
    simulator_.on_effects([this](NodeId office, const replicate::Replica::Effects& effects) {
      tell(office);
      for (const replicate::Answer& answer : effects.answers) heard(answer);
    });
    if (!options.watched) return;
    picture::record(simulator_, story_, name_message);
    for (const NodeId id : {office_a, office_b, office_c}) tell(id);
  }

  Instant now() const override { return simulator_.now(); }
  void after(Duration delay, std::function<void()> action) override {
    simulator_.after(delay, std::move(action));
  }
  void run_for(Duration how_long) override { simulator_.run_for(how_long); }

  void block(NodeId from, NodeId to) override {
    simulator_.block(from, to);
    story_.block(simulator_.now(), from, to);
  }
  void heal() override {
    simulator_.heal();
    story_.heal(simulator_.now());
  }

  void look(NodeId office, Heard heard) override {
    waiting_[++requests_] = std::move(heard);
    simulator_.input(office, replicate::Get{requests_, "seat", options_.level});
  }
  // Such a store has no "if it is free": one looks, and then writes.
  void book(NodeId office, const std::string& customer, Heard heard) override {
    look(office, [this, office, customer, heard = std::move(heard)](checker::Outcome outcome,
                                                                    const std::string& owner) {
      if (outcome != checker::Outcome::ok || !owner.empty()) return heard(outcome, "");
      waiting_[++requests_] = heard;
      simulator_.input(office, replicate::Put{requests_, "seat", customer, {}, options_.level});
    });
  }

  picture::Run finish(std::vector<picture::ClientOperation> operations,
                      picture::Verdict verdict) override {
    for (picture::ClientOperation& operation : operations) story_.add(std::move(operation));
    picture::Run run = story_.finish(simulator_.now());
    run.verdict = std::move(verdict);
    leave_out(run, "reads that nobody waits for, and probes of whether a silent replica is back",
              [this](const picture::Message& one) {
                const bool read = one.kind.starts_with("read");
                const bool lost = one.fate != picture::Message::Fate::delivered;
                return read ? options_.level == replicate::Level::one : one.routine && lost;
              });
    return run;
  }

 private:
  // Whose seat it is by this replica, when that has changed.
  void tell(NodeId office) {
    const std::string owner = owner_in(simulator_.machine(office).store().versions("seat"));
    story_.stands(simulator_.now(), office, picture::Standing::Role::other, seat_text(owner),
                  seat_colour(owner));
  }

  // Within a step of the replica: the customer hears of it when that is over.
  void heard(const replicate::Answer& answer) {
    const auto waiting = waiting_.extract(answer.request);
    const auto outcome = answer.outcome == replicate::Outcome::done     ? checker::Outcome::ok
                         : answer.outcome == replicate::Outcome::failed ? checker::Outcome::failed
                                                                        : checker::Outcome::unknown;
    simulator_.after({}, [heard = waiting.mapped(), outcome,
                          value = answer.values.empty() ? "" : answer.values.front()] {
      heard(outcome, value);
    });
  }

  ReplicasOptions options_;
  sim::MessageSimulator<replicate::Replica> simulator_;
  picture::RunRecorder story_{offices};
  std::map<uint64_t, Heard> waiting_;  // by request
  uint64_t requests_ = 0;
};

}  // namespace

std::unique_ptr<Store> make_replicas(const ReplicasOptions& options) {
  return std::make_unique<Replicas>(options);
}

}  // namespace coterie::labs::split
