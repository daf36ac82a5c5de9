// See databases.h.
#include "coterie/course/labs/31-incident/databases.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/course/algorithms/primary_backup/node.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::outage_2018 {

namespace {

using enum Site;

// The data of each site are at the first nodes, in the order of the sites.
NodeId data_node(Site site) { return NodeId(static_cast<uint64_t>(site) + 1); }

// Empty: it is not drawn.
std::string drawn_name(const raft::Message& message) {
  if (const auto* vote = std::get_if<raft::VoteRequest>(&message.body))
    return vote->pre_vote ? "" : "election";
  const auto* append = std::get_if<raft::Append>(&message.body);
  return append != nullptr && !append->entries.empty() ? "append" : "";
}

std::string drawn_name(const primary_backup::Message& message) {
  if (const auto* own = std::get_if<raft::Message>(&message))
    return std::holds_alternative<raft::VoteRequest>(own->body) ? drawn_name(*own) : "";
  if (std::holds_alternative<primary_backup::View>(message)) return "new view";
  const auto* append = std::get_if<primary_backup::Append>(&message);
  return append != nullptr && !append->entries.empty() ? "writes" : "";
}

// The network between the sites, and its diagram.
template <class Machine>
class Simulated : public Database {
 public:
  Simulated(const Deployment& deployment, std::vector<Site> sites, Observers given)
      : world({deployment.seed}), observers(std::move(given)), sites_(std::move(sites)) {
    for_each_pair([&](NodeId from, NodeId to) {
      world.set_path(from, to,
                     {sim::Delay::constant(deployment.delay(site_of(from), site_of(to)))});
    });
    if (observers.diagram == nullptr) return;
    world.on_event([this](const sim::TraceEvent& event, const typename Machine::Message* message) {
      const picture::MessageName name{message != nullptr ? drawn_name(*message) : ""};
      if (!name.kind.empty()) observers.diagram->observe(event, &name);
    });
  }

  Instant now() const override { return world.now(); }
  void at(Instant when, std::function<void()> action) override {
    world.at(when, std::move(action));
  }
  void run_to(Instant when) override { world.run_to(when); }

  void cut_off_east(bool cut) override {
    world.heal();
    if (observers.diagram != nullptr) observers.diagram->heal(now());
    for_each_pair([&](NodeId from, NodeId to) {
      if (!cut || (site_of(from) == east) == (site_of(to) == east)) return;
      world.block(from, to);
      if (observers.diagram != nullptr) observers.diagram->block(now(), from, to);
    });
  }

  std::optional<Site> primary() const override {
    std::optional<Site> best;
    for (const Site site : {east, west, cloud})
      if (epoch_served(site) >= (best ? epoch_served(*best) : 1)) best = site;
    return best;
  }

 protected:
  virtual uint64_t epoch_served(Site site) const = 0;  // 0: it is no primary

  Site site_of(NodeId node) const { return sites_[static_cast<size_t>(node.value - 1)]; }
  void draw(NodeId node, const std::string& text, uint64_t colour) {
    observers.diagram->stands(now(), node, picture::Standing::Role::other, text, colour);
  }

  sim::MessageSimulator<Machine> world;
  Observers observers;

 private:
  template <class Visit>
  void for_each_pair(Visit visit) {
    for (uint64_t from = 1; from <= sites_.size(); ++from)
      for (uint64_t to = 1; to <= sites_.size(); ++to) visit(NodeId(from), NodeId(to));
  }

  std::vector<Site> sites_;  // by node
};

primary_backup::Options options_of(const Deployment& deployment, NodeId node) {
  using enum primary_backup::Mode;
  const NodeId east_voter(3);
  primary_backup::Options options{.replicas = {data_node(east), data_node(west)},
                                  .service = {east_voter, NodeId(4), NodeId(5)},
                                  .timeout = deployment.timeout,
                                  .seed = deployment.seed};
  if (deployment.design == Design::synchronous) {
    options.mode = deployment.falls_back ? semi_synchronous : synchronous;
    if (deployment.no_quorum && node > data_node(west))
      std::erase_if(options.service,
                    [&](NodeId other) { return (other == east_voter) != (node == east_voter); });
  } else {
    options.mode = asynchronous;
  }
  // Writes that may have been confirmed are not thrown away without a person's consent.
  options.discards_diverged = options.mode == synchronous;
  if (deployment.design == Design::no_failover) options.never_promoted = {data_node(west)};
  return options;
}

class PrimaryWithBackup final : public Simulated<primary_backup::Node> {
 public:
  PrimaryWithBackup(const Deployment& deployment, const Observers& given)
      : Simulated(deployment, {east, west, east, west, cloud}, given) {
    lab::add_nodes(world, 5, [deployment](NodeId self, Now time) {
      return primary_backup::Node(self, options_of(deployment, self), {}, time);
    });
    world.on_effects([this](NodeId node, const primary_backup::Effects& effects) {
      disks_[node].store(effects);
      for (const primary_backup::LogEntry& entry : effects.appended)
        observers.stored(site_of(node), entry.value);
      for (const uint64_t value : effects.confirmed) observers.confirmed(site_of(node), value);
      if (observers.diagram != nullptr) draw_role(node);
    });
  }

  void write(Site site, uint64_t value) override {
    world.input(data_node(site), primary_backup::Write{value});
  }
  std::set<uint64_t> values(Site site) override {
    std::set<uint64_t> all;
    for (const primary_backup::LogEntry& entry : disks_[data_node(site)].log)
      all.insert(entry.value);
    return all;
  }

 private:
  uint64_t epoch_served(Site site) const override {
    const auto& replica = world.machine(data_node(site)).replica();
    return replica && replica->serves() ? replica->view().epoch : 0;
  }
  void draw_role(NodeId node) {
    const auto& replica = world.machine(node).replica();
    if (!replica)
      return draw(node, world.machine(node).service()->leads() ? "decides on failover" : "follows",
                  0);
    if (!replica->serves()) return draw(node, replica->diverged() ? "diverged" : "backup", 0);
    draw(node, fmt::format("primary, epoch {}", replica->view().epoch), replica->view().epoch);
  }

  std::map<NodeId, primary_backup::Disk> disks_;
};

class RaftGroup final : public Simulated<raft::GroupMember> {
 public:
  RaftGroup(const Deployment& deployment, const Observers& given)
      : Simulated(deployment, {east, west, cloud}, given),
        answers_early_(deployment.answers_early) {
    raft::MemberOptions options{{},
                                {NodeId(1), NodeId(2), NodeId(3)},
                                deployment.seed,
                                deployment.timeout / 10,
                                deployment.timeout};
    for (const NodeId node : options.members) {
      options.self = node;
      world.add(node, [options](NodeId, Now time) { return raft::GroupMember(options, {}, time); });
    }
    world.on_effects(
        [this](NodeId node, const raft::GroupMember::Effects& effects) { observe(node, effects); });
  }

  void write(Site site, uint64_t value) override {
    world.input(data_node(site), raft::GroupMember::Command{to_wire(value)});
    if (answers_early_ && epoch_served(site) != 0) observers.confirmed(site, value);
  }
  std::set<uint64_t> values(Site site) override { return applied_[site]; }

 private:
  uint64_t epoch_served(Site site) const override {
    const raft::GroupMember& member = world.machine(data_node(site));
    return member.serves() ? member.term().value : 0;
  }
  void observe(NodeId node, const raft::GroupMember::Effects& effects) {
    const Site site = site_of(node);
    const uint64_t term = epoch_served(site);
    for (const raft::Write& written : effects.writes)
      for (const Entry& entry : written.entries)
        if (entry.kind == EntryKind::commands)
          observers.stored(site, *from_wire<uint64_t>(entry.body()));
    for (const Payload& command : effects.committed) {
      const uint64_t value = *from_wire<uint64_t>(command);
      applied_[site].insert(value);
      if (term != 0) observers.confirmed(site, value);
    }
    if (observers.diagram != nullptr)
      draw(node, term != 0 ? fmt::format("leader, term {}", term) : "follower", term);
  }

  bool answers_early_;
  std::map<Site, std::set<uint64_t>> applied_;
};

}  // namespace

std::unique_ptr<Database> make_database(const Deployment& deployment,
                                        const Database::Observers& observers) {
  if (deployment.design == Design::raft) return std::make_unique<RaftGroup>(deployment, observers);
  return std::make_unique<PrimaryWithBackup>(deployment, observers);
}

}  // namespace coterie::labs::outage_2018
