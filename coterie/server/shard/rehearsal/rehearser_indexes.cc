// See rehearser.h: the commands of search. The scratch state has the definitions of the indexes, and no documents.
#include <utility>

#include "coterie/server/shard/rehearsal/rehearser.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/search/index.h"

namespace coterie::shard {

Reply Rehearser::gather_findings(const Call& call) {
  state::search::Gathering gathering(scratch_, call.command, call.db, call.args);
  // The second question has the right statistics, unless answers are guessed.
  for (int questions = 0; questions < 2; ++questions) {
    const Payload question = gathering.question();
    const std::string_view args[] = {question.view()};
    std::vector<Reply> answers;
    answers.reserve(known_.whole_groups.size());
    for (const auto& [group, slots] : known_.whole_groups)
      answers.push_back(read_at_owner(
          {call.outer, *state::command_by_number(state::search::search_part_number), args}, group));
    if (gathering.take(answers)) return gathering.join(INT64_MAX).value_or(Reply());
  }
  return reply_error("TRYAGAIN the keys have changed during the search");
}

// Only the catalog changes the definitions of a data group, so the control group gets a step of its own.
Reply Rehearser::change_all_keys(const Call& call) {
  const std::vector<state::search::Index> indexes = scratch_.keyspace.empty_indexes();
  const bool drops_index = call.command.split == state::Split::documents;
  const Revision before = scratch_.revision;
  const auto note_everywhere = [&](const Call& step) {
    for (const auto& [group, slots] : known_.whole_groups) note_command(group, step, before);
    scratch_.revision = before.next();
    changed_all_keys_ = true;
  };
  Reply reply = run_here(call);
  if (is_error(reply)) return reply;
  if (!drops_index) note_everywhere(call);
  for (const state::search::Index& index : indexes) {
    if (scratch_.keyspace.find_index(index.schema->name()) != nullptr) continue;
    const std::vector<std::string_view> words(index.schema->words.begin(),
                                              index.schema->words.end());
    if (drops_index && state::search::deletes_documents(call.args))
      note_everywhere(
          {call.outer, *state::command_by_number(state::search::delete_documents_number), words});
    note_control_command(*state::command_by_number(state::search::forget_index_number),
                         Args(words).first(1));
  }
  return reply;
}

}  // namespace coterie::shard
