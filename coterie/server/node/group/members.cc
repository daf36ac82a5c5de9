// See members.h.
#include "coterie/server/node/group/members.h"

#include <algorithm>
#include <vector>

#include "coterie/base/mutant.h"

namespace coterie::node {

namespace {
constexpr int64_t farewells_for_join = 5;  // so long the first answer of --join is waited for
}  // namespace

Members::Members(GroupIo& io, NodeId self, Addresses named, Duration farewell, bool joins)
    : io_(io),
      self_(self),
      named_(std::move(named)),
      farewell_(farewell),
      awaits_join_(joins),
      found_(file_.load()) {}

void Members::belong_to(ClusterId cluster, uint64_t generation) {
  if (committed_.cluster != cluster && committed_.version != 0) {
    committed_ = {};
    news_ = true;
  }
  cluster_ = cluster;
  generation_ = generation;
  const auto found = std::exchange(found_, std::nullopt);
  if (found && found->cluster == cluster && found->generation == generation &&
      found->roster.version >= committed_.version) {
    if (found->roster.cluster == cluster) committed_ = found->roster;
    removed_ = found->removed;
    news_ = true;
  } else if (committed_.version != 0) {
    save();
  }
  if (committed_.bars(self_, generation_)) mark_removed();
}

void Members::await_roster_of(ClusterId cluster) {
  for (const Seat& seat : committed_.seats) suggested_[seat.node] = seat.address;
  cluster_ = {};
  committed_ = {.cluster = cluster};
  version_heard_of_ = 0;
  news_ = true;
}

void Members::follow(const raft::Raft& raft) {
  // A leader speaks only to its members, and to a node that it has just removed.
  if (raft.leader() && committed_.version >= version_heard_of_) in_doubt_ = unlisted_ = false;
  const Index index = raft.membership_index();
  // That takes a search, and only a change or a refused vote can bring it about.
  if ((index != followed_index_ || !raft.leader()) && raft.removed()) mark_removed();
  const bool is_committed = index <= raft.commit();
  if (index == followed_index_ && is_committed == followed_committed_ &&
      raft.log_truncations() == followed_truncations_)
    return;
  followed_index_ = index;
  followed_committed_ = is_committed;
  followed_truncations_ = raft.log_truncations();
  Roster latest = roster_in(raft.membership().context, cluster_);
  if (COTERIE_MUTANT("uncommitted-roster-is-believed")) learn(latest);
  if (latest != in_log_) news_ = true;
  in_log_ = std::move(latest);
  learn(roster_in(raft.membership_at(raft.commit()).context, cluster_));
}

void Members::learn(const Roster& roster) {
  // An empty node listens to the first cluster that knows its id.
  const ClusterId mine = cluster_ ? cluster_ : committed_.cluster;
  if (mine ? roster.cluster != mine : !roster.find(self_) && !roster.was_removed(self_)) return;
  if (roster.version <= committed_.version) return;
  const Instant until = io_.now().monotonic + farewell_;
  Addresses before = committed_.version == 0 ? named_ : Addresses();
  for (const Seat& seat : committed_.seats) before[seat.node] = seat.address;
  for (const auto& [node, address] : before) {
    if (node != self_ && roster.was_removed(node)) leaving_[node] = {address, until};
  }
  committed_ = roster;
  std::erase_if(leaving_, [&](const auto& one) { return roster.find(one.first) != nullptr; });
  std::erase_if(stated_, [&](const auto& one) { return roster.find(one.first) == nullptr; });
  std::erase_if(suggested_, [&](const auto& one) { return roster.find(one.first) == nullptr; });
  news_ = true;
  if (cluster_ && committed_.bars(self_, generation_)) mark_removed();
  save();
}

void Members::mark_removed() {
  if (COTERIE_MUTANT("removed-node-goes-on") || std::exchange(removed_, true)) return;
  news_ = true;
  save();
}

void Members::save() {
  if (!cluster_ || (removed_ && COTERIE_MUTANT("removal-is-not-recorded"))) return;
  file_.save({cluster_, generation_, removed_, committed_});
}

void Members::heard(const Hello& hello) {
  version_heard_of_ = std::max(version_heard_of_, hello.roster_version);
  if (newest().find(hello.node) == nullptr || !check_peer_address(hello.peer_address)) return;
  if (std::exchange(stated_[hello.node], hello.peer_address) != hello.peer_address) news_ = true;
}

void Members::suggest(Addresses addresses) {
  if (std::exchange(awaits_join_, false) && !addresses.empty()) asking_since_.reset();
  unlisted_ = cluster_ && !addresses.empty() && !addresses.contains(self_);
  if (addresses == suggested_) return;
  suggested_ = std::move(addresses);
  news_ = true;
}

void Members::end_turn(Instant now) {
  file_.end_turn(now);
  if (!asking_since_) asking_since_ = now;
  // A node that is cut off cannot find out, and is wanted for stale reads and for EVENTUAL.
  if (in_doubt_ && (!cluster_ || now - *asking_since_ >= time_of_doubt())) in_doubt_ = false;
  if (leaving_.empty()) return;
  if (std::erase_if(leaving_, [&](const auto& one) { return now >= one.second.until; }) > 0)
    news_ = true;
}

// An address at which nothing answers takes up a whole attempt, before the next one is tried.
Duration Members::time_of_doubt() const {
  int64_t attempts = awaits_join_ ? farewells_for_join : 1;
  for (const auto& [node, addresses] : peers().addresses)
    attempts = std::max<int64_t>(attempts, std::ssize(addresses));
  return farewell_ * attempts;
}

uint64_t Members::generation() const {
  if (cluster_) return generation_;
  const Seat* seat = committed_.find(self_);
  return seat == nullptr ? 0 : seat->generation;
}

bool Members::is_passed_over(Instant now, Duration patience) {
  if (std::exchange(waiting_generation_, generation()) != generation())
    passed_over_at_ = now + patience;
  if (waiting_generation_ == 0 || now < passed_over_at_) return false;
  passed_over_at_ = Instant::never();
  return true;
}

Members::Addresses Members::listed() const {
  Addresses nodes = newest().version == 0 ? named_ : Addresses{{self_, named_.at(self_)}};
  if (newest().version == 0) nodes.insert(suggested_.begin(), suggested_.end());
  for (const Seat& seat : newest().seats) nodes[seat.node] = seat.address;
  return nodes;
}

world::Peers Members::peers() const {
  world::Peers peers;
  const auto offer = [&](NodeId node, const std::string& address) {
    if (node == self_) return;
    std::vector<std::string>& known = peers.addresses[node];
    if (!address.empty() && std::find(known.begin(), known.end(), address) == known.end())
      known.push_back(address);
  };
  // A change that is not committed may be taken back, so the nodes of both rosters are needed.
  for (const Roster* roster : {&newest(), &committed_}) {
    for (const Seat& seat : roster->seats) offer(seat.node, seat.address);
  }
  for (const Seat& seat : newest().seats) offer(seat.node, seat.stated);
  for (const Addresses* source : {&stated_, &named_, &suggested_}) {
    for (const auto& [node, address] : *source) {
      // --join may know of a new holder of an id whose old one this node has seen removed.
      if (source == &suggested_ || !committed_.was_removed(node)) offer(node, address);
    }
  }
  for (const auto& [node, leaving] : leaving_) offer(node, leaving.address);
  Roster told = committed_;
  if (told.version == 0 && cluster_ && named_.size() > 1) {
    told.cluster = cluster_;  // only as a claim (claims.h)
    for (const auto& [node, address] : named_) told.seats.push_back({node});
  }
  if (!told.seats.empty())
    peers.notice = encode_frame(NodeMessage{RosterNotice{std::move(told)}}).front();
  return peers;
}

std::string Members::own_address() const {
  if (const Seat* seat = newest().find(self_)) return seat->address;
  const auto suggested = suggested_.find(self_);
  return suggested == suggested_.end() ? "" : suggested->second;
}

bool Members::bars(const Hello& hello) const {
  return hello.belongs_to() && hello.belongs_to() == committed_.cluster &&
         committed_.bars(hello.node, hello.generation);
}

bool Members::admits(const Hello& hello) const {
  if (newest().version == 0) return named_.contains(hello.node);
  const Seat* seat = newest().find(hello.node);
  return seat != nullptr &&
         (seat->generation == hello.generation || COTERIE_MUTANT("old-data-take-the-new-seat"));
}

}  // namespace coterie::node
