// See search_run.h.
#include "coterie/server/shard/router/search_run.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/state.h"

namespace coterie::shard {

void SearchRun::begin() {
  const auto request = state::CommandView::trusted(plan_.requests[0].view());
  std::vector<std::string_view> args;
  request.args(args);
  gathering_.emplace(control().data(), *state::command_by_number(request.command()), request.db(),
                     args);
  catalog_ = routing_.coordinator.catalog();
  ask_groups();
}

void SearchRun::ask_groups() {
  constexpr unsigned questions_max = 5;  // then a transaction does it
  if (++questions_ > questions_max) return end({{}, {}, false, true});
  search_ = mix_seed(routing_.groups.self().value, plan_.tickets[0]) | 1;
  ++moments_;
  const Payload question = gathering_->question(search_);
  const std::string_view args[] = {question.view()};
  PayloadBuilder command;
  state::encode_command(command, state::search::search_part_number, 0, args);
  const state::ReadPart request{.commands = command.take(),
                                .reply_bytes_max = state::working_bytes(control().data()),
                                .extent = state::ReadPart::Extent::all_keys};
  Parts parts;
  for (const GroupId group : all_groups()) parts[group].request = request;
  read(std::move(parts), Moment::common_with_time);
}

void SearchRun::on_answers(const Parts& parts) {
  if (catalog_ != routing_.coordinator.catalog()) return begin();
  ++moments_;
  answers_.clear();
  copies_.clear();
  for (const auto& [group, part] : parts) {
    const std::string_view answer = answers_.emplace_back(part.answer.contents.reply(0)).view();
    if (answer.starts_with(':'))
      copies_.push_back(
          {group, part.way, std::string(answer.substr(1, answer.size() - 3)), answers_.size() - 1});
  }
  copies_.empty() ? join_answers() : ask_copies();
}

void SearchRun::ask_copies() {
  const Payload question = gathering_->question(search_);
  awaited_ = copies_.size();
  for (const Copy& copy : copies_) {
    const std::string_view args[] = {question.view(), copy.applied};
    GroupRead call = copy.way;
    call.command = state::command_by_number(state::search::search_copy_number);
    call.args = args;
    routing_.groups.read(copy.group, call,
                         guarded([this, at = copy.answer, asked = moments_](Reply reply) {
                           if (asked != moments_) return;
                           answers_[at] = std::move(reply);
                           if (--awaited_ > 0) return;
                           const auto is_answer = [](const Reply& one) {
                             return one.view().starts_with('$') || one.view().starts_with("-ERR") ||
                                    one.view().starts_with("-OOM");
                           };
                           std::ranges::all_of(answers_, is_answer) ? join_answers() : begin();
                         }));
  }
}

void SearchRun::join_answers() {
  if (!gathering_->take(answers_))
    return copies_.size() == answers_.size() ? ask_copies() : ask_groups();
  answers_.clear();
  work();
}

void SearchRun::work() {
  constexpr int64_t work_of_a_turn = 10'000;
  const std::optional<Reply> reply = gathering_->join(work_of_a_turn);
  if (!reply) return work_later();
  std::vector<std::string_view> args;
  state::CommandView::trusted(plan_.requests[0].view()).args(args);
  end({{report(0, args, *reply)}});
}

}  // namespace coterie::shard
