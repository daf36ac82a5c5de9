// See reply_queue.h.
#include "coterie/server/connection/clients/reply_queue.h"

namespace coterie::server {

void ReplyQueue::erase_popped() {
  queue_.erase(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(front_));
  front_ = 0;
  if (queue_.empty() && queue_.capacity() > room_kept) std::vector<PendingReply>().swap(queue_);
}

void ReplyQueue::drop_back() {
  if (!queue_.back().ready) end_wait(queue_.back());
  queue_.pop_back();
  erase_popped();
}

void ReplyQueue::clear() {
  first_ += size();
  queue_.clear();
  front_ = 0;
  reads_ = 0;
  log_ = 0;
  unanswered_bytes_ = 0;
  guessed_bytes_ = 0;
  ready_bytes_ = 0;
}

}  // namespace coterie::server
