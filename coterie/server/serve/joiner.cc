// See joiner.h.
#include "coterie/server/serve/joiner.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/net/loop/signal_events.h"

namespace coterie::server {

namespace {
constexpr Duration join_check_interval = milliseconds(10);
constexpr Duration join_pause_most = seconds(2);

std::string own_client_address(const node::ControlGroup& self) {
  const node::NodeStatus status = self.status();
  for (const node::MemberStatus& member : status.members) {
    if (member.node == status.node) return member.resp_address;
  }
  return {};
}
}  // namespace

Joiner::Joiner(world::NetWorld& world, node::ControlGroup& node, const ServeOptions& options)
    : world_(world), node_(node), options_(options) {
  world_.post([this] { attempt(); });
}

bool Joiner::has_only_run_alone() const {
  const node::ConsensusReport consensus = node_.consensus();
  return consensus.may_vote && consensus.last && node_.roster().version == 0 &&
         node_.membership().newest.members.size() == 1;
}

void Joiner::warn_if_it_votes() {
  const node::Seat* seat = node_.roster().find(options_.node);
  const bool votes = seat != nullptr ? !seat->read_replica : node_.consensus().may_vote;
  if (!votes || std::exchange(warned_of_vote_, true)) return;
  world_.log(world::LogLevel::warning,
             fmt::format("--read-replica has no effect: node {0} has the place of a voter. To make "
                         "it a read replica, run `coterie member remove {0}` and start it with an "
                         "empty --data",
                         options_.node));
}

void Joiner::attempt() {
  if (node_.removed()) return;
  if (options_.read_replica) warn_if_it_votes();
  const bool serves = node_.not_ready_reason().empty() && !has_only_run_alone();
  const bool has_peers = node_.is_enrolled() && !has_only_run_alone();
  if (serves || (has_peers && !first_attempt_ && pause_ < join_pause_most)) return try_later({});
  call([](JoinTarget& target) { return target.list(); },
       [this](const ListedCluster& listed) { on_list(listed); });
}

void Joiner::call(const Work& work, const Then& then) {
  const auto under_way = std::make_shared<Call>();
  auto thread = world::start_thread_without_signals([under_way, work, target = options_.join] {
    under_way->outcome = work(*target);
    under_way->done = true;
  });
  if (!thread) return try_later(thread.error().message);
  thread->detach();
  await(under_way, then);
}

void Joiner::await(const std::shared_ptr<Call>& under_way, const Then& then) {
  if (!under_way->done) {
    world_.call_at(world_.now().monotonic + join_check_interval,
                   [this, under_way, then] { await(under_way, then); });
    return;
  }
  if (under_way->outcome) return then(*under_way->outcome);
  // A node that has data usually does not need the answer.
  const bool matters = !first_attempt_ || !node_.is_enrolled();
  try_later(matters ? under_way->outcome.error().message : "");
}

void Joiner::on_list(const ListedCluster& listed) {
  const ClusterId own = node_.belongs_to();
  if (own && own.text() != listed.cluster) {
    const std::string problem = fmt::format(
        "it names cluster {}, but the data here belong to cluster {}", listed.cluster, own.text());
    // The URL of a member may have gone to somebody else, which is no reason to stop it.
    if (!has_only_run_alone()) return try_later(problem);
    misplaced_ = true;
    return world_.stop(fmt::format("--join: {}. A node joins with an empty --data", problem));
  }
  if (has_only_run_alone()) return;  // the URL is its own
  if (const auto holder = listed.running.find(options_.node);
      !own && holder != listed.running.end() && holder->second != own_client_address(node_)) {
    return try_later(
        fmt::format("node {} is a member that runs at {}: give this node an unused id with --node",
                    options_.node, holder->second));
  }
  std::map<NodeId, std::string> peers = listed.peers;
  const bool has_seat = peers.contains(options_.node);
  const auto stated = options_.cluster.find(options_.node);
  const std::string address =
      stated != options_.cluster.end() ? stated->second.text() : options_.default_peer_address;
  if (!own && !has_seat && address.empty())
    return try_later("this node has no peer address: give it --peer-listen HOST:PORT");
  if (!own && !has_seat) peers[options_.node] = address;
  if (own && listed.roster_version <= node_.roster().version) {
    // Such a list is no news of who is a member.
    std::erase_if(peers, [&](const auto& one) { return node_.roster().was_removed(one.first); });
    peers.emplace(options_.node, address);
  }
  first_attempt_ = false;
  node_.suggest_peers(peers);
  if (world_.ended()) return;  // it cannot listen there
  // A cluster without a roster would not tell this node where its peers are after a restart.
  const bool needs_roster = listed.roster_version == 0 && options_.cluster.size() <= 1;
  if (own || (has_seat && !needs_roster)) return try_later({});
  const std::string seat_address =
      has_seat && stated == options_.cluster.end() ? peers[options_.node] : address;
  std::vector<std::string> words{has_seat ? "UPDATE" : "ADD", std::to_string(options_.node.value),
                                 seat_address};
  if (!has_seat && options_.read_replica) words.emplace_back("READREPLICA");
  if (!has_seat && options_.witness) words.emplace_back("WITNESS");
  call(
      [words](JoinTarget& target) -> Result<ListedCluster> {
        COTERIE_CHECK(target.change(words));
        return ListedCluster();
      },
      [this, seat_address](const ListedCluster&) {
        world_.log(world::LogLevel::info,
                   fmt::format("the cluster has added this node, at {}", seat_address));
        try_later({});
      });
}

void Joiner::try_later(const std::string& problem) {
  if (std::exchange(first_attempt_, false)) node_.suggest_peers({});
  if (std::exchange(problem_, problem) != problem && !problem.empty())
    world_.log(world::LogLevel::warning, fmt::format("--join: {}; trying again", problem));
  world_.call_at(world_.now().monotonic + pause_, [this] { attempt(); });
  pause_ = std::min(pause_ * 2, join_pause_most);
}

}  // namespace coterie::server
