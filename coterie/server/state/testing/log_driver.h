// For tests: a LogDriver writes entries as a leader would and applies them to a State.
#pragma once

#include <algorithm>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/base/test_paths.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/testing/checked_keys.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {

// The command that words mean, encoded. The first word is a name, or #N for the number N.
inline std::string encoded(const std::vector<std::string>& words, uint8_t db = 0,
                           Caller caller = {}) {
  uint16_t number = 0;
  size_t name_words = 1;
  const std::vector<std::string_view> all(words.begin(), words.end());
  if (words[0][0] == '#') {
    number = static_cast<uint16_t>(std::stoi(words[0].substr(1)));
  } else {
    const CommandDefinition* definition = command_table().find(all);
    EXPECT_NE(definition, nullptr) << words[0];
    if (definition != nullptr) {
      number = definition->number;
      name_words = definition->name_words;
    }
  }
  PayloadBuilder out;
  encode_command(out, number, db, std::span(all).subspan(name_words), caller);
  return std::string(out.view());
}

// The words of EXEC for these commands.
inline std::vector<std::string> words_of_exec(const std::vector<std::vector<std::string>>& commands,
                                              const std::vector<Guard>& guards = {}) {
  std::string all;
  for (const auto& words : commands) all += encoded(words);
  return {"#5", encode_guards(guards), all};
}

// A block of commands that are encoded already.
inline std::string block_of(const SectionHeader& about, const std::vector<std::string>& commands) {
  std::string all;
  for (const std::string& command : commands) all += command;
  SectionHeader header = about;
  header.count = static_cast<uint32_t>(commands.size());
  PayloadBuilder out;
  encode_section_header(out, header, all.size());
  out.append(all);
  return std::string(out.view());
}

inline Entry entry_of(uint64_t index, int64_t stamp_ms, std::string_view body,
                      EntryKind kind = EntryKind::commands,
                      uint16_t feature_level = feature_level_known) {
  return make_entry({.group = GroupId(1),
                     .kind = kind,
                     .feature_level = feature_level,
                     .term = Term(1),
                     .index = Index(index),
                     .stamp_ms = stamp_ms,
                     .bytes = {}},
                    body);
}

// The whole snapshot of a state, in pieces of random sizes.
inline std::string snapshot_of(const State& state, Random& random) {
  SnapshotSource source(state);
  std::string all;
  while (auto piece = source.next(1 + random.below(5'000))) all += piece->view();
  return all;
}

inline Result<State> load(std::string_view snapshot, Random& random) {
  SnapshotLoader loader;
  while (!snapshot.empty()) {
    const size_t count = std::min<size_t>(snapshot.size(), 1 + random.below(9'000));
    if (auto fed = loader.feed(snapshot.substr(0, count)); !fed)
      return std::unexpected(fed.error());
    snapshot.remove_prefix(count);
  }
  return loader.finish();
}

class LogDriver {
 public:
  using Words = std::vector<std::string>;

  State state;
  ApplyEffects effects;  // of the last entry
  int64_t now_ms = 1'000;
  uint16_t feature_level = feature_level_known;  // of the entries

  void apply(std::string_view body, EntryKind kind = EntryKind::commands) {
    effects.clear();
    append(body, kind);
    if (accepts_reservations) accept_reservations();
  }
  // An entry without commands at that log time.
  void stamp(int64_t at_ms) {
    now_ms = at_ms;
    apply("", EntryKind::stamp);
  }

  // A command outside of any session.
  void apply_as_leader(const Words& words) { apply(block_of({}, {encoded(words)})); }
  void set_ceiling(uint64_t bytes) { apply_as_leader({"#12", std::to_string(bytes)}); }

  SessionId open(uint64_t node, uint64_t nonce = 1) {
    apply_as_leader(
        {"#1", std::to_string(node), "000000000000000000000000000000aa", std::to_string(nonce)});
    EXPECT_EQ(effects.opened.size(), 1u);
    return effects.opened.empty() ? SessionId{} : effects.opened.back().session;
  }
  void close(SessionId session) { apply_as_leader({"#2", std::to_string(session.value)}); }
  uint64_t last(SessionId session) const { return state.session(session)->last_applied; }

  // One command of a session, with its next number. The reply; empty: it waits.
  std::string run(SessionId session, const Words& words, uint8_t db = 0) {
    return run_encoded(session, encoded(words, db));
  }
  std::string run_encoded(SessionId session, const std::string& command) {
    const uint64_t number = last(session) + 1;
    apply(block_of({.session = session,
                    .first_number = number,
                    .acknowledged = acknowledge_all ? number - 1 : 0},
                   {command}));
    return reply_of(session, number);
  }
  // The reply of the last entry's effects to that request; empty: none.
  std::string reply_of(SessionId session, uint64_t number) const {
    std::string found;
    for (const SessionReply& reply : effects.replies) {
      if (reply.session == session && reply.number == number) found = reply.reply.text();
    }
    return found;
  }
  // What a replica loads from a snapshot. It must have the same digest and estimate of memory.
  State reloaded() const {
    Result<State> loaded = load(snapshot_of(state, pieces_), pieces_);
    EXPECT_TRUE(loaded) << loaded.error().message;
    EXPECT_EQ(loaded.value().digest(), state.digest());
    EXPECT_EQ(loaded->memory_bytes(), state.memory_bytes());
    return *std::move(loaded);
  }
  void reload() { state = reloaded(); }

  bool acknowledge_all = false;
  // As nodes do whose clients are there, in further entries. Their effects count as those of the last
  // entry, without the reservations and the replies to the acceptances.
  bool accepts_reservations = true;

 private:
  void append(std::string_view body, EntryKind kind = EntryKind::commands) {
    state.apply(entry_of(state.applied().value + 1, now_ms, body, kind, feature_level), effects);
  }
  void accept_reservations() {
    std::vector<SessionReply>& replies = effects.replies;
    const auto is_reservation = [](const SessionReply& one) {
      return one.reply.view() == reservation_notice;
    };
    while (true) {
      const auto found = std::ranges::find_if(replies, is_reservation);
      if (found == replies.end()) return;
      const SessionReply reservation = *found;  // NOLINT(performance-*): the next line erases it
      replies.erase(found);
      if (!state.session(reservation.session)) continue;
      const uint64_t number = last(reservation.session) + 1;
      append(block_of({.session = reservation.session, .first_number = number},
                      {encoded({"#" + std::to_string(accept_reservation_number),
                                std::to_string(reservation.number)})}));
      std::erase_if(replies, [&](const SessionReply& one) {
        return one.session == reservation.session && one.number == number;
      });
    }
  }

  mutable Random pieces_{1};
};

// A LogDriver with a session, in which commands run unless they name another.
class SessionDriver : public LogDriver {
 public:
  explicit SessionDriver(uint16_t level = feature_level_known) {
    feature_level = level;
    session = open(1);
  }

  using LogDriver::run;
  std::string run(const Words& words, uint8_t db = 0) { return run(session, words, db); }
  std::string run_as(Caller caller, const Words& words, uint8_t db = 0) {
    return run_encoded(session, encoded(words, db, caller));
  }
  ReplyValue reply_to(const Words& words, uint8_t db = 0) {
    return ReplyValue::parse(run(words, db));
  }
  std::string exec(const std::vector<Words>& commands) { return run(words_of_exec(commands)); }

  // Encoded commands in one entry. Returns how many of their replies begin with `beginning`.
  uint64_t run_together(const std::vector<std::string>& commands,
                        std::string_view beginning = "-") {
    const uint64_t before = last(session);
    apply(block_of({.session = session, .first_number = before + 1, .acknowledged = before},
                   commands));
    return static_cast<uint64_t>(std::ranges::count_if(
        effects.replies,
        [&](const SessionReply& one) { return one.reply.view().starts_with(beginning); }));
  }

  SessionId session;
};

// The bytes of an example in a file of docs/formats: the indented lines below its heading are
// hexadecimal.
inline std::string documented_example(const std::string& file,
                                      const std::string& heading = "## An example") {
  std::ifstream in(source_path("docs/formats/" + file));
  EXPECT_TRUE(in) << file;
  std::string bytes, line;
  bool in_example = false;
  while (std::getline(in, line)) {
    if (line.starts_with("#")) in_example = line == heading;
    if (!in_example || !line.starts_with("    ")) continue;
    std::istringstream digits(line);
    for (std::string byte; digits >> byte;) {
      bytes += static_cast<char>(std::stoi(byte, nullptr, 16));
    }
  }
  return bytes;
}

inline std::string bulk(std::string_view text) {
  return "$" + std::to_string(text.size()) + "\r\n" + std::string(text) + "\r\n";
}

}  // namespace coterie::state
