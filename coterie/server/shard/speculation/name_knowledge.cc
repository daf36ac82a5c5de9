// See name_knowledge.h.
#include "coterie/server/shard/speculation/name_knowledge.h"

#include <utility>

#include "coterie/server/state/sharding/name_operations.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::shard {

// The executor refuses a malformed number before it looks at any record.
state::NameQuestion question_of(const state::Scope::Wrapper& wrapper, uint32_t user) {
  uint64_t number = 0;
  if (!wrapper.is_once || !state::parse_unsigned(wrapper.number, number))
    return {false, std::string(wrapper.name)};
  std::string room;
  const std::string_view client =
      state::once_name_of(user, wrapper.name, first_level_of(Feature::baseline), room);
  return {true, std::string(client), number};
}

void NameKnowledge::add(const state::Scope& scope, uint32_t user) {
  for (const state::Scope::Wrapper& wrapper : scope.wrappers)
    records_.emplace(question_of(wrapper, user), Record{std::string(wrapper.key)});
}

// The lock on its key protects a record from all but seals.
void NameKnowledge::ask(std::map<GroupId, state::Lock>& locks,
                        const std::function<GroupId(std::string_view key)>& owner_of) {
  for (auto& [question, record] : records_) {
    record.group = owner_of(record.key);
    state::Lock& lock = locks[record.group];
    lock.questions.push_back(question);
    lock.names.push_back(question.is_once
                             ? state::lock_name_of_number(question.name, question.number)
                             : state::lock_name_of_resource(question.name));
  }
}

void NameKnowledge::learn(GroupId group, const state::Locked& locked) {
  auto answer = locked.name_answers.begin();
  for (auto& [question, record] : records_) {
    if (record.group == group && answer != locked.name_answers.end()) record.answer = *answer++;
  }
}

void NameKnowledge::assume_in(state::StateData& scratch) const {
  for (const auto& [question, record] : records_)
    state::assume_answer(scratch, question, record.answer);
}

GroupId NameKnowledge::group_of(const state::Step& step) const {
  auto found = records_.end();
  if (const auto* once = std::get_if<state::OnceStep>(&step)) {
    found = records_.find({true, once->client, once->number});
  } else if (const auto* fence = std::get_if<state::FenceStep>(&step)) {
    found = records_.find({false, fence->resource});
  }
  return found == records_.end() ? GroupId() : found->second.group;
}

}  // namespace coterie::shard
