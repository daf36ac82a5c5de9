// See name_transfer.h.
#include "coterie/server/shard/moves/name_transfer.h"

#include <utility>

#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

namespace {

constexpr size_t name_pieces_under_way_max = 4;
constexpr Duration completion_interval = milliseconds(100);
constexpr unsigned completions_with_listeners = 20;

}  // namespace

NameTransfer::~NameTransfer() {
  for (const auto& [number, call] : calls_) groups_.cancel(call);
}

ClusterId NameTransfer::identity_of_target() const {
  const state::GroupRecord* target = groups_.map()->find(to_);
  return target != nullptr ? target->identity : ClusterId();
}

void NameTransfer::begin_iteration(const state::StateData& source) {
  if (source.shard == nullptr || !source.shard->keeps_names) return;
  has_begun_ = true;
  sender_.begin_iteration(source);
}

bool NameTransfer::iteration_ended() const {
  return error_.empty() && sender_.iteration_ended() && calls_.empty() &&
         (!has_begun_ || target_keeps_names_);
}

Instant NameTransfer::next_deadline() const {
  if (!error_.empty() || iteration_ended() ||
      calls_.size() >= (sender_.iteration_ended() ? 1 : name_pieces_under_way_max))
    return Instant::never();
  return sender_.iteration_ended() && completions_ > 0 ? progress_at_ + completion_interval
                                                       : progress_at_;
}

void NameTransfer::turn() {
  const Instant now = groups_.now().monotonic;
  if (now >= next_deadline() && !sender_.iteration_ended()) {
    if (Payload piece = sender_.next(piece_work_); !piece.empty()) send({std::move(piece)});
  }
  if (now < next_deadline() || !sender_.iteration_ended()) return;
  state::MergeNames completion{.completes = true};
  if (++completions_ <= completions_with_listeners) completion.listeners = listeners();
  send(std::move(completion));
}

// A node that subscribes later knows the target by the time that the control group has counted it.
std::vector<NodeId> NameTransfer::listeners() const {
  std::vector<NodeId> nodes;
  const node::Catalog* control = groups_.catalog();
  if (control == nullptr) return nodes;
  for (const auto& [session, counts] : control->subscriber_counts().by_session()) {
    if (const NodeId node = control->node_of(session); node && counts.size() > 0)
      nodes.push_back(node);
  }
  return nodes;
}

void NameTransfer::send(state::MergeNames piece) {
  const uint64_t number = ++last_call_;
  calls_[number] = send_operation(groups_, to_, std::move(piece), [this, number](Response bytes) {
    calls_.erase(number);
    progress_at_ = groups_.now().monotonic;
    const GroupReply<uint64_t> reply(std::move(bytes));
    if (reply.answer) {
      target_keeps_names_ = *reply.answer == 1;
    } else {
      error_ = "the target has not taken the records of ONCE and FENCE";
      if (is_error(reply.bytes)) error_.append(": ").append(state::error_text(reply.bytes.view()));
    }
  });
}

}  // namespace coterie::shard
