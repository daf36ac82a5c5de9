// How a primary is replaced. Each replica sends proof of all that it has prepared; the next primary
// shows a quorum of these, and every backup computes for itself what must follow from them. Castro
// and Liskov 1999, sections 4.4 and 4.5.2. See replica.h.
#include <algorithm>
#include <utility>

#include "coterie/base/coverage_mark.h"
#include "coterie/course/algorithms/pbft/replica.h"
#include "coterie/course/algorithms/pbft/verify.h"

namespace coterie::pbft {

// The oldest request is timed, so that a primary cannot pass over one client by serving others.
void Replica::watch_primary(Instant now) {
  if (!active_) return;
  if (is_primary() || waiting_.empty()) {
    suspect_at_ = Instant::never();
  } else if (!std::exchange(waiting_.front().timed, true)) {
    suspect_at_ = now + timeout_;
  }
}

void Replica::leave_for(uint64_t view) {
  if (!std::exchange(view_has_worked_, false))
    timeout_ = std::min(timeout_ * 2, options_.timeout_max);
  view_ = view;
  active_ = false;
  assigned_ = 0;
  suspect_at_ = Instant::never();
  for (auto& [sequence, slot] : log_) slot.pre_prepare.reset();
  for (Waiting& one : waiting_) one.assigned = one.timed = false;
}

void Replica::start_view_change(uint64_t view, const Turn& turn) {
  leave_for(view);
  ViewChange change{view, stable_};
  for (const auto& [sequence, slot] : log_)
    if (slot.prepared) change.prepared.push_back(*slot.prepared);
  publish(change, turn);
}

void Replica::on(const Signed<ViewChange>& change, const Turn& turn) {
  record(view_changes_, change);
  size_t here = 0, ahead = 0;
  uint64_t nearest = UINT64_MAX;
  for (const auto& [sender, known] : view_changes_) {
    if (known->view == view_) here += 1;
    if (known->view > view_) {
      ahead += 1;
      nearest = std::min(nearest, known->view);
    }
  }
  if (ahead > group().faulty) {
    COTERIE_COVERAGE_MARK("pbft: joins a view change, since a correct replica wants it");
    return start_view_change(nearest, turn);
  }
  // Without a quorum it waits without a timer, or it would run ahead of the others for ever.
  if (active_ || here + ahead < group().quorum) return;
  suspect_at_ = std::min(suspect_at_, turn.now + timeout_);
  if (is_primary() && here >= group().quorum) announce_view(turn);
}

void Replica::announce_view(const Turn& turn) {
  NewView new_view{view_};
  for (const auto& [sender, change] : view_changes_)
    if (change->view == view_) new_view.view_changes.push_back(change);
  const ViewStart start = start_of_view(view_, new_view.view_changes);
  for (const PrePrepare& pre_prepare : start.pre_prepares)
    new_view.pre_prepares.push_back(key_.sign(pre_prepare));
  publish(new_view, turn);
}

void Replica::on(const Signed<NewView>& new_view, const Turn& turn) {
  if (new_view->view > view_) leave_for(new_view->view);
  if (new_view->view < view_ || active_) return;
  active_ = true;
  new_view_ = new_view;
  // Even without that state: the primary must not be able to assign the numbers below it again.
  make_stable(start_of_view(view_, new_view->view_changes).stable);
  if (stable_.sequence > executed_)
    COTERIE_COVERAGE_MARK("pbft: a view begins beyond what this replica has executed");
  for (const Signed<PrePrepare>& pre_prepare : new_view->pre_prepares) on(pre_prepare, turn);
}

}  // namespace coterie::pbft
