// See earlier_writes.h.
#include "coterie/server/shard/router/earlier_writes.h"

#include <utility>

#include <fmt/format.h>

#include "coterie/server/shard/router/routing.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

void EarlierWrites::await(std::span<const GroupId> asked, Instant deadline, Done done) {
  const auto wait =
      std::make_shared<Wait>(Wait{asked.size(), deadline, groups_.busy_time(), std::move(done)});
  for (const GroupId group : asked) ask({wait, group});
}

void EarlierWrites::ask(Question question) {
  const Payload bytes = state::encode(state::Speculate{.id = {}, .lists_outboxes = true});
  const std::string_view argument = bytes.view();
  const GroupId group = question.group;
  groups_.read(
      group,
      {.command = state::command_by_number(state::number::speculate), .args = {&argument, 1}},
      [this, asked = std::move(question)](const Response& reply) { on_answer(asked, reply); });
}

// A group that has no catalog yet, or has been removed, refuses the question, and has no locks either.
void EarlierWrites::on_answer(Question question, const Response& reply) {
  Wait& wait = *question.wait;
  if (!wait.done) return;
  const auto end = [&](Reply outcome) { std::exchange(wait.done, nullptr)(std::move(outcome)); };
  const GroupReply<state::Speculated> got(reply);
  if (is_error(reply) && got.failure != Failure::withdrawn)
    return end(not_executed_because_of(reply));
  const state::Speculated answer = got.answer.value_or(state::Speculated());
  const uint64_t arrival = question.clock.value_or(answer.clock);
  if (answer.oldest_lock == 0 || answer.oldest_lock > arrival) {
    if (--wait.missing == 0) end(reply_ok());
    return;
  }
  const Instant now = groups_.now().monotonic;
  if (now >= wait.deadline + (groups_.busy_time() - wait.busy_before) +
                 groups_.slow_sync() * syncs_of_a_request) {
    return end(not_executed(fmt::format(
        "a transaction has locked keys in group {}, and has not ended", question.group)));
  }
  question.clock = arrival;
  const Instant again = now + Routing::backoff(question.tries++);
  paused_.emplace(again, std::move(question));
}

void EarlierWrites::turn(Instant now) {
  while (next_deadline() <= now) ask(std::move(paused_.extract(paused_.begin()).mapped()));
}

}  // namespace coterie::shard
