// See store.h.
#include "coterie/course/lab_runner/store.h"

#include <algorithm>
#include <charconv>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command.h"
#include "coterie/server/state/format/batch.h"

namespace coterie::lab {

namespace {

constexpr int64_t first_ms = 1;

std::string block_of(const state::SectionHeader& about, uint16_t command,
                     std::span<const std::string_view> args) {
  PayloadBuilder encoded, block;
  state::encode_command(encoded, command, 0, args);
  state::SectionHeader header = about;
  header.count = 1;
  state::encode_section_header(block, header, encoded.size());
  block.append(encoded.view());
  return std::string(block.view());
}

uint16_t number_of(Store::Words words) {
  const state::CommandDefinition* definition = state::find_command(*words.begin());
  COTERIE_ASSERT(definition != nullptr && definition->number != 0);
  return definition->number;
}

std::vector<std::string_view> args_of(Store::Words words) {
  return {words.begin() + 1, words.end()};
}

}  // namespace

std::string reply_text(std::string_view reply) {
  if (reply.empty()) return "";
  const size_t end = std::min(reply.find('\r'), reply.size());
  if (reply[0] == '$') {
    const size_t from = std::min(end + 2, reply.size());
    return std::string(reply.substr(from, reply.size() - from - 2));
  }
  return std::string(reply[0] == '-' ? reply.substr(0, end) : reply.substr(1, end - 1));
}

Store::Store() {
  // Sessions are opened by an entry, as a node opens its own.
  const std::string_view args[] = {"1", "000000000000000000000000000000aa", "1"};
  apply(first_ms, block_of({}, state::number::open_session, args));
  COTERIE_ASSERT(effects_.opened.size() == 1);
  session_ = effects_.opened.back().session;
}

std::string Store::apply(int64_t now_ms, std::string_view block) {
  effects_.clear();
  state_.apply(make_entry({.group = GroupId(1),
                           .kind = EntryKind::commands,
                           .feature_level = feature_level_known,
                           .term = Term(1),
                           .index = state_.applied().next(),
                           .stamp_ms = std::max(now_ms, state_.now_ms()),
                           .bytes = {}},
                          block),
               effects_);
  return effects_.replies.empty() ? "" : reply_text(effects_.replies.back().reply.view());
}

std::string Store::apply(int64_t now_ms, uint16_t command, std::span<const std::string_view> args) {
  number_ += 1;
  return apply(
      now_ms,
      block_of(
          {.session = session_, .first_number = number_, .acknowledged = number_ - 1, .count = 0},
          command, args));
}

std::string Store::run(int64_t now_ms, Words words) {
  return apply(now_ms, number_of(words), args_of(words));
}

uint64_t Store::watch(std::string_view key) const {
  const std::string_view args[] = {key};
  const Reply reply = state_.read(*state::command_by_number(state::number::revisions), 0, args);
  const std::string_view text = reply.view();  // "*1\r\n:7\r\n"
  int64_t seen = 0;
  std::from_chars(text.data() + text.find(':') + 1, text.data() + text.size(), seen);
  return static_cast<uint64_t>(seen);
}

bool Store::run_if_unchanged(int64_t now_ms, std::string_view key, uint64_t seen, Words words) {
  PayloadBuilder queued;
  state::encode_command(queued, number_of(words), 0, args_of(words));
  const std::string guards = state::encode_guards({{0, std::string(key), seen}});
  const std::string_view args[] = {guards, queued.view()};
  return apply(now_ms, state::number::exec, args) == "1";  // an array of one reply, or none
}

}  // namespace coterie::lab
