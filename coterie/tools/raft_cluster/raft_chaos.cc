// See raft_chaos.h.
#include "coterie/tools/raft_cluster/raft_chaos.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/raft_cluster/member_chaos.h"

namespace coterie::raft {

namespace {

// Each seed draws its own network: some are good but for crashes, some lose every fifth message.
ClusterOptions draw_options(const ChaosOptions& chaos, Random& random) {
  ClusterOptions options;
  options.seed = random.next();
  constexpr size_t sizes[] = {1, 2, 3, 3, 3, 3, 4, 5, 5, 5};
  options.nodes = sizes[random.below(std::size(sizes))];
  options.raft.append_bytes_max = random.chance(0.3) ? 100 : 1 << 20;
  options.raft.in_flight_messages_max = random.chance(0.3) ? 1 : 64;
  options.raft.snapshot_chunk_bytes = 300;
  options.raft.snapshot_chunks_max = static_cast<uint32_t>(random.between(1, 4));
  options.raft.promote_lag_max = static_cast<uint64_t>(random.between(0, 64));
  options.raft.commit_notice_delay =
      random.chance(0.3) ? milliseconds(random.between(1, 20)) : Duration();
  options.loss = random.chance(0.5) ? random.unit() * 0.2 : 0;
  options.duplicate = random.chance(0.5) ? random.unit() * 0.2 : 0;
  options.late = random.chance(0.5) ? random.unit() * 0.3 : 0;
  options.delay_max = milliseconds(random.between(1, random.chance(0.2) ? 200 : 10));
  options.sync_max = milliseconds(random.between(1, random.chance(0.2) ? 100 : 10));
  options.hang = random.chance(0.2) ? 0.02 : 0;
  options.quantum = random.chance(0.5) ? microseconds(random.between(1, 3000)) : Duration();
  options.peer_down_seen = random.unit();
  options.install_crash = random.chance(0.3) ? 0.2 : 0;
  options.install_max = milliseconds(random.between(1, random.chance(0.3) ? 3000 : 20));
  if (options.seed % 3 == 0) options.raft.pacing_interval = milliseconds(30);
  if (options.seed % 4 == 0) options.raft.sync_time_max = milliseconds(250);
  if (chaos.changes_members) {
    options.spares = 6 - options.nodes;
    options.nodes = 6;
  }
  if (chaos.early_commits) {
    options.early_commits = true;
    options.nodes = 3;  // only then are a follower and its leader a majority
    options.delay_max = milliseconds(random.between(4, 30));
    options.sync_max = milliseconds(random.between(1, 4));
    options.late_max = milliseconds(40);
    options.hang = 0;
  }
  if (chaos.slow_disks) {
    options.raft.sync_time_max = seconds(2);
    options.hang = 0.1 + random.unit() * 0.4;
  }
  if (chaos.has_witness) {
    options.raft.witness = true;
    options.nodes = std::max<size_t>(options.nodes, 3);
  }
  options.beats = chaos.beats;
  options.promises = chaos.promises;
  options.keep_notes = chaos.keep_notes;
  return options;
}

class Chaos {
 public:
  explicit Chaos(const ChaosOptions& options)
      : options_(options),
        random_(mix_seed(options.seed, 2)),
        cluster_(draw_options(options, random_)),
        fault_every_(milliseconds(random_.between(40, 800))),
        wipes_(random_.chance(0.6)),
        damages_(random_.chance(0.4)) {
    if (options.changes_members) members_.emplace(cluster_, mix_seed(options.seed, 3));
  }

  Result<ChaosReport> run() {
    if (options_.slow_disks) delay_first_votes();
    const Instant end = cluster_.now() + options_.length;
    Instant next_fault = cluster_.now() + seconds(1);
    Instant next_request = cluster_.now();
    while (cluster_.now() < end && !cluster_.failure()) {
      cluster_.run_for(std::min(next_fault, next_request) - cluster_.now());
      if (cluster_.now() >= next_request) {
        request();
        if (members_) members_->ask();
        next_request = cluster_.now() + microseconds(random_.between(100, request_pause_max_us()));
      }
      if (cluster_.now() >= next_fault) {
        options_.early_commits ? hold_something() : fault();
        next_fault = cluster_.now() + nanoseconds(random_.between(0, fault_every_.ns * 2));
        if (cluster_.now() < storm_until_ || options_.early_commits) {
          next_fault = cluster_.now() + milliseconds(random_.between(1, 80));
        }
      }
    }
    make_peace();
    if (options_.has_witness) COTERIE_CHECK(serve_without_one());
    Result<ChaosReport> report = judge();
    if (report && options_.beats) COTERIE_CHECK(replace_silent_leader());
    return report;
  }

 private:
  NodeId any() { return NodeId(1 + random_.below(cluster_.nodes().size())); }

  bool can_spare(NodeId node) const {
    return members_ ? members_->can_spare(node) : cluster_.can_spare(node);
  }

  int64_t request_pause_max_us() const {
    return options_.early_commits ? 8'000 : options_.slow_disks ? 200'000 : 40'000;
  }

  void request() {
    const NodeId leader = cluster_.leader();
    const uint64_t dice = random_.below(20);
    if (dice < 10) {
      // Any leader, a deposed one too: it does not know.
      const NodeId node = random_.chance(0.8) && leader ? leader : any();
      cluster_.propose(node, fmt::format("c{}", ++proposed_), 1 + random_.below(4));
    } else if (dice < 17) {
      const NodeId node = any();
      if (cluster_.up(node)) cluster_.read(node);
    } else if (dice < 18 && leader) {
      cluster_.eager_commit(leader, any(), cluster_.machine(leader).last_index());
    } else if (dice < 19) {
      cluster_.compact(any(), random_.below(20));
    } else if (options_.seed % 2 == 0) {
      cluster_.release(any());
    }
  }

  void fault() {
    const NodeId node = any();
    const NodeId leader = cluster_.leader();
    const NodeId victim = leader && random_.chance(0.4) ? leader : node;
    if (cluster_.now() < storm_until_) return bounce(node);
    switch (random_.below(15)) {
      case 0:
      case 1:
        return cluster_.crash(victim);
      case 2:
      case 3:
      case 4:
        return cluster_.restart(node);
      case 5:
        return divide();
      case 6:
        return cluster_.block(any(), any(), true);
      case 7:
      case 8:
        return cluster_.heal();
      case 9:
        if (leader) cluster_.transfer(leader, random_.chance(0.5) ? any() : NodeId());
        return;
      case 12:
      case 13:
        return bounce(victim);
      case 14:  // an election in which voters crash and restart
        storm_until_ = cluster_.now() + seconds(1);
        if (leader) cluster_.crash(leader);
        return;
      case 10:
        if (wipes_ && can_spare(victim)) cluster_.wipe(victim);
        return;
      case 11:
        if (damages_ && can_spare(victim)) {
          const uint64_t last = cluster_.applied(victim).value + 2;
          cluster_.damage(victim, Index(1 + random_.below(last)));
        }
        return;
    }
  }

  // So a follower commits while its leader hears nothing of that, or cannot commit what was announced.
  void hold_something() {
    const NodeId leader = cluster_.leader(), node = any();
    if (random_.chance(0.03)) return bounce(node);
    if (random_.chance(0.4)) {
      cluster_.heal();
      return release_disks();
    }
    if (!leader || node == leader) return;
    random_.chance(0.5) ? cluster_.hold_disk(node, true) : cluster_.block(node, leader, true);
  }

  void release_disks() {
    for (NodeId node : cluster_.nodes()) cluster_.hold_disk(node, false);
  }

  // The followers still hear each other, which must not pass for word of their leader.
  Result<void> replace_silent_leader() {
    const NodeId silent = cluster_.leader();
    if (cluster_.machine(silent).membership().voters() < 3) return {};
    std::vector<NodeId> others = cluster_.nodes();
    std::erase(others, silent);
    cluster_.partition({others});
    const auto is_replaced = [&] { return cluster_.leader() && cluster_.leader() != silent; };
    if (cluster_.run_until(is_replaced, options_.peace_max)) return {};
    if (cluster_.failure()) return std::unexpected<Error>(*cluster_.failure());
    return fail(Fault::timed_out, "a leader that is cut off is not replaced: " + state());
  }

  // They reach their candidate after its timeout.
  void delay_first_votes() {
    const std::vector<NodeId> nodes = cluster_.nodes();
    const auto stands = [this](NodeId node) {
      return cluster_.machine(node).role() == Role::candidate;
    };
    cluster_.run_until([&] { return std::ranges::any_of(nodes, stands); }, seconds(2));
    for (const NodeId node : nodes) cluster_.hold_disk(node, !stands(node));
    cluster_.run_until([&] { return std::ranges::none_of(nodes, stands); }, seconds(5));
    release_disks();
  }

  // Only the witness gets the leader's last entry, so it must lead. A further node may need more than it has kept.
  void leave_last_entry_to_witness() {
    cluster_.run_for(seconds(1));
    const NodeId leader = cluster_.leader(), witness = cluster_.nodes().back(), behind = any();
    if (!leader || leader == witness || !can_spare(leader)) return;
    cluster_.compact(witness, 0);
    if (cluster_.nodes().size() == 5 && behind != leader && behind != witness &&
        can_spare(behind)) {
      cluster_.damage(behind, Index(1));
      cluster_.restart(behind);
    }
    cluster_.partition({{leader, witness}});
    cluster_.propose(leader, "for the witness");
    cluster_.run_for(milliseconds(50));
    cluster_.heal();
  }

  // The witness must have kept what the node with data lacks, and must let that node lead.
  Result<void> serve_without_one() {
    if (random_.chance(0.7)) leave_last_entry_to_witness();
    const NodeId absent = cluster_.leader() ? cluster_.leader() : any();
    if (cluster_.failure() || !can_spare(absent)) return {};
    cluster_.crash(absent);
    const bool serves = cluster_.run_until(
        [&] {
          const NodeId leader = cluster_.leader();
          return leader && !cluster_.machine(leader).is_witness() &&
                 cluster_.machine(leader).committed_in_term();
        },
        options_.peace_max);
    if (cluster_.failure()) return std::unexpected<Error>(*cluster_.failure());
    cluster_.restart(absent);
    if (serves) return {};
    return fail(Fault::timed_out, "a majority with a witness does not serve: " + state());
  }

  // It crashes and restarts at once: others may not notice.
  void bounce(NodeId node) {
    cluster_.crash(node);
    cluster_.restart(node);
  }

  void divide() {
    std::vector<std::vector<NodeId>> sides(2);
    for (NodeId node : cluster_.nodes()) sides[random_.below(2)].push_back(node);
    cluster_.partition(sides);
  }

  void make_peace() {
    cluster_.heal();
    cluster_.calm();
    if (options_.early_commits) release_disks();
    for (NodeId node : cluster_.nodes()) cluster_.restart(node);
  }

  bool whole() const {
    if (members_) return members_->whole();
    const NodeId leader = cluster_.leader();
    if (!leader) return false;
    const Raft& first = cluster_.machine(leader);
    for (NodeId node : cluster_.nodes()) {
      const Raft& machine = cluster_.machine(node);
      const Member* member = first.membership().find(node);
      if (machine.leader() != leader || machine.commit() != first.last_index() ||
          !machine.may_vote())
        return false;
      if (member == nullptr || !member->voter || member->replica != cluster_.replica(node))
        return false;
    }
    return true;
  }

  Result<ChaosReport> judge() {
    Instant next_proposal = cluster_.now();
    bool last_word = false;  // an entry of the time of peace
    const bool recovered = cluster_.run_until(
        [&] {
          if (cluster_.leader() && cluster_.now() >= next_proposal && !last_word) {
            last_word = cluster_.propose(cluster_.leader(), "last");
            next_proposal = cluster_.now() + milliseconds(500);
          }
          if (last_word && whole()) return true;
          // Its leader may have lost it.
          if (last_word && cluster_.now() >= next_proposal) last_word = false;
          return false;
        },
        options_.peace_max);
    if (cluster_.failure()) return std::unexpected<Error>(*cluster_.failure());
    if (!recovered)
      return fail(Fault::timed_out, "the healed cluster did not become whole: " + state());
    ChaosReport report;
    report.events = cluster_.events();
    report.committed = cluster_.invariants().committed().value;
    report.digest = cluster_.digest();
    report.member_changes = members_ ? members_->accepted() : 0;
    report.notes = cluster_.take_notes();
    return report;
  }

  std::string state() const {
    std::string text;
    for (NodeId node : cluster_.nodes()) {
      const Raft& machine = cluster_.machine(node);
      text += fmt::format(
          " {}: {} term {} leader {} last {} commit {}{}{};", node, role_name(machine.role()),
          machine.term(), machine.leader(), machine.last_index(), machine.commit(),
          machine.hard_state().damaged ? " damaged" : "", machine.may_vote() ? "" : " no voter");
      for (const Member& member : machine.membership().members) {
        text += fmt::format(" {}{}", member.node, member.voter ? "" : " (learner)");
      }
      for (const auto& [peer, progress] : machine.progress()) {
        text += fmt::format(" [{} match {} next {}{}{} in flight {}, snapshot {}: {} of {}]", peer,
                            progress.match, progress.next, progress.probing ? " probing" : "",
                            progress.snapshotting ? " snapshotting" : "", progress.in_flight.size(),
                            progress.snapshot.point.index, progress.snapshot.acked_bytes,
                            progress.snapshot.total_bytes);
      }
    }
    return text;
  }

  ChaosOptions options_;
  Random random_;
  RaftCluster cluster_;
  std::optional<MemberChaos> members_;
  Duration fault_every_;
  Instant storm_until_;
  bool wipes_;
  bool damages_;
  uint64_t proposed_ = 0;
};

}  // namespace

Result<ChaosReport> run_chaos(const ChaosOptions& options) { return Chaos(options).run(); }

}  // namespace coterie::raft
