// See divergence.h.
#include "coterie/server/node/group/divergence.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace coterie::node {

namespace {

// The digests of the other nodes come with their next Hellos. A data group does not wait for
// them, because it may quiesce meanwhile, and would then go on serving reads.
constexpr Duration majority_patience = seconds(3);

auto same_check_as(const StateDigest& wanted) {
  return [&wanted](const StateDigest& other) {
    return other.index == wanted.index && other.parts == wanted.parts;
  };
}

}  // namespace

Divergence::Member& Divergence::start_anew_if_replaced(NodeId node, ReplicaId replica) {
  Member& member = members_[node];
  if (member.replica == replica) return member;
  member = {};
  member.replica = replica;
  if (node == options_.node) refusal_.clear();
  update_dispute();
  return member;
}

void Divergence::forget(NodeId peer) {
  members_.erase(peer);
  update_dispute();
}

void Divergence::update_dispute() {
  dispute_.clear();
  for (const auto& [node, member] : members_) {
    if (!member.differs_at || member.diverged_at || options_.accepts_differences ||
        io_.now().monotonic < member.disputed_from)
      continue;
    dispute_ = fmt::format(
        "this node's data differ from those of node {}, and no majority has said which are right: "
        "start the missing nodes, or restart this one with --accept-differing-replicas",
        node);
  }
}

void Divergence::on_own_digest(const StateDigest& digest) {
  remember(members_[options_.node], digest);
  update_dispute();
}

void Divergence::on_hello(const Hello& hello) {
  Member& member = start_anew_if_replaced(hello.node, hello.replica);
  for (const DivergedReplica& told : hello.diverged) {
    const auto found = members_.find(told.node);
    if (found != members_.end() && found->second.replica == told.replica)
      mark_diverged(told.node, told.index,
                    fmt::format("the majority, as node {} reports", hello.node));
  }
  if (hello.feature_level != options_.feature_level) return;
  compare_fingerprints(hello, member);
  for (const StateDigest& digest : hello.digests) remember(member, digest);
  update_dispute();
}

void Divergence::compare_fingerprints(const Hello& hello, Member& member) {
  const bool differs = hello.fingerprint != 0 && options_.fingerprint != 0 &&
                       hello.fingerprint != options_.fingerprint;
  if (differs && !member.other_build) {
    io_.log(world::LogLevel::error,
            fmt::format("node {} runs a build that computes different results from this one "
                        "(fingerprint {:016x}, here {:016x}), so their data may diverge: install "
                        "the same package on all nodes",
                        hello.node, hello.fingerprint, options_.fingerprint));
  }
  member.other_build = differs;
}

void Divergence::remember(Member& member, const StateDigest& digest) {
  const auto known =
      std::find_if(member.digests.begin(), member.digests.end(), same_check_as(digest));
  if (known != member.digests.end()) return;
  member.digests.push_back(digest);
  if (member.digests.size() > digests_kept) member.digests.pop_front();
  compare(digest);
}

void Divergence::compare(const StateDigest& wanted) {
  std::map<NodeId, uint64_t> values;
  std::map<uint64_t, std::vector<uint64_t>> nodes_with;
  for (const auto& [node, member] : members_) {
    const auto found =
        std::find_if(member.digests.begin(), member.digests.end(), same_check_as(wanted));
    if (found == member.digests.end()) continue;
    values[node] = found->value;
    nodes_with[found->value].push_back(node.value);
  }
  for (const auto& [right, majority] : nodes_with) {
    if (majority.size() <= options_.nodes / 2) continue;
    for (const auto& [node, value] : values) {
      if (value != right) {
        mark_diverged(node, wanted.index, fmt::format("nodes {}", fmt::join(majority, ", ")));
      } else if (node == options_.node) {
        agreed_at_ = std::max(agreed_at_, wanted.index);
      }
    }
    return;
  }
  const auto own = values.find(options_.node);
  if (own == values.end() || !refusal_.empty()) return;
  for (const auto& [node, value] : values) {
    Member& member = members_[node];
    if (value == own->second || member.differs_at || member.diverged_at) continue;
    member.differs_at = wanted.index;
    member.disputed_from =
        io_.now().monotonic + (io_.group() == only_group ? majority_patience : Duration());
    io_.log(world::LogLevel::error,
            fmt::format(
                "the data of node {} and node {} differ at index {}, and no majority has "
                "said yet which is right. Until then, only a node with --accept-differing-replicas "
                "serves them: see \"Replicas that differ\" in the manual",
                options_.node, node, wanted.index));
  }
}

void Divergence::mark_diverged(NodeId node, Index index, const std::string& others) {
  Member& member = members_[node];
  if (member.diverged_at || !index) return;
  member.diverged_at = index;
  update_dispute();
  io_.log(world::LogLevel::error,
          fmt::format("the data of node {0} differ at index {1} from those of {2}. It serves no "
                      "clients: stop node {0}, move its data directory away and start it again",
                      node, index, others));
  if (node != options_.node) return;
  refusal_ = fmt::format(
      "this node's data differ from the majority's at index {}: start it with an empty --data",
      index);
}

void Divergence::add_to(Hello& hello) const {
  hello.fingerprint = options_.fingerprint;
  for (const auto& [node, member] : members_) {
    if (member.diverged_at) hello.diverged.push_back({node, member.replica, member.diverged_at});
    if (node != options_.node) continue;
    const auto told = static_cast<std::ptrdiff_t>(std::min(digests_told, member.digests.size()));
    hello.digests.assign(member.digests.end() - told, member.digests.end());
  }
}

void Divergence::add_to(NodeStatus& status) const {
  status.fingerprint = options_.fingerprint;
  status.agreed_at = agreed_at_;
  std::vector<std::string> findings;
  for (MemberStatus& shown : status.members) {
    const auto found = members_.find(shown.node);
    if (found == members_.end()) continue;
    const Member& member = found->second;
    shown.diverged = bool{member.diverged_at};
    if (member.diverged_at) {
      findings.push_back(
          fmt::format("node {} diverged at index {}", shown.node, member.diverged_at));
    } else if (member.differs_at && refusal_.empty()) {
      findings.push_back(fmt::format("node {} differs from node {} at index {}", shown.node,
                                     options_.node, member.differs_at));
    }
    if (member.other_build)
      findings.push_back(fmt::format("node {} runs a build that behaves differently", shown.node));
  }
  status.divergence = fmt::format("{}", fmt::join(findings, "; "));
}

}  // namespace coterie::node
