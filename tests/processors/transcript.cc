// Applies commands to a State, and prints each with its reply and the state's digest.
//
//   transcript draw       prints the corner cases and random commands of the state's tests
//   transcript [LEVEL]    prints the fingerprint, and runs the commands on standard input
//
// A command is the number of its words, and for each word its size, a space and its bytes.
#include <iostream>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/fingerprint.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/testing/redis_command_maker.h"
#include "coterie/server/state/testing/redis_corner_cases.h"
#include "coterie/server/state/testing/redis_data_maker.h"
#include "coterie/server/state/testing/redis_script_maker.h"
#include "coterie/server/state/testing/redis_stream_maker.h"

namespace coterie::state {
namespace {

using Commands = std::vector<std::vector<std::string>>;

class Transcript {
 public:
  explicit Transcript(uint16_t level) : level_(level) {
    constexpr std::string_view opening[] = {"1", "000000000000000000000000000000aa", "1"};
    session_ = apply({}, 1, opening).opened.at(0).session;
  }

  void run(const std::vector<std::string>& command) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    for (const std::string_view word : words) fmt::print("{:?} ", word);
    const std::string reply = reply_to(words);
    fmt::print("\t{:?}\t{:x}\n", reply, state_.digest());
  }

 private:
  std::string reply_to(std::span<const std::string_view> words) {
    const CommandDefinition* command = command_table().find(words);
    if (command == nullptr || !arity_fits(*command, words.size())) return "-no command";
    const auto arguments = words.subspan(command->name_words);
    if (command->kind == CommandClass::read) return state_.read(*command, 0, arguments).text();
    const uint64_t last = state_.session(session_)->last_applied;
    const ApplyEffects effects =
        apply({.session = session_, .first_number = last + 1, .acknowledged = last},
              command->number, arguments);
    std::string replies;
    for (const SessionReply& one : effects.replies) replies += one.reply.view();
    return replies;
  }

  ApplyEffects apply(SectionHeader header, uint16_t command,
                     std::span<const std::string_view> arguments) {
    PayloadBuilder encoded, block;
    encode_command(encoded, command, 0, arguments);
    header.count = 1;
    encode_section_header(block, header, encoded.view().size());
    block.append(encoded.view());
    ApplyEffects effects;
    state_.apply(make_entry({.group = GroupId(1),
                             .kind = EntryKind::commands,
                             .feature_level = level_,
                             .term = Term(1),
                             .index = Index(state_.applied().value + 1),
                             .stamp_ms = ++now_ms_,
                             .bytes = {}},
                            block.view()),
                 effects);
    return effects;
  }

  State state_;
  uint16_t level_;
  SessionId session_;
  int64_t now_ms_ = 1'700'000'000'000;
};

// Compilers evaluate arguments in different orders, so only one of the two programs may draw these.
void print_drawn_commands() {
  Commands commands = redis_corner_cases();
  Random random(1);
  RedisCommandMaker basic(1);
  RedisDataMaker data(random);
  RedisStreamMaker streams(random);
  RedisScriptMaker scripts(1);
  for (int round = 0; round < 1'000; ++round) {
    basic.add(commands);
    data.add(commands);
    commands.push_back(streams.next());
    commands.push_back({"EVAL", RedisScriptMaker::showing(scripts.expression()), "0"});
  }
  for (const std::vector<std::string>& words : commands) {
    std::cout << words.size() << '\n';
    for (const std::string& word : words) std::cout << word.size() << ' ' << word << '\n';
  }
}

void run_input(uint16_t level) {
  fmt::print("{}\n", behaviour_fingerprint());
  Transcript transcript(level);
  for (size_t count = 0; std::cin >> count;) {
    std::vector<std::string> words(count);
    for (std::string& word : words) {
      size_t size = 0;
      std::cin >> size;
      word.resize(size);
      std::cin.ignore().read(word.data(), std::ssize(word));
    }
    transcript.run(words);
  }
}

}  // namespace
}  // namespace coterie::state

int main(int count, char** words) {
  if (count == 1) {
    coterie::state::run_input(coterie::feature_level_known);
  } else if (std::string_view(words[1]) == "draw") {
    coterie::state::print_drawn_commands();
  } else {
    coterie::state::run_input(static_cast<uint16_t>(std::stoi(words[1])));
  }
}
