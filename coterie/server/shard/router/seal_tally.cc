// See seal_tally.h.
#include "coterie/server/shard/router/seal_tally.h"

#include <algorithm>
#include <utility>

#include "coterie/server/shard/rehearsal/name_knowledge.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/requests/name_records.h"

namespace coterie::shard {

namespace {

// A stored reply settles the matter. Otherwise one group that cannot tell, or cannot seal, outweighs
// those that have sealed the number.
int weight_of_sealed(const Response& reply) {
  if (state::is_reply_of_seal(reply)) return 0;
  return reply.view().starts_with("-ONCE") || reply.view().starts_with("-OOM ") ? 1 : 2;
}

}  // namespace

SealTally::SealTally(std::span<const Payload> requests) {
  state::Scope scope;
  std::vector<std::string_view> args;
  for (const Payload& bytes : requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    request.args(args);
    scope.assign(state::command_table(), *state::command_by_number(request.command()), args);
    state::NameQuestion question = question_of(scope.wrappers.at(0), request.caller().user);
    replies_.push_back(Payload::copy_of(scope.seal));
    numbers_.push_back({std::move(question.name), question.number, replies_.back()});
  }
}

void SealTally::take_sealed(const GroupReply<state::Sealed>& reply) {
  if (reply.failure == Failure::disks_full)
    failure_ = Run::Outcome::failed(reply.failure, static_cast<const Reply&>(reply.bytes));
  const std::optional<state::Sealed>& sealed = reply.answer;
  if (!sealed || sealed->replies.size() != replies_.size()) return;
  sealed_ |= state::slot_set_of(sealed->slots);
  for (size_t i = 0; i < replies_.size(); ++i) {
    if (weight_of_sealed(sealed->replies[i]) >= weight_of_sealed(replies_[i]))
      replies_[i] = sealed->replies[i];
  }
}

void SealTally::take_voided(const GroupReply<uint64_t>& reply, Run::Outcome timeout) {
  if (sealed_.all()) return;
  if (reply.answer != uint64_t{1}) {
    failure_ = std::move(timeout);
    return;
  }
  sealed_.set();
  std::ranges::replace_if(replies_, state::is_reply_of_seal,
                          reply_error(state::once_expired_error));
}

std::optional<Run::Outcome> SealTally::outcome() const {
  if (is_complete()) return Run::Outcome{replies_};
  return failure_;
}

}  // namespace coterie::shard
