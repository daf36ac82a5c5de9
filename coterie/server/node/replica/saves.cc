// See saves.h.
#include "coterie/server/node/replica/saves.h"

#include "coterie/server/node/replica/scrubber.h"

namespace coterie::node {

void Saves::submit(Ticket ticket, Index applied) { wanted_ = requests_[ticket] = applied; }

void Saves::begun(Revision revision, Now now) {
  saving_ = revision;
  begun_ = now.monotonic;
}

void Saves::ended(const Result<void>& written, Now now) {
  status_.failed = !written;
  status_.last_took = now.monotonic - begun_;
  if (written) {
    ++status_.made;
    return installed(saving_, now);
  }
  wanted_.reset();
  const Reply error = reply_error("ERR the snapshot was not written: " + written.error().message);
  for (const auto& [ticket, index] : std::exchange(requests_, {}))
    answers_.emplace_back(ticket, error);
}

void Saves::installed(Revision revision, Now now) {
  saved_ = revision;
  status_.last = now.wall;
}

void Saves::answer_up_to(Index snapshot, Now now) {
  while (!requests_.empty() && requests_.begin()->second <= snapshot)
    checked_[requests_.extract(requests_.begin()).key()] = scrubber_.demand();
  if (wanted_ && *wanted_ <= snapshot) {
    wanted_.reset();
    check_ = scrubber_.demand();
  }
  while (!checked_.empty()) {
    const auto check_result = scrubber_.check_result(checked_.begin()->second);
    if (!check_result) break;
    answers_.emplace_back(checked_.extract(checked_.begin()).key(),
                          *check_result ? reply_ok()
                                        : reply_error("ERR " + check_result->error().message +
                                                      ": take a backup before you stop this node"));
  }
  const auto check_result = check_ ? scrubber_.check_result(*check_) : std::nullopt;
  if (!check_result) return;
  check_.reset();
  status_.failed = !*check_result;
  if (*check_result) status_.last = now.wall;
}

SaveStatus Saves::status(Revision revision, bool making, Now now) const {
  SaveStatus status = status_;
  status.changes = revision.value - saved_.value;
  scrubber_.add_to(status);
  if (making || wanted() || check_)
    status.running_for = making ? now.monotonic - begun_ : Duration{};
  return status;
}

}  // namespace coterie::node
