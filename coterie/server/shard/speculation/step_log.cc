// See step_log.h.
#include "coterie/server/shard/speculation/step_log.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/base/random.h"

namespace coterie::shard {

uint64_t StepLog::hash_of_next(GroupId group, std::string_view bytes, uint64_t salt) const {
  const auto found = groups_.find(group);
  const bool is_first = found == groups_.end() || found->second.steps.empty();
  return hash_of(bytes, mix_seed(is_first ? group.value : found->second.steps.back().hash, salt));
}

StepLog::Noted& StepLog::note(GroupId group, state::Step step, std::string_view bytes,
                              uint64_t salt) {
  constexpr uint64_t bytes_of_any_step = 64;
  const uint64_t hash = hash_of_next(group, bytes, salt), size = bytes.size() + bytes_of_any_step;
  order_.push_back(group);
  bytes_ += size;
  return groups_[group].steps.emplace_back(Noted{std::move(step), hash, size});
}

void StepLog::keep(size_t count) {
  COTERIE_ASSERT(!guessing_ && questions_.empty());
  for (; order_.size() > count; order_.pop_back()) {
    std::vector<Noted>& steps = groups_[order_.back()].steps;
    bytes_ -= steps.back().bytes;
    steps.pop_back();
  }
}

void StepLog::ask(GroupId group, Question question) {
  COTERIE_ASSERT(question.read || !groups_.at(group).steps.empty());
  const size_t after = groups_[group].steps.size() - (question.read ? 0 : 1);
  questions_[group].push_back({std::move(question), after, guessing_});
}

void StepLog::begin_guessing() {
  guessing_ = true;
  for (auto& [id, group] : groups_) group.certain = group.steps.size();
}

std::map<GroupId, OwnerSpeculation> StepLog::owner_speculations(const Knowledge& known) const {
  std::map<GroupId, OwnerSpeculation> all;
  for (const auto& [id, questions] : questions_) {
    const auto kept = known.kept.find(id);
    all[id] = owner_speculation(groups_.at(id), questions,
                                kept != known.kept.end() ? kept->second : KeptSnapshot());
  }
  return all;
}

OwnerSpeculation StepLog::owner_speculation(const OfGroup& group,
                                            const std::vector<Asked>& questions,
                                            KeptSnapshot kept) const {
  const size_t certain = guessing_ ? group.certain : group.steps.size();
  if (kept.steps == 0 || kept.steps > std::min(certain, questions[0].after) ||
      group.steps[kept.steps - 1].hash != kept.hash)
    kept = {};
  OwnerSpeculation made{
      .continues = kept.hash, .keeps = kept, .is_guessed = questions[0].is_guessed};
  size_t next = kept.steps;
  const auto add_next_step = [&](uint64_t hash) {
    const Noted& noted = group.steps[next++];
    made.steps.push_back(noted.step);
    made.hashes.push_back(hash);
    if (next > certain) return;
    made.keeps = {next, noted.hash};
    made.certain = static_cast<uint32_t>(made.steps.size());
  };
  for (const auto& [question, after, is_guessed] : questions) {
    while (next < after) add_next_step(0);
    if (question.crossing) {
      made.crossings.push_back(*question.crossing);
      made.crossings.back().position = static_cast<uint32_t>(made.steps.size());
    }
    if (question.read) {
      made.steps.emplace_back(*question.read);
      made.hashes.push_back(question.hash);
    } else {
      add_next_step(question.hash);
    }
    if (made.needed == 0) made.needed = static_cast<uint32_t>(made.steps.size());
  }
  return made;
}

void StepLog::move_steps_to(Speculated& result, int64_t time_ms) {
  COTERIE_ASSERT(!guessing_ && questions_.empty());
  for (auto& [id, group] : groups_) {
    for (Noted& noted : group.steps) {
      auto* command = std::get_if<state::CommandStep>(&noted.step);
      if (command != nullptr && command->time_ms != 0) command->time_ms = time_ms;
      if (auto* change = std::get_if<state::ResultStep>(&noted.step)) change->time_ms = time_ms;
      result.steps[id].push_back(std::move(noted.step));
      if (noted.grows) result.growing.insert(id);
    }
  }
}

}  // namespace coterie::shard
