// See proposal_queue.h.
#include "coterie/server/node/replica/proposal_queue.h"

#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::node {

void ProposalQueue::reset() {
  expected_.clear();
  sections_.clear();
  filled_ = 0;
  bytes_ = 0;
  requests_ = 0;
  unapplied_.clear();
  unapplied_bytes_ = 0;
}

void ProposalQueue::forget(SessionId session) {
  expected_.erase(session);
  sections_.erase(sections_.begin(), sections_.begin() + static_cast<std::ptrdiff_t>(filled_));
  filled_ = 0;
  std::erase_if(sections_, [&](const Section& block) {
    if (block.session != session) return false;
    bytes_ -= block.bytes.size();
    requests_ -= block.requests;
    return true;
  });
}

void ProposalQueue::take_again_what_was_passed_over(SessionId session, Expected& expected,
                                                    const state::State& state) {
  const auto view = state.session(session);
  if (!view || expected.waits) return;
  const uint64_t next = view->last_applied + 1;
  const auto& in_log = expected.in_log;
  if (next >= (in_log.empty() ? expected.number : in_log.front().first_number)) return;
  COTERIE_COVERAGE_MARK("proposals: taken again what apply has passed over");
  expected.number = next;
  expected.in_log.clear();
}

Result<void> ProposalQueue::take(NodeId from, bool own, const Forward& forward,
                                 const state::State& state, std::vector<ForwardRefused>& refusals) {
  size_t offset = 0;
  while (offset < forward.blocks.size()) {
    COTERIE_TRY(block, state::SectionView::check(forward.blocks.view().substr(offset)));
    const Payload bytes = forward.blocks.slice(offset, block.size_bytes());
    offset += block.size_bytes();
    const state::SectionHeader header = block.header();
    if (header.session) {
      auto found = expected_.find(header.session);
      if (found == expected_.end()) {
        const auto view = state.session(header.session);
        // An unknown session has been closed: its node will see that in the log.
        if (!view || (!own && view->node != from)) continue;
        found =
            expected_.emplace(header.session, Expected{view->last_applied + 1, false, {}}).first;
      }
      Expected& expected = found->second;
      while (!expected.in_log.empty() && expected.in_log.front().index <= state.applied())
        expected.in_log.pop_front();
      if (header.count > 0) take_again_what_was_passed_over(header.session, expected, state);
      if (header.count > 0 && header.first_number > expected.number &&
          !COTERIE_MUTANT("gap-applied")) {
        COTERIE_COVERAGE_MARK("proposals: a gap refused");
        refusals.push_back({forward.group, forward.pass, header.session, expected.number});
        continue;
      }
      const uint64_t after = header.first_number + header.count;
      if (header.count > 0 && after <= expected.number) continue;  // all of it is in the log
      if (header.count > 0) expected.number = after;
      expected.waits = true;
    }
    sections_.push_back(
        {from, header.session, header.count > 0 ? header.first_number : 0, header.count, bytes});
    requests_ += header.count;
    bytes_ += bytes.size();
  }
  return {};
}

bool ProposalQueue::fill(PayloadBuilder& body, size_t bytes_max, Index index,
                         std::set<NodeId>& from) {
  const size_t start = body.size();
  while (filled_ < sections_.size()) {
    const Section& block = sections_[filled_];
    if (body.size() > start && body.size() - start + block.bytes.size() > bytes_max) break;
    body.append(block.bytes.view());
    if (block.first_number > 0)
      expected_[block.session].in_log.push_back({block.first_number, index});
    if (is_cache_ && block.requests > 0) {
      unapplied_.emplace_back(block).index = index;
      unapplied_bytes_ += block.bytes.size();
    }
    from.insert(block.from);
    bytes_ -= block.bytes.size();
    requests_ -= block.requests;
    ++filled_;
  }
  // While writers are slowed the queue is never empty, so what has left it goes earlier.
  if (filled_ * 2 >= sections_.size()) {
    sections_.erase(sections_.begin(), sections_.begin() + static_cast<std::ptrdiff_t>(filled_));
    filled_ = 0;
    for (auto& [session, expected] : expected_) expected.waits = false;
    for (const Section& block : sections_) {
      if (block.session) expected_[block.session].waits = true;
    }
  }
  return body.size() > start;
}

// Apply has stopped within the section, and not for a gap or a full window, which only the sender can mend.
bool ProposalQueue::was_postponed(const Section& block, const state::State& state) {
  const auto view = state.session(block.session);
  if (!view || view->replies_full ||
      view->last_applied - view->acknowledged > state::Limits::session_window)
    return false;
  const uint64_t next = view->last_applied + 1;
  return next >= block.first_number && next < block.first_number + block.requests;
}

// With their later sections, which are behind a gap now.
void ProposalQueue::put_back(const std::set<SessionId>& sessions) {
  std::vector<Section> again;
  for (Section& block : std::exchange(unapplied_, {})) {
    if (!sessions.contains(block.session)) {
      unapplied_.push_back(std::move(block));
      continue;
    }
    unapplied_bytes_ -= block.bytes.size();
    bytes_ += block.bytes.size();
    requests_ += block.requests;
    expected_[block.session].in_log.clear();
    expected_[block.session].waits = true;
    again.push_back(std::move(block));
  }
  sections_.insert(sections_.begin() + static_cast<std::ptrdiff_t>(filled_), again.begin(),
                   again.end());
}

void ProposalQueue::applied(const state::State& state) {
  const state::ClusterSettings& settings = state.settings();
  is_cache_ = settings.maxmemory > 0 && settings.policy() != state::EvictionPolicy::noeviction;
  std::set<SessionId> postponed;
  for (auto block = unapplied_.begin();
       block != unapplied_.end() && block->index <= state.applied();) {
    if (was_postponed(*block, state) && !COTERIE_MUTANT("flow-postponed-write-forgotten"))
      postponed.insert(block->session);
    if (postponed.contains(block->session)) {
      ++block;
    } else {
      unapplied_bytes_ -= block->bytes.size();
      block = unapplied_.erase(block);
    }
  }
  if (!postponed.empty()) put_back(postponed);
}

}  // namespace coterie::node
