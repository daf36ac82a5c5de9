// See kept_replies.h.
#include "coterie/server/state/requests/kept_replies.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/containers/tree_digest.h"

namespace coterie::state {

namespace {
constexpr size_t compared_bytes_max = 16;  // longer replies are seldom equal

bool short_and_equal(std::string_view a, std::string_view b) {
  return a.size() == b.size() && a.size() <= compared_bytes_max &&
         std::mismatch(a.begin(), a.end(), b.begin()).first == a.end();
}
}  // namespace

const Reply& KeptReplies::push_back(Reply&& reply) {
  if (runs_.empty() || !short_and_equal(runs_.back().reply.view(), reply.view()))
    runs_.push_back({std::move(reply)});
  Run& last = runs_.back();
  last.end = ++end_;
  return last.reply;
}

uint64_t KeptReplies::drop_front(uint64_t count) {
  COTERIE_ASSERT(count <= size());
  uint64_t bytes = 0;
  while (count > 0) {
    const Run& run = runs_.front();
    const uint64_t dropped = std::min(count, run.end - begin_);
    bytes += dropped * run.reply.size();
    count -= dropped;
    begin_ += dropped;
    if (begin_ == run.end) runs_.pop_front();
  }
  return bytes;
}

const Reply& KeptReplies::at(uint64_t rank) const {
  COTERIE_ASSERT(rank < size());
  const auto before = [&](const Run& run) { return run.end <= begin_ + rank; };
  return std::partition_point(runs_.begin(), runs_.end(), before)->reply;
}

uint64_t KeptReplies::digest() const {
  uint64_t sequence = 0;
  uint64_t position = begin_;
  for (const Run& run : runs_) {
    if (!run.hash) run.hash = tree::reduce(hash_of(run.reply.view()));
    for (; position < run.end; ++position) sequence = tree::follow(sequence, *run.hash, 1);
  }
  return tree::whole_digest(size(), sequence);
}

}  // namespace coterie::state
