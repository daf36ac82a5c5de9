// See transcripts.h.
#include "coterie/tools/trial/lone/transcripts.h"

#include <algorithm>
#include <cstdlib>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/clients/dialogue.h"

namespace coterie::trial::lone {

namespace {

std::string shown_with_events(const state::ApplyEffects& effects) {
  std::string text = resp::describe(as_received(effects.replies[0].reply.view())), shown;
  std::string_view separator = " / ";
  for (const state::Published& one : effects.published) {
    const std::string_view channel = one.channel.view(), start = "__keyevent@";
    if (!channel.starts_with(start)) continue;
    const size_t end = channel.find("__:");
    const std::string_view db = channel.substr(start.size(), end - start.size());
    text += fmt::format("{}{}{}{} {}", std::exchange(separator, ", "), channel.substr(end + 3),
                        db == "0" ? "" : "@", db == "0" ? "" : db, one.message.view());
  }
  for (const char byte : text) {
    shown += byte >= ' ' && byte <= '~' ? std::string(1, byte)
                                        : fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
  }
  return shown;
}

std::string request_in_transcript(const Words& words, size_t db) {
  if (words[0] != "CONFIG") return request_of(words, db);
  return internal_request(state::number::configure, {words.begin() + 2, words.end()});
}

class TranscriptClient {
 public:
  TranscriptClient() { ask({"CONFIG", "SET", "notify-keyspace-events", "EA"}); }

  std::string ask(const Words& words) {
    if (words[0] == "SELECT") return db_ = number_in(words), "OK";
    if (words[0] == "LATER") return now_ms_ += static_cast<int64_t>(number_in(words)), "OK";
    if (words[0] == "REPEAT") return repeat(number_in(words), {words.begin() + 2, words.end()});
    const std::string request = request_in_transcript(words, db_);
    state::ApplyEffects effects;
    state_.apply(entry_for(state_, now_ms_, {&request, 1}), effects);
    return effects.replies.empty() ? "with no reply" : shown_with_events(effects);
  }

 private:
  static size_t number_in(const Words& words) {
    return std::strtoul(words[1].c_str(), nullptr, 10);
  }

  std::string repeat(size_t times, const Words& pattern) {
    std::string last;
    for (size_t turn = 1; turn <= times; ++turn) {
      Words words = pattern;
      std::ranges::replace(words, std::string("#"), std::to_string(turn));
      last = ask(words);
    }
    return last;
  }

  state::State state_ = opened_state(first_ms);
  int64_t now_ms_ = first_ms;
  size_t db_ = 0;
};

Wrong hold_transcript(const Dialogue& transcript) {
  TranscriptClient client;
  for (const DialogueStep& step : transcript.steps) {
    const std::string got = client.ask(step.words);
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
    return read;
  }();
  constexpr size_t parts = 5;
  for (size_t i = random.below(parts); i < all.size(); i += parts) {
    if (auto wrong = hold_transcript(all[i])) return wrong;
  }
  return {};
}

}  // namespace coterie::trial::lone
