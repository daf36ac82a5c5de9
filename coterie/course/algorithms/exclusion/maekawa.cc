// Maekawa's mutual exclusion: every node has one vote, and a node enters with the votes of its
// request set. Any two such sets share a node, so two cannot be complete at once.
//
// But each of several nodes may hold a vote that the next one needs: a deadlock. So a voter that
// meets an older request asks for its vote back (INQUIRE), and gets it (YIELD) from a node that
// knows that it has to wait elsewhere (FAILED). So the oldest request never waits for ever.
//
// Maekawa, "A sqrt(N) Algorithm for Mutual Exclusion in Decentralized Systems", 1985, where REPLY is
// LOCKED and YIELD is RELINQUISH. A request that loses the head of a queue is told FAILED too, or a
// deadlock remains: Sanders, "The Information Structure of Distributed Mutual Exclusion
// Algorithms", 1987.
#include <map>
#include <optional>
#include <set>

#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/clock/lamport.h"
#include "coterie/course/algorithms/exclusion/rules.h"

namespace coterie::exclusion {

namespace {

class Maekawa final : public Rules {
 public:
  Maekawa(NodeId self, const std::vector<NodeId>& voters, bool inquires)
      : clock_(self), voters_(voters), inquires_(inquires) {}

  void request(Outbox& out) override {
    const uint64_t time = clock_.tick().time;
    for (const NodeId voter : voters_) out.push_back({voter, {Kind::request, time}});
  }
  void receive(NodeId from, const MutexMessage& message, Outbox& out) override;
  bool may_enter() const override { return votes_.size() == voters_.size(); }
  void release(Outbox& out) override {
    votes_.clear();
    asked_back_.clear();
    for (const NodeId voter : voters_) out.push_back({voter, {Kind::release}});
  }

 private:
  void arbitrate(Outbox& out);
  void yield_if_failed(Outbox& out);

  clock::LamportClock clock_;
  std::vector<NodeId> voters_;
  bool inquires_;
  // As a requester: whose votes it has, who wants them back, and who prefers an older request.
  std::set<NodeId> votes_, asked_back_, failed_;
  // As a voter.
  std::optional<clock::LamportStamp> voted_for_;
  bool inquired_ = false;
  std::map<clock::LamportStamp, bool> queue_;  // true: its node knows that it has to wait
};

void Maekawa::receive(NodeId from, const MutexMessage& message, Outbox& out) {
  switch (message.kind) {
    case Kind::request:
      clock_.receive({message.time, from});
      queue_[{message.time, from}] = false;
      return arbitrate(out);
    case Kind::yield:
    case Kind::release:
      if (!voted_for_ || voted_for_->node != from) return;
      if (message.kind == Kind::yield) queue_[*voted_for_] = true;
      voted_for_.reset();
      return arbitrate(out);
    case Kind::reply:
      votes_.insert(from);
      failed_.erase(from);
      return;
    case Kind::failed:
      failed_.insert(from);
      return yield_if_failed(out);
    case Kind::inquire:
      if (!votes_.contains(from)) {
        COTERIE_COVERAGE_MARK("exclusion: an inquiry has crossed the release");
        return;
      }
      asked_back_.insert(from);
      return yield_if_failed(out);
    case Kind::token:
      return;
  }
}

void Maekawa::arbitrate(Outbox& out) {
  if (!voted_for_ && !queue_.empty()) {
    voted_for_ = queue_.extract(queue_.begin()).key();
    inquired_ = false;
    out.push_back({voted_for_->node, {Kind::reply}});
  }
  if (!inquires_) return;
  for (auto& [stamp, knows] : queue_) {
    if (stamp == queue_.begin()->first && stamp < *voted_for_) {
      if (!inquired_) out.push_back({voted_for_->node, {Kind::inquire}});
      inquired_ = true;
    } else if (!knows) {
      if (stamp < *voted_for_)
        COTERIE_COVERAGE_MARK("exclusion: two requests are older than the vote");
      out.push_back({stamp.node, {Kind::failed}});
      knows = true;
    }
  }
}

// Until it has failed somewhere it may still enter, and RELEASE is then its answer.
void Maekawa::yield_if_failed(Outbox& out) {
  if (failed_.empty()) return;
  for (const NodeId voter : asked_back_) {
    votes_.erase(voter);
    failed_.insert(voter);
    out.push_back({voter, {Kind::yield}});
  }
  asked_back_.clear();
}

}  // namespace

std::unique_ptr<Rules> maekawa_rules(NodeId self, const std::vector<NodeId>& nodes, bool inquires) {
  return std::make_unique<Maekawa>(self, nodes, inquires);
}

}  // namespace coterie::exclusion
