// See transcripts.h.
#include "coterie/tools/trial/lone/transcripts.h"

#include <vector>

#include <fmt/format.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/lone/transcript_client.h"

namespace coterie::trial::lone {

namespace {

Wrong hold_transcript(const Dialogue& transcript, Random& random) {
  // Restarts must not show, but they would cover up what is wrong only until the next one.
  const double restarts = random.chance(0.3)                       ? 0
                          : transcript.steps[0].words[0] == "ANEW" ? 0.6
                                                                   : 0.1;
  TranscriptClient client;
  for (const DialogueStep& step : transcript.steps) {
    const std::string got = client.ask(NodeId(step.connection + 1), step.words);
    if (const Wrong wrong = random.chance(restarts) ? client.restart() : Wrong())
      return fmt::format("{} after {}, in the transcript '{}'", *wrong, step.words[0],
                         transcript.name);
    if (!matches_pattern(step.pattern, got))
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
          timed_transcripts})
      read.append_range(read_dialogues(text));
    for (const std::string_view text : {operator_transcripts, limit_transcripts})
      read.append_range(read_dialogues(text));
    return read;
  }();
  constexpr size_t parts = 5;
  for (size_t i = random.below(parts); i < all.size(); i += parts) {
    if (auto wrong = hold_transcript(all[i], random)) return wrong;
  }
  return {};
}

}  // namespace coterie::trial::lone
