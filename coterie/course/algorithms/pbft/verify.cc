// See verify.h.
#include "coterie/course/algorithms/pbft/verify.h"

#include <algorithm>
#include <map>
#include <set>

namespace coterie::pbft {

namespace {

class Verifier {
 public:
  explicit Verifier(const Group& group) : group_(group) {}

  bool valid(const Signed<Request>& request) const {
    return request.authentic() && group_.is_client(request.sender());
  }
  template <class Body>
  bool valid(const Signed<Body>& message) const {
    return message.authentic() && group_.is_replica(message.sender()) &&
           holds(*message, message.sender());
  }

 private:
  // A replica may say these whenever it likes; they count only in numbers, or not at all.
  static bool holds(const Commit&, NodeId) { return true; }
  static bool holds(const Reply&, NodeId) { return true; }
  static bool holds(const Status&, NodeId) { return true; }

  bool holds(const PrePrepare& body, NodeId sender) const {
    return sender == group_.primary(body.view) && body.digest == digest_of(body.request) &&
           (!body.request || valid(*body.request));
  }
  // The pre-prepare is the primary's vote; it has no second one.
  bool holds(const Prepare& body, NodeId sender) const {
    return sender != group_.primary(body.view);
  }
  bool holds(const Checkpoint& body, NodeId) const {
    return body.sequence % group_.checkpoint_interval == 0;
  }
  bool holds(const CommittedCertificate& body, NodeId) const {
    return valid(body.pre_prepare) &&
           agree<Assignment>(body.commits, *body.pre_prepare, group_.quorum);
  }
  bool holds(const StateTransfer& body, NodeId) const {
    return proven(body.stable) && (!body.state || digest_of(*body.state) == body.stable.digest);
  }
  bool holds(const ViewChange& body, NodeId) const {
    uint64_t previous = 0;
    for (const PreparedCertificate& certificate : body.prepared) {
      const Assignment& assignment = *certificate.pre_prepare;
      if (assignment.view >= body.view || assignment.sequence <= previous) return false;
      if (!group_.in_window(assignment.sequence, body.stable.sequence)) return false;
      if (!valid(certificate.pre_prepare)) return false;
      if (!agree(certificate.prepares, assignment, group_.quorum - 1)) return false;
      previous = assignment.sequence;
    }
    return proven(body.stable);
  }
  bool holds(const NewView& body, NodeId sender) const {
    const auto for_this_view = [&](const ViewChange& change) { return change.view == body.view; };
    if (sender != group_.primary(body.view)) return false;
    if (!enough(body.view_changes, group_.quorum, for_this_view)) return false;
    const std::vector<PrePrepare> due = start_of_view(body.view, body.view_changes).pre_prepares;
    return std::equal(due.begin(), due.end(), body.pre_prepares.begin(), body.pre_prepares.end(),
                      [&](const Assignment& expected, const Signed<PrePrepare>& given) {
                        return valid(given) && expected == *given;
                      });
  }

  bool proven(const StableCheckpoint& stable) const {
    return stable.sequence == 0 || agree<Checkpoint>(stable.proof, stable, group_.quorum);
  }
  template <class Subject, class Body>
  bool agree(const std::vector<Signed<Body>>& votes, const Subject& subject, size_t least) const {
    return enough(votes, least, [&](const Subject& vote) { return vote == subject; });
  }
  // At least so many, each valid, fitting, and from another replica.
  template <class Body, class Fits>
  bool enough(const std::vector<Signed<Body>>& votes, size_t least, Fits fits) const {
    std::set<NodeId> senders;
    for (const Signed<Body>& vote : votes)
      if (!senders.insert(vote.sender()).second || !fits(*vote) || !valid(vote)) return false;
    return senders.size() >= least;
  }

  const Group& group_;
};

}  // namespace

bool verify(const Group& group, const Message& message) {
  return std::visit([&](const auto& one) { return Verifier(group).valid(one); }, message);
}

ViewStart start_of_view(uint64_t view, const std::vector<Signed<ViewChange>>& view_changes) {
  ViewStart start;
  std::map<uint64_t, const PrePrepare*> latest;
  for (const Signed<ViewChange>& change : view_changes) {
    if (change->stable.sequence > start.stable.sequence) start.stable = change->stable;
    for (const PreparedCertificate& certificate : change->prepared) {
      const PrePrepare*& known = latest[certificate.pre_prepare->sequence];
      if (known == nullptr || certificate.pre_prepare->view > known->view)
        known = &*certificate.pre_prepare;
    }
  }
  const uint64_t last = latest.empty() ? 0 : latest.rbegin()->first;
  for (uint64_t sequence = start.stable.sequence + 1; sequence <= last; ++sequence) {
    const PrePrepare* known = latest[sequence];
    start.pre_prepares.push_back(
        assign(view, sequence, known == nullptr ? std::nullopt : known->request));
  }
  return start;
}

}  // namespace coterie::pbft
