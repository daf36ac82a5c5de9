// See free_space.h.
#include "coterie/server/node/replica/free_space.h"

#include <algorithm>
#include <bit>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/node/messages/disks_full.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"

namespace coterie::node {

namespace {

// So many segments hold the largest request twice.
constexpr uint64_t plenty_of_segments = 512;
// The sessions of all nodes share the room, and hear of its use with a delay.
constexpr uint64_t windows_in_room = 8;
constexpr uint64_t record_overhead_bytes = 1024;

DiskUse use_of_definition(const state::CommandDefinition* command) {
  if (command == nullptr || command->has(state::flag_denyoom)) return DiskUse::growth;
  if (command->has(state::trait_flushes_all_keys) || command->has(state::trait_flushes_database))
    return DiskUse::way_out;
  if (command->has(state::trait_needs_no_disk)) return DiskUse::read;
  if (command->kind == state::CommandClass::internal && command->run == nullptr)
    return DiskUse::growth;
  if (command->has(state::flag_write)) return DiskUse::deletion;
  const bool only_reads = command->kind != state::CommandClass::write ||
                          command->has(state::flag_readonly) ||
                          command->has(state::flag_keeps_data) || command->has(state::flag_pubsub);
  return only_reads ? DiskUse::read : DiskUse::growth;
}

// One encoding after the other.
DiskUse use_of_commands(std::string_view commands) {
  DiskUse use = commands.empty() ? DiskUse::read : DiskUse::way_out;
  while (!commands.empty() && use != DiskUse::growth) {
    const auto command = state::CommandView::check(commands);
    if (!command) return DiskUse::growth;
    use = std::min(use, disk_use_of(*command));
    commands.remove_prefix(command->size_bytes());
  }
  return use;
}

DiskUse use_of_step(const state::Step& step) {
  if (const auto* one = std::get_if<state::CommandStep>(&step))
    return use_of_commands(one->command.view());
  if (const auto* result = std::get_if<state::ResultStep>(&step))
    return result->record.empty() ? DiskUse::deletion : DiskUse::growth;
  if (const auto* rules = std::get_if<state::FeedRulesStep>(&step))
    return rules->drops ? DiskUse::deletion : DiskUse::growth;
  if (const auto* rehash = std::get_if<state::RehashStep>(&step))
    return rehash->import == 0 ? DiskUse::deletion : DiskUse::growth;
  const bool adds = std::holds_alternative<state::AdoptStep>(step) ||
                    std::holds_alternative<state::AppendStep>(step);
  return adds ? DiskUse::growth : DiskUse::deletion;
}

// A transaction across groups is judged at its commit. What ends one must always get through.
DiskUse use_of_operation(std::string_view bytes) {
  const auto operation = state::decode_request<state::Operation>(Payload::copy_of(bytes));
  if (!operation || std::holds_alternative<state::BeginImport>(*operation) ||
      std::holds_alternative<state::ImportRecords>(*operation))
    return DiskUse::growth;
  if (const auto* lock = std::get_if<state::Lock>(&*operation))
    return lock->all ? DiskUse::way_out : DiskUse::deletion;
  if (const auto* merge = std::get_if<state::MergeNames>(&*operation))
    return merge->records.empty() ? DiskUse::read : DiskUse::growth;
  if (std::holds_alternative<state::Await>(*operation) ||
      std::holds_alternative<state::Heard>(*operation) ||
      std::holds_alternative<state::Seal>(*operation) ||
      std::holds_alternative<state::VoidNumbers>(*operation))
    return DiskUse::read;
  DiskUse use = DiskUse::way_out;
  if (const auto* commit = std::get_if<state::Commit>(&*operation)) {
    for (const state::Step& step : commit->own.steps) use = std::min(use, use_of_step(step));
    for (const state::Part& part : commit->others) {
      for (const state::Step& step : part.steps) use = std::min(use, use_of_step(step));
    }
  }
  return use;
}

}  // namespace

FreeSpace FreeSpace::of(bool full, uint64_t log_bytes, uint64_t segment_bytes) {
  const uint64_t most = segment_bytes * plenty_of_segments;
  if (!full && log_bytes >= most) return {};
  log_bytes = std::min(log_bytes, most);
  const uint64_t unit = std::max<uint64_t>(std::bit_floor(log_bytes) / 8, 1);
  return {full, log_bytes / unit * unit, segment_bytes};
}

FreeSpace FreeSpace::heard(bool full, uint64_t told, uint64_t segment_bytes) {
  if (!full && told == 0) return {};
  return {full, told == 0 ? 0 : told - 1, segment_bytes};
}

std::string FreeSpace::advice() const {
  if (!absent) return "delete keys or make room";
  return fmt::format(
      "the witness keeps the log for node {0}. Start that node, or run `coterie member remove {0}`",
      absent);
}

DiskUse disk_use_of(const state::CommandView& command) {
  const uint16_t number = command.command();
  if ((number == state::number::exec || number == state::number::routed) && command.argc() == 2)
    return use_of_commands(command.arg(1));
  if (number == state::number::parallel_commit)
    return command.argc() == 2 ? use_of_commands(command.arg(1)) : DiskUse::way_out;
  if (number == state::number::shard_operation && command.argc() == 1)
    return use_of_operation(command.arg(0));
  const state::CommandDefinition* definition = state::command_by_number(number);
  if (definition == nullptr || !state::holds_a_command(*definition))
    return use_of_definition(definition);
  std::vector<std::string_view> words;
  command.args(words);
  words.insert(words.begin(), definition->name);
  return use_of_definition(
      state::innermost_request(state::command_table(), {definition, words}).command);
}

bool admits(const FreeSpace& space, DiskUse use, uint64_t request_bytes) {
  if (!space.is_limited()) return true;
  if (space.full && use == DiskUse::growth) return false;
  // A request that does not fit into the segments at hand leaves the rest of them unused.
  const uint64_t needed =
      request_bytes + std::min(request_bytes, space.segment_bytes * 2) + record_overhead_bytes;
  uint64_t kept = space.segment_bytes / 4;
  if (use == DiskUse::deletion) kept = space.segment_bytes / 16;
  if (use == DiskUse::way_out) kept = 0;
  return needed + kept <= space.log_bytes;
}

void fit_into_space(Session& session, const FreeSpace& space) {
  session.limit_window(space.log_bytes / windows_in_room + 1);
  if (admits(space, DiskUse::growth, session.pending_bytes())) return;
  const std::string error = space.absent
                                ? "DISKFULL the disks of a majority are full: " + space.advice()
                                : std::string(disks_full_error);
  session.refuse_unsent(error, [&](std::string_view request) {
    return !admits(space, DiskUse::growth, request.size()) &&
           !admits(space, disk_use_of(state::CommandView::trusted(request)), request.size());
  });
}

}  // namespace coterie::node
