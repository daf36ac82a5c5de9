// See speculative_read.h.
#include "coterie/server/shard/router/speculative_read.h"

#include <algorithm>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/base/random.h"
#include "coterie/server/shard/router/lock_plan.h"
#include "coterie/server/shard/speculation/reply_parts.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::shard {

namespace {
// After the first snapshots, guessing finds what most requests lack. One that still needs other keys
// after the last, or explores for longer, is better served by locks.
constexpr unsigned guessing_snapshots = 2, snapshots_max = 8, explorations_max = 4'096;
}  // namespace

ReadStep SpeculativeRead::begin() {
  // Its other commands may need the groups that are not shown.
  if (!plan_.shown.empty()) return Outcome::with_locks();
  speculation_.reset();
  unguarded_.clear();
  wanted_.questions.clear();  // their groups may have changed
  const std::string no_guards = state::encode_guards({});
  std::vector<std::string_view> args;
  state::Scope scope;
  for (const Payload& bytes : plan_.requests) {
    const auto request = state::CommandView::trusted(bytes.view());
    request.args(args);
    scope.assign(state::command_table(), *state::command_by_number(request.command()), args);
    if (scope.keys.size() > routing_.locked_keys_max()) return Outcome::with_locks();
    for (const std::string_view key : scope.keys) wanted_.keys.emplace(key);
    reads_all_keys_ |= scope.everything;
    guards_ = scope.guards;
    if (!guards_.empty()) args[0] = no_guards;  // the groups check them
    unguarded_.push_back(with_arguments(request, args));
  }
  snapshots_ = 0;
  return take_snapshot();
}

ReadMethod::Parts SpeculativeRead::parts_for(const Wanted& wanted) const {
  Parts parts;
  for (const std::string& key : wanted.keys)
    parts[routing_.owner_of_key(key)].request.keys.push_back(key);
  for (const std::string& key : wanted.whole_keys)
    parts[routing_.owner_of_key(key)].request.whole_keys.push_back(key);
  for (const auto& [hash, question] : wanted.questions) parts[question.group];
  for (auto& [group, part] : parts) {
    state::ReadPart& request = part.request;
    request.fetch_bytes = small_key_bytes(routing_.control(), wanted.keys.size());
    request.whole_bytes = request.reply_bytes_max = fetched_bytes_max(routing_.control());
    PayloadBuilder commands;
    uint32_t position = 0;
    for (const auto& [hash, question] : wanted.questions) {
      if (question.group != group) continue;
      commands.append(question.command.view());
      if (question.crossing) request.crossings.push_back({position, question.crossing->lent});
      ++position;
    }
    request.commands = commands.take();
  }
  return parts;
}

ReadStep SpeculativeRead::take_snapshot() {
  if (++snapshots_ > (unguarded_.size() > 1 ? 1 : snapshots_max)) return Outcome::with_locks();
  speculation_.reset();
  explores_ = false;
  Parts parts = parts_for(wanted_);
  if (reads_all_keys_) {
    for (const GroupId group : all_groups())
      parts[group].request.extent = state::ReadPart::Extent::all_keys;
  }
  std::map<GroupId, std::vector<state::Guard>> guards;
  for (const state::Guard& guard : guards_)
    guards[routing_.owner_of_key(guard.key)].push_back(guard);
  for (const auto& [group, own] : guards)
    parts[group].request.guards = Payload::copy_of(state::encode_guards(own));
  return read_step::AskGroups{std::move(parts), Moment::common_with_time,
                              state::working_bytes(routing_.control())};
}

// The replies may be too large only together.
Run::Outcome SpeculativeRead::outcome_of(Failure failure, const Reply& error) const {
  return failure == Failure::rejected ? Outcome::with_locks() : Outcome::failed(failure, error);
}

ReadStep SpeculativeRead::join(const Parts& parts) {
  for (const auto& [group, part] : parts) {
    if (part.answer.contents.guards_in_doubt)
      return Outcome{{reply_error(state::guard_in_doubt_error)}};
    if (!part.answer.contents.guards_hold) return Outcome{{null_array()}};
  }
  if (!explores_) begin_speculation(parts);
  return learn(parts) ? continue_speculation() : Outcome::with_locks();
}

void SpeculativeRead::begin_speculation(const Parts& parts) {
  const state::CommandDefinition& command =
      *state::command_by_number(state::CommandView::trusted(unguarded_[0].view()).command());
  known_ = {};
  answers_.clear();
  known_.seed = mix_seed(routing_.options.run, plan_.tickets[0]);
  // An owner executes PFCOUNT only from its log, so its values are fetched.
  known_.owners_keep_speculations =
      command.reach != state::Reach::keys || command.kind != state::CommandClass::write;
  int64_t told_us = 0;
  for (const auto& [group, part] : parts) {
    const state::PartAnswer& answer = part.answer;
    known_.time_ms = std::max(known_.time_ms, answer.time_ms);
    known_.estimated_ms = std::max(known_.estimated_ms, answer.estimated_ms);
    told_us = std::max(told_us, answer.told_us);
    known_.revision = std::max(known_.revision, answer.mark.revision);
    if (part.request.extent != state::ReadPart::Extent::keys)
      known_.whole_groups[group] = answer.owned;
    if (!plan_.blocking) continue;
    absent_.time_ms = std::max(known_.time_ms, known_.estimated_ms);
    for (const std::string& key : part.request.keys)
      absent_.keys[key] = {group, answer.mark.revision.value | state::seen_absent};
  }
  // A script that makes a key or a range of TIME must find the same one with the next snapshot.
  if (snapshots_ == 1) begun_ms_ = known_.estimated_ms;
  // One less, because a read is told the present time, and not the next.
  known_.told_us = std::max(told_us, state::in_microseconds(begun_ms_)) - 1;
  speculation_ = std::make_unique<ResumableSpeculation>(routing_.parked_fibers, known_, unguarded_,
                                                        routing_.reporting(false));
}

// False: it is too much.
bool SpeculativeRead::learn(const Parts& parts) {
  for (const auto& [group, part] : parts) {
    const state::PartAnswer::Contents& contents = part.answer.contents;
    if (!contents.whole.large.empty()) return false;
    known_.learn(group, known_.revision, part.request.keys, contents.fetched);
    known_.learn(group, known_.revision, part.request.whole_keys, contents.whole);
    known_.fetched_bytes += contents.replies.size();
    routing_.counters.fetched_bytes +=
        contents.fetched.records.size() + contents.whole.records.size();
    size_t position = 0;
    for (const auto& [hash, question] : (explores_ ? missing_ : wanted_).questions) {
      if (question.group != group) continue;
      const Reply reply = contents.reply(position++);
      answers_[hash] = question.crossing ? state::encode_answer(state::Crossed{reply}) : reply;
    }
  }
  return known_.fetched_bytes <= fetched_bytes_max(routing_.control());
}

// Gives the speculation the answers that are there, and notes the rest. False: it does more than read keys.
bool SpeculativeRead::note_missing(const Speculated& speculated) {
  missing_ = {speculated.unknown_keys, speculated.whole_values, {}};
  std::vector<std::string_view> args;
  for (const auto& [group, owner_speculation] : speculated.owner_speculations) {
    for (uint32_t i = 0; i < owner_speculation.steps.size(); ++i) {
      const auto* step = std::get_if<state::CommandStep>(&owner_speculation.steps[i]);
      if (step == nullptr) return false;
      const auto view = state::CommandView::trusted(step->command.view());
      const state::CommandDefinition& command = *state::command_by_number(view.command());
      view.args(args);
      if (class_of_request(command, args) != state::CommandClass::read) return false;
      const bool is_random = (command.tips & state::tip_nondeterministic_output) != 0;
      uint64_t hash = hash_of(view.bytes(), mix_seed(group.value, is_random ? step->chance : 0));
      Question question{group, step->command, {}};
      if (const auto found =
              std::ranges::find(owner_speculation.crossings, i, &state::Crossing::position);
          found != owner_speculation.crossings.end()) {
        question.crossing = *found;
        hash = hash_of(found->lent.view(), hash);
      }
      if (const auto answer = answers_.find(hash); answer != answers_.end()) {
        known_.tried[owner_speculation.hashes[i]] = answer->second;
      } else {
        missing_.questions.emplace(hash, std::move(question));
      }
    }
  }
  return !speculated.outgrown && !speculated.needs_control && speculated.steps.empty();
}

ReadStep SpeculativeRead::continue_speculation() {
  Speculated speculated;
  do {
    speculated = speculation_->advance(routing_.control());
    if (speculation_->is_computing() || !note_missing(speculated)) return Outcome::with_locks();
    if (speculated.is_complete()) return explores_ ? take_snapshot() : finish(speculated);
  } while (!speculated.owner_speculations.empty() && missing_.questions.empty());
  const bool guesses = snapshots_ <= guessing_snapshots || speculated.needs_all;
  if (speculation_->is_suspended() &&
      (guesses || !speculation_->decide_to_wait(routing_.control(), false))) {
    speculated = speculation_->guess();
    if (!note_missing(speculated)) return Outcome::with_locks();
  }
  reads_all_keys_ |= speculated.needs_all;
  wanted_.keys.insert(missing_.keys.begin(), missing_.keys.end());
  wanted_.whole_keys.insert(missing_.whole_keys.begin(), missing_.whole_keys.end());
  wanted_.questions.insert(missing_.questions.begin(), missing_.questions.end());
  // Only a transaction learns whether the nodes have room for more.
  if (known_.bytes_of(wanted_.whole_keys) > 2 * state::working_bytes(routing_.control()))
    return Outcome::with_locks();
  if (guesses || speculated.needs_all) return take_snapshot();
  if (++explorations_ > explorations_max) return Outcome::with_locks();
  explores_ = true;
  return read_step::AskGroups{parts_for(missing_), Moment::of_each_group,
                              state::working_bytes(routing_.control())};
}

ReadStep SpeculativeRead::finish(const Speculated& speculated) {
  if (node::ClientSink* clients = routing_.options.clients;
      clients != nullptr && plan_.counted.empty()) {
    for (const CallTrace& trace : speculated.traces)
      replay(trace, plan_.tickets[trace.number - 1], clients->observer(), clients->key_activity());
  }
  return Outcome{.replies = speculated.replies,
                 .seen = plan_.blocking ? std::make_shared<const SeenKeys>(absent_) : nullptr};
}

}  // namespace coterie::shard
