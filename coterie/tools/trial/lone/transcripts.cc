// See transcripts.h.
#include "coterie/tools/trial/lone/transcripts.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/lone/transcript_client.h"

namespace coterie::trial::lone {

namespace {

bool needs_only_state(const DialogueStep& step) {
  const state::CommandDefinition* command = command_named(step.words);
  return command != nullptr && command->run != nullptr &&
         command->family <= state::Family::scripting &&
         !std::ranges::contains(step.words, "WITHCURSOR") &&
         !std::ranges::contains(step.words, ";");  // it would divide the request
}

Wrong hold_transcript(const Dialogue& transcript, Random& random) {
  // Restarts must not show, but they would cover up what is wrong only until the next one.
  const double restarts = random.chance(0.3)                       ? 0
                          : transcript.steps[0].words[0] == "ANEW" ? 0.6
                                                                   : 0.1;
  // The visitors' dialogues expect no events, and their connections need no sessions of their own.
  const bool is_of_visitors = transcript.keeps_data || transcript.only_on_tours;
  TranscriptClient client(random.next(), !is_of_visitors);
  for (const DialogueStep& step : transcript.steps) {
    const std::string got =
        client.ask(NodeId(is_of_visitors ? 1 : step.connection + 1), step.words);
    Wrong wrong = client.stir();
    if (!wrong && random.chance(restarts)) wrong = client.restart();
    if (wrong)
      return fmt::format("{} after {}, in the transcript '{}'", *wrong, step.words[0],
                         transcript.name);
    if (!matches_pattern(in_printable_bytes(step.pattern), got))
      return fmt::format("{} is answered {:.300} instead of {:.300}, in the transcript '{}'",
                         describe(workload::model::Command{0, "", step.words}).substr(1), got,
                         step.pattern, transcript.name);
  }
  return {};
}

}  // namespace

Wrong wrong_transcript(Random& random) {
  static const std::vector<Dialogue> all = [] {
    std::vector<Dialogue> read;
    for (const std::string_view text :
         {string_transcripts, key_transcripts, collection_transcripts, sorted_set_transcripts,
          stream_transcripts, script_transcripts, payload_transcripts, setting_transcripts,
          timed_transcripts, rare_transcripts, operator_transcripts, limit_transcripts})
      read.append_range(read_dialogues(text));
    for (const std::string_view text : {aggregation_dialogues, document_dialogues, json_dialogues,
                                        query_dialogues, vector_dialogues}) {
      for (Dialogue& one : read_dialogues(text)) {
        if (std::ranges::all_of(one.steps, needs_only_state)) read.push_back(std::move(one));
      }
    }
    return read;
  }();
  constexpr size_t parts = 5;
  for (size_t i = random.below(parts); i < all.size(); i += parts) {
    if (auto wrong = hold_transcript(all[i], random)) return wrong;
  }
  return {};
}

}  // namespace coterie::trial::lone
