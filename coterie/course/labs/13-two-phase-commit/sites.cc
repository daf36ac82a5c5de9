// Transfers in which the coordinator and each participant are one machine. See experiments.h.
#include <algorithm>
#include <span>
#include <utility>

#include "coterie/course/algorithms/commit/cluster/site_cluster.h"
#include "coterie/course/algorithms/commit/three_phase.h"
#include "coterie/course/algorithms/commit/two_phase.h"
#include "coterie/course/labs/13-two-phase-commit/experiments.h"

namespace coterie::labs::bank {

namespace {

using commit::SiteCluster;
using commit::SiteMessage;
using commit::State;

// The course's transfer_money(): one call after the other, each carried out at once.
class PlainCalls {
 public:
  using Message = SiteMessage;
  using Input = commit::Site::Input;
  using Effects = commit::Site::Effects;

  PlainCalls(const commit::SiteOptions& options, std::span<const State>, Now)
      : self_(options.self), last_(options.sites.back()) {}

  void step(Input&& input, Now, Effects& out) {
    const auto* received = std::get_if<Received<Message>>(&input);
    if (received == nullptr) return out.messages.push_back({self_.next(), Message::commit});
    if (received->message == Message::commit) {
      out.log.push_back(State::committed);
      out.messages.push_back({received->from, Message::acknowledge});
    } else if (received->from != last_) {
      out.messages.push_back({received->from.next(), Message::commit});
    }
  }
  Instant next_deadline() const { return Instant::never(); }

 private:
  NodeId self_, last_;
};

void draw_state(picture::RunRecorder& diagram, Instant at, NodeId site, State state) {
  static constexpr std::pair<const char*, uint64_t> looks[] = {
      {"works", 0},
      {"asks", 0},
      {"in doubt, locked", in_doubt_colour},
      {"precommitted", precommitted_colour},
      {"committed", committed_colour},
      {"aborted", aborted_colour}};
  const auto& [text, colour] = looks[static_cast<size_t>(state)];
  diagram.stands(at, site, picture::Standing::Role::other, text, colour);
}

// What a site says when it has waited in vain.
bool shows_timeout(const Outgoing<SiteMessage>& outgoing) {
  using enum SiteMessage;
  return outgoing.message == decision_request || outgoing.message == elected ||
         outgoing.message == state_request;
}

template <class Machine>
void make_mistakes(const Given& given, SiteCluster<Machine>& cluster, NodeId site,
                   const commit::Site::Effects& effects) {
  if (!given.keeps_log) cluster.log(site).clear();
  if (given.rolls_back &&
      std::any_of(effects.messages.begin(), effects.messages.end(), shows_timeout))
    cluster.world().input(site, commit::HeuristicAbort{});
}

template <class Machine>
Trial try_one(const Given& given, Failure failure, picture::RunRecorder* diagram) {
  SiteCluster<Machine> cluster(
      {given.participants, given.timeout, {}, {given.seed, {sim::Delay::constant(given.delay)}}});
  auto& world = cluster.world();
  FailureInjector<sim::MessageSimulator<Machine>> injector{world, failure, cluster.sites().back(),
                                                           given.repair, diagram};
  Trial trial;
  world.on_event([&](const sim::TraceEvent& event, const SiteMessage* message) {
    if (diagram != nullptr) {
      const picture::MessageName name{message != nullptr ? message_name(*message) : ""};
      diagram->observe(event, &name);
    }
    injector.observe(event);
  });
  cluster.on_effects([&](NodeId site, const commit::Site::Effects& effects) {
    if (!effects.log.empty()) {
      if (site != cluster.sites().front()) trial.ended = world.now();
      if (diagram != nullptr) draw_state(*diagram, world.now(), site, effects.log.back());
    }
    make_mistakes(given, cluster, site, effects);
  });
  cluster.begin();
  const auto all_decided = [&] {
    return std::all_of(cluster.sites().begin() + 1, cluster.sites().end(),
                       [&](NodeId site) { return world.machine(site).decided(); });
  };
  // A diagram ends with the participants; the checker also hears the coordinator when it is back.
  world.run_until([&] { return diagram != nullptr && all_decided(); },
                  given.repair + given.timeout * 10);
  world.run_for(given.delay);
  trial.undecided = trial.ended - injector.failed_at;
  trial.violation = check_atomicity(cluster.history()).why;
  trial.steps = injector.steps;
  return trial;
}

void audit(const checker::CommitHistory& history, Transfers& transfers) {
  std::set<uint64_t> changed;
  for (const checker::CommitEvent& event : history.events) {
    if (event.kind == checker::CommitEvent::Kind::committed &&
        history.participants.contains(event.site))
      changed.insert(event.site);
  }
  transfers.complete.add(changed == history.participants);
  transfers.half_done.add(!changed.empty() && changed != history.participants);
  const auto payees = static_cast<int64_t>(history.participants.size() - 1);
  for (const uint64_t site : changed)
    transfers.vanished += site == *history.participants.begin() ? 100 * payees : -100;
}

template <class Machine>
Transfers run_many(const Given& given, uint64_t count, bool crashes) {
  Random random(mix_seed(given.seed, crashes ? 1 : 2));
  const sim::Path path{sim::Delay::constant(given.delay), given.loss};
  Transfers transfers;
  for (uint64_t i = 0; i < count; ++i) {
    SiteCluster<Machine> cluster({given.participants, given.timeout, {}, {random.next(), path}});
    cluster.on_effects([&](NodeId site, const commit::Site::Effects& effects) {
      make_mistakes(given, cluster, site, effects);
    });
    cluster.begin();
    if (crashes) {
      const NodeId victim(1 + random.below(given.participants + 1));
      cluster.world().run_for({random.between(0, 4 * given.delay.ns)});
      cluster.world().crash(victim);
      cluster.world().run_for({random.between(0, 4 * given.timeout.ns)});
      cluster.world().restart(victim);
    }
    cluster.world().run_for(given.timeout * 1'000);
    audit(cluster.history(), transfers);
  }
  return transfers;
}

}  // namespace

Trial try_sites(Protocol protocol, const Given& given, Failure failure,
                picture::RunRecorder* diagram) {
  return protocol == Protocol::two_phase ? try_one<commit::TwoPhase>(given, failure, diagram)
                                         : try_one<commit::ThreePhase>(given, failure, diagram);
}

Transfers run_transfers(Protocol protocol, const Given& given, uint64_t count, bool crashes) {
  if (protocol == Protocol::plain_calls) return run_many<PlainCalls>(given, count, crashes);
  return protocol == Protocol::two_phase ? run_many<commit::TwoPhase>(given, count, crashes)
                                         : run_many<commit::ThreePhase>(given, count, crashes);
}

}  // namespace coterie::labs::bank
