// See search_read.h.
#include "coterie/server/shard/router/search_read.h"

#include <string>
#include <utility>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"

namespace coterie::shard {

namespace {

// Otherwise it has the findings, or an error that another try would meet again.
bool has_missed_snapshot(const RoutedReply& reply) {
  if (reply.failure == Failure::none) return reply.answer || is_null(reply.bytes);
  return reply.failure != Failure::rejected && reply.failure != Failure::out_of_memory;
}

}  // namespace

ReadStep SearchRead::begin() {
  const auto request = state::CommandView::trusted(plan_.requests[0].view());
  std::vector<std::string_view> args;
  request.args(args);
  gathering_.emplace(routing_.control(), *state::command_by_number(request.command()), request.db(),
                     args, all_groups().size());
  catalog_ = routing_.coordinator.catalog();
  return ask_groups();
}

Payload SearchRead::question() {
  return gathering_->question(mix_seed(routing_.groups.self().value, plan_.tickets[0]) | 1);
}

ReadStep SearchRead::ask_groups() {
  constexpr unsigned questions_max = 5;  // then a transaction does it
  if (++questions_ > questions_max) return Outcome::with_locks();
  const Payload bytes = question();
  const std::string_view args[] = {bytes.view()};
  PayloadBuilder command;
  state::encode_command(command, state::search::search_part_number, 0, args);
  const state::ReadPart request{.commands = command.take(),
                                .reply_bytes_max = state::working_bytes(routing_.control()),
                                .extent = state::ReadPart::Extent::all_keys};
  Parts parts;
  for (const GroupId group : all_groups()) parts[group].request = request;
  return read_step::AskGroups{std::move(parts), Moment::common_with_time};
}

ReadStep SearchRead::join(const Parts& parts) {
  if (catalog_ != routing_.coordinator.catalog()) return begin();
  findings_.clear();
  snapshots_.clear();
  for (const auto& [group, part] : parts) {
    GroupReply<uint64_t> reply(part.answer.contents.reply(0));
    if (reply.answer) snapshots_[group] = *reply.answer;
    findings_[group] = std::move(reply.bytes);
  }
  return snapshots_.empty() ? gather() : ask_snapshots();
}

ReadStep SearchRead::ask_snapshots() {
  const std::string bytes(question().view());
  read_step::AskSnapshots step{state::command_by_number(state::search::search_copy_number)};
  for (const auto& [group, index] : snapshots_) step.args[group] = {bytes, std::to_string(index)};
  return step;
}

ReadStep SearchRead::resume(const Replies& replies) {
  for (const auto& [group, reply] : replies) {
    if (has_missed_snapshot(reply)) return begin();
    findings_.at(group) = static_cast<const Reply&>(reply.bytes);
  }
  return replies.empty() ? write_reply() : gather();
}

ReadStep SearchRead::gather() {
  std::vector<Reply> all;
  all.reserve(findings_.size());
  for (auto& [group, found] : findings_) all.push_back(std::exchange(found, {}));
  const uint64_t room = gathering_->room_of_group();
  if (!gathering_->take(all)) {
    // The groups that have ended their scans have given their snapshots up.
    const bool has_more_room = gathering_->room_of_group() > room;
    questions_ -= has_more_room ? 1 : 0;
    return snapshots_.size() == all.size() && !has_more_room ? ask_snapshots() : ask_groups();
  }
  all.clear();
  return write_reply();
}

ReadStep SearchRead::write_reply() {
  constexpr int64_t work_of_a_turn = 10'000;
  const std::optional<Reply> reply = gathering_->join(work_of_a_turn);
  if (!reply) return read_step::Yield{};
  std::vector<std::string_view> args;
  state::CommandView::trusted(plan_.requests[0].view()).args(args);
  return Outcome{{report(0, args, *reply)}};
}

}  // namespace coterie::shard
