// See search_run.h.
#include "coterie/server/shard/router/search_run.h"

#include <utility>
#include <vector>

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
  constexpr unsigned questions_max = 5;  // then a transaction keeps the statistics from changing
  if (++questions_ > questions_max) return end({{}, {}, false, true});
  const Payload question = gathering_->question();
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
  std::vector<Reply> answers;
  answers.reserve(parts.size());
  for (const auto& [group, part] : parts) answers.push_back(part.answer.contents.reply(0));
  const std::optional<Reply> reply = gathering_->take(answers);
  if (!reply) return ask_groups();
  std::vector<std::string_view> args;
  state::CommandView::trusted(plan_.requests[0].view()).args(args);
  end({{report(0, args, *reply)}});
}

}  // namespace coterie::shard
