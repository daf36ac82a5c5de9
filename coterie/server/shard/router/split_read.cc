// See split_read.h.
#include "coterie/server/shard/router/split_read.h"

#include <algorithm>
#include <utility>

#include "coterie/base/random.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/shard/speculation/split_commands.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::shard {

namespace {

// Of one group. Larger replies are made one by one, as fast as their client takes them.
constexpr uint64_t pipeline_reply_bytes_max = 1u << 20;
// A run cannot be recalled when its client falls behind, so those of many clients must fit together.
constexpr uint64_t pipelines_in_working_memory = 64;

const state::CommandDefinition& command_of_read(const Payload& request) {
  return *state::command_by_number(state::CommandView::trusted(request.view()).command());
}

bool is_split_by_key(const state::CommandDefinition& command) {
  using enum state::Split;
  return command.split == sum || command.split == array || command.split == streams;
}

}  // namespace

bool SplitRead::can_carry(const Request& request, Routing& routing) {
  const state::CommandDefinition& command = *request.command;
  if (!request.only_reads() || command.kind == state::CommandClass::write) return false;
  if (command.reach == state::Reach::everything) return true;
  return command.reach == state::Reach::keys &&
         (is_split_by_key(command) || request.group(routing) ||
          (request.other_slots.empty() && !command.has(state::trait_looks_keys_up)));
}

uint64_t SplitRead::reply_limit() const {
  const uint64_t bytes = state::working_bytes(routing_.control());
  return plan_.requests.size() > 1
             ? std::min(bytes / pipelines_in_working_memory, pipeline_reply_bytes_max)
             : bytes;
}

ReadStep SplitRead::begin() {
  if (command_of_read(plan_.requests[0]).reach != state::Reach::everything) return read_keys();
  if (plan_.stale && plan_.bounds == nullptr) return read_all_groups();
  return read_step::AwaitWrites{};
}

// REQUIRES: `args_` are those of the request
Reply SplitRead::visit_pieces(size_t request, const Visit& visit) {
  if (!is_split_[request]) return visit(args_);
  const state::CommandDefinition& command = command_of_read(plan_.requests[request]);
  return run_in_parts(command, args_,
                      [&](const auto& words) { return visit(Args(words).subspan(1)); })
      .value_or(Reply());
}

ReadStep SplitRead::read_keys() {
  struct Commands {
    PayloadBuilder bytes = PayloadBuilder(256);
    size_t count = 0;
  };
  std::map<GroupId, Commands> commands;
  Parts parts;
  places_.clear();
  is_split_.assign(plan_.requests.size(), false);
  const bool is_tracked = routing_.is_tracked(plan_.tickets) && plan_.requests.size() > 1;
  std::vector<std::string_view> keys;
  size_t request = 0;
  // 0: its keys are in several groups.
  const auto owner_of = [&](Args args) {
    keys.clear();
    state::add_named_keys(command_of_read(plan_.requests[request]), args, keys);
    const GroupId owner = keys.empty() ? routing_.owner_of(0) : routing_.owner_of_key(keys[0]);
    for (size_t i = 1; i < keys.size(); ++i) {
      if (routing_.owner_of_key(keys[i]) != owner) return GroupId();
    }
    return owner;
  };
  const auto add = [&](GroupId group, Args args) {
    const auto view = state::CommandView::trusted(plan_.requests[request].view());
    Commands& own = commands[group];
    state::encode_command(own.bytes, view.command(), view.db(), args);
    places_.push_back({group, own.count++});
    if (is_tracked) parts[group].request.positions.push_back(static_cast<uint16_t>(request));
  };
  Moment moment = Moment::common;
  for (; request < plan_.requests.size(); ++request) {
    state::CommandView::trusted(plan_.requests[request].view()).args(args_);
    if (const GroupId owner = owner_of(args_)) {
      add(owner, args_);
      continue;
    }
    // It is enough for WATCH that each key is watched from some moment before the reply.
    const bool watches =
        command_of_read(plan_.requests[request]).number == state::number::revisions;
    moment = watches ? Moment::of_each_group : Moment::common_with_time;
    is_split_[request] = true;
    const Reply joined =
        visit_pieces(request, [&](Args args) { return add(owner_of(args), args), reply_ok(); });
    if (joined.empty()) return Outcome::with_locks();  // a move has divided its keys
  }
  // The control group does not report for which request it has read a key.
  if (is_tracked && commands.contains(state::control_group)) return Outcome::one_by_one();
  for (auto& [group, own] : commands) {
    state::ReadPart& part = parts[group].request;
    part.commands = own.bytes.take();
    part.reply_bytes_max = reply_limit();
  }
  return read_step::AskGroups{std::move(parts), moment,
                              plan_.requests.size() > 1 ? 0 : reply_limit()};
}

ReadStep SplitRead::read_all_groups() {
  PayloadBuilder commands;
  commands.append(plan_.requests[0].view());
  if (command_of_read(plan_.requests[0]).split == state::Split::random_group) {
    state::encode_command(commands, state::find_command("dbsize")->number,
                          state::CommandView::trusted(plan_.requests[0].view()).db(), Args());
  }
  const state::ReadPart request{.commands = commands.take(),
                                .reply_bytes_max = reply_limit(),
                                .extent = state::ReadPart::Extent::all_slots};
  Parts parts;
  for (const GroupId group : all_groups()) parts[group].request = request;
  return read_step::AskGroups{std::move(parts), Moment::of_each_group, reply_limit()};
}

// For RANDOMKEY, a group is drawn by its number of keys.
Reply SplitRead::join_groups(const Parts& parts) const {
  const state::Split split = command_of_read(plan_.requests[0]).split;
  const bool draws = split == state::Split::random_group;
  const uint64_t chance = mix_seed(routing_.options.run, plan_.tickets[0]);
  Reply drawn;
  uint64_t sum = 0;
  for (const auto& [group, part] : parts) {
    Reply reply = part.answer.contents.reply(0);
    if (is_error(reply)) return reply;
    const auto here =
        static_cast<uint64_t>(leading_number(draws ? part.answer.contents.reply(1) : reply));
    sum += here;
    if (sum == 0 || mix_seed(chance, group.value) % sum < here) drawn = std::move(reply);
  }
  if (split != state::Split::array) return draws ? drawn : reply_integer(static_cast<int64_t>(sum));
  ReplyBuilder all(64, reply_limit());
  all.array(sum);
  for (const auto& [group, part] : parts) all.raw(after_first_line(part.answer.contents.reply(0)));
  return all.take();
}

ReadStep SplitRead::join(const Parts& parts) {
  auto place = places_.begin();
  const Visit take = [&](Args /*args*/) {
    const Place& next = *place++;
    return parts.at(next.group).answer.contents.reply(next.command);
  };
  Outcome outcome;
  outcome.replies.reserve(plan_.requests.size());
  for (size_t request = 0; request < plan_.requests.size(); ++request) {
    state::CommandView::trusted(plan_.requests[request].view()).args(args_);
    Reply reply = places_.empty() ? join_groups(parts) : visit_pieces(request, take);
    const bool has_skipped_places = is_error(reply) && !places_.empty() && is_split_[request];
    outcome.replies.push_back(report(request, args_, std::move(reply)));
    if (has_skipped_places) break;
  }
  node::ClientSink* clients = routing_.options.clients;
  if (state::Activity* activity = clients != nullptr ? clients->key_activity() : nullptr) {
    for (const auto& [group, part] : parts) {
      activity->counters.hits += part.answer.contents.hits;
      activity->counters.misses += part.answer.contents.misses;
    }
  }
  return outcome;
}

}  // namespace coterie::shard
