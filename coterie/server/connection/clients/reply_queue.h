// The replies that a connection owes, in the order of its commands. A command that is answered at
// once while earlier ones are under way waits here for its turn; what is at the front and there is
// sent.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/base/reply.h"
#include "coterie/server/connection/clients/reply_forecast.h"
#include "coterie/server/connection/clients/transaction.h"
#include "coterie/server/connection/clients/watches.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/resp/reply_conversion.h"

namespace coterie::server {

// What is to be done with an answer from the node before it becomes a reply.
struct WatchPlan {
  std::vector<WatchedKey> keys;  // to be watched at the revisions that the answer holds
};
struct ExecPlan {
  std::vector<TransactionItem>
      items;  // what the answer's elements belong to, and what is missing between them
  // While the reads of the items are asked: the transaction's answer, and whose read is under way.
  Reply answer = {};
  size_t reading = 0;
};
struct FunctionPlan {
  std::function<Reply(Reply answer)> reply_to;
};
using ReplyPlan = std::variant<WatchPlan, ExecPlan, FunctionPlan>;

// How a command went to the node.
enum class Route : uint8_t {
  none,  // it is answered here, or a read whose way depends on what follows it in this turn
  read,
  log,
};

struct PendingReply {
  Reply reply;  // canonical
  std::unique_ptr<ReplyPlan> plan;
  node::Ticket ticket = 0;
  const state::CommandDefinition* timed = nullptr;  // what the client has sent; null: not timed
  Instant asked_at;
  ReplyForecast::Guess guess;
  uint32_t request_bytes = 0;
  Route route = Route::none;
  bool blocking = false;
  bool ready = false;
  bool silent = false;  // CLIENT REPLY OFF: the reply is dropped
  resp::Protocol protocol = resp::Protocol::resp2;
};

class ReplyQueue {
 public:
  bool empty() const { return queue_.empty(); }
  size_t size() const { return queue_.size() - front_; }
  size_t reads_under_way() const { return reads_; }
  size_t log_under_way() const { return log_; }
  size_t unanswered_bytes() const { return unanswered_bytes_; }
  size_t guessed_bytes() const { return guessed_bytes_; }  // of replies that are still to come
  // Of replies that are there and wait for an earlier one.
  size_t ready_bytes() const { return ready_bytes_; }

  // Sequence numbers: of the oldest reply that is owed, and of the next to be appended.
  uint64_t begin_sequence() const { return first_; }
  uint64_t end_sequence() const { return first_ + size(); }

  // Appends one that has no answer yet; returns the sequence number that finds it again.
  uint64_t push(size_t request_bytes, resp::Protocol protocol, bool silent) {
    PendingReply& reply = queue_.emplace_back();
    reply.request_bytes = static_cast<uint32_t>(request_bytes);
    reply.protocol = protocol;
    reply.silent = silent;
    unanswered_bytes_ += reply.request_bytes;
    return end_sequence() - 1;
  }
  // Its command has gone to the node.
  void sent(uint64_t sequence, node::Ticket ticket, Route route) {
    PendingReply& reply = at(sequence);
    COTERIE_ASSERT(!reply.ready && reply.ticket == 0);
    reply.ticket = ticket;
    reply.route = route;
    if (route == Route::read) ++reads_;
    if (route == Route::log) ++log_;
    // Reads that overtake a write, or are overtaken by one, are what this queue exists to prevent.
    COTERIE_ASSERT(reads_ == 0 || log_ == 0);
  }
  void set_guess(uint64_t sequence, ReplyForecast::Guess guess) {
    guessed_bytes_ = guessed_bytes_ - at(sequence).guess.bytes + guess.bytes;
    at(sequence).guess = guess;
  }
  // Valid until the next push or pop. REQUIRES: the element is still in the queue
  const PendingReply& front() const { return queue_[front_]; }
  PendingReply& at(uint64_t sequence) {
    return queue_[front_ + static_cast<size_t>(sequence - first_)];
  }
  // The answer has come.
  void answered(uint64_t sequence, Reply&& answer) {
    PendingReply& reply = at(sequence);
    COTERIE_ASSERT(!reply.ready);
    end_wait(reply);
    reply.ready = true;
    if (!reply.silent) reply.reply = std::move(answer);
    ready_bytes_ += reply.reply.size();
  }
  bool awaits_search() const {
    if (empty()) return false;
    const PendingReply& first = queue_[front_];
    return first.route == Route::read && first.timed != nullptr &&
           first.timed->split == state::Split::findings;
  }
  // The first one if it can be sent now, else nullptr.
  PendingReply* front_ready() {
    return !empty() && queue_[front_].ready ? &queue_[front_] : nullptr;
  }
  // REQUIRES: front_ready()
  void pop_front() {
    COTERIE_ASSERT(queue_[front_].ready);
    const Reply popped = std::move(queue_[front_++].reply);
    ready_bytes_ -= popped.size();
    ++first_;
    if (front_ == queue_.size() || (front_ >= room_kept && front_ >= size())) erase_popped();
  }
  // REQUIRES: not empty
  const PendingReply& back() const { return queue_.back(); }
  // Takes out the last one, unanswered. REQUIRES: not empty
  void drop_back();
  // Calls visit(ticket) for all that wait for the node, the newest first.
  template <class Visit>
  void each_ticket(Visit&& visit) const {
    for (auto reply = queue_.rbegin(); reply != queue_.rend(); ++reply) {
      if (!reply->ready && reply->ticket != 0) visit(reply->ticket);
    }
  }
  void clear();

 private:
  static constexpr size_t room_kept = 64;  // elements, by an empty queue

  void end_wait(const PendingReply& reply) {
    if (reply.route == Route::read) --reads_;
    if (reply.route == Route::log) --log_;
    unanswered_bytes_ -= reply.request_bytes;
    guessed_bytes_ -= reply.guess.bytes;
  }
  void erase_popped();

  // Not a deque, which allocates while it is empty and again for every few elements. Those before
  // front_ have been popped; they never are all.
  std::vector<PendingReply> queue_;
  size_t front_ = 0;
  uint64_t first_ = 0;  // sequence number of the front
  size_t reads_ = 0;
  size_t log_ = 0;
  size_t unanswered_bytes_ = 0;
  size_t guessed_bytes_ = 0;
  size_t ready_bytes_ = 0;
};

}  // namespace coterie::server
