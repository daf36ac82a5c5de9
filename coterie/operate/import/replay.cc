// See replay.h.
#include "coterie/operate/import/replay.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/renamed_commands.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [&](auto name) { return state::same_word(word, name); });
}

bool is_of_any_db(std::string_view name) {
  return is_one_of(name, {"flushall", "swapdb", "function", "script", "publish"});
}

bool is_long_string(Words words) {
  return is_one_of(words[0], {"set"}) && words.size() >= 3 && !fits_a_step(words) &&
         fits_a_step(words.first(2));
}

// Indexes are not copied, so a change of one would meet nothing. RediSearch passes its commands on under
// names of its own. A drop that also deletes the documents is more than such a change.
bool only_changes_index(Words words) {
  std::string_view name = words[0].substr(words[0].starts_with('_') ? 1 : 0);
  if (!state::same_word(name.substr(0, 3), "ft.")) return false;
  name.remove_prefix(3);
  const Words options = words.subspan(std::min<size_t>(words.size(), 2));
  const auto has = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::any_of(options, [&](auto word) { return is_one_of(word, names); });
  };
  if (is_one_of(name, {"drop", "_dropifx"})) return has({"keepdocs", "_forcekeepdocs"});
  if (is_one_of(name, {"dropindex", "_dropindexifx"}))
    return !has({"dd"}) || has({"_forcekeepdocs"});
  return is_one_of(name, {"create", "_createifnx", "alter", "_alterifnx", "aliasadd",
                          "_aliasaddifnx", "aliasdel", "_aliasdelifx", "aliasupdate", "synupdate",
                          "dictadd", "dictdel", "internal_update"});
}

// Beyond the words if there is none.
size_t place_of_payload(Words words) {
  if (is_one_of(words[0], {"restore"})) return 3;
  const bool restores_functions =
      is_one_of(words[0], {"function"}) && words.size() > 1 && is_one_of(words[1], {"restore"});
  return restores_functions ? 2 : words.size();
}

}  // namespace

Removal removal_by(Words words) {
  if (is_one_of(words[0], {"del", "unlink", "hdel"})) return Removal::named;
  const bool flushes_functions =
      is_one_of(words[0], {"function"}) && words.size() > 1 &&
      (is_one_of(words[1], {"flush"}) ||
       (is_one_of(words[1], {"restore"}) && is_one_of(words.back(), {"flush"})));
  return flushes_functions || is_one_of(words[0], {"flushall", "flushdb", "swapdb"})
             ? Removal::everything
             : Removal::nothing;
}

Replay::Replay(int64_t offset, uint64_t db, Role role, Sink sink, Report& report)
    : role_(role),
      sink_(std::move(sink)),
      report_(report),
      parser_({.request_bytes_max = INT32_MAX, .bulk_bytes_max = INT32_MAX}),
      fed_offset_(offset),
      offset_(offset),
      db_(db) {}

void Replay::feed(std::string_view bytes) {
  if (bytes.empty()) return;
  fed_offset_ += std::ssize(bytes);
  parser_.feed(bytes);
  parser_.keep_rest();
}

Result<void> Replay::run(int64_t limit) {
  using Outcome = resp::RequestParser::Outcome;
  while (offset_ < limit) {
    const Outcome found = parser_.next();
    if (found == Outcome::incomplete) break;
    if (found == Outcome::malformed)
      return fail(Fault::corrupt, "the replication stream is malformed: " + parser_.error());
    parser_.consume();
    COTERIE_CHECK(
        take(parser_.words(), fed_offset_ - static_cast<int64_t>(parser_.waiting_bytes())));
  }
  return {};
}

// A transaction that is too large for one step is split. Resumed from its middle, it has no MULTI.
Result<void> Replay::take(Words words, int64_t end) {
  // Redis passes a client's command on as it was sent, and gives those of its own their usual names.
  std::vector<std::string_view> renamed;
  if (const auto name = state::command_called_by(role_.renamed_commands, words[0]);
      name && name->data() != words[0].data()) {
    renamed.assign(words.begin(), words.end());
    renamed[0] = *name;
    words = renamed;
  }
  if (is_one_of(words[0], {"multi"})) {
    in_transaction_ = true;
    return {};
  }
  if (is_one_of(words[0], {"exec"})) {
    for (const Queued& one : std::exchange(queued_, {})) {
      COTERIE_CHECK(pass_on(std::vector<std::string_view>(one.words.begin(), one.words.end())));
      offset_ = one.end;
    }
    in_transaction_ = joined_ = false;
  } else if (in_transaction_) {
    queued_.push_back({{words.begin(), words.end()}, end});
    return {};
  } else {
    COTERIE_CHECK(pass_on(words));
  }
  offset_ = end;
  return {};
}

Result<void> Replay::emit(Words words) {
  return sink_(std::min<uint64_t>(db_, state::databases - 1), words,
               std::exchange(joined_, in_transaction_));
}

bool Replay::leave_out(Words words) {
  const state::CommandDefinition* command = state::command_table().find(words);
  std::string_view obstacle;
  if (db_ >= state::databases && !is_of_any_db(words[0])) {
    obstacle = "commands for databases above 15";
  } else if (command == nullptr || command->run == nullptr || is_one_of(words[0], {"cluster"})) {
    obstacle = "commands that Coterie lacks";
  } else if (!fits_a_step(words) && !is_long_string(words)) {
    obstacle = "commands that are too large for one request";
  } else {
    return false;
  }
  const Words name_and_key = words.first(std::min<size_t>(words.size(), 2));
  report_.left_out[std::string(obstacle)].add(fmt::format("{}", fmt::join(name_and_key, " ")), db_);
  return true;
}

void Replay::note_index_change() {
  constexpr std::string_view note =
      "the source has created or changed search indexes, which are not copied: create them again";
  if (!std::ranges::contains(report_.notes, note)) report_.notes.emplace_back(note);
}

Result<void> Replay::pass_on(Words words) {
  const std::string_view name = words[0];
  if (only_changes_index(words)) {
    note_index_change();
    return {};
  }
  if (is_one_of(name, {"ping", "replconf"})) return {};
  if (is_one_of(name, {"select"}) && words.size() == 2) {
    db_ = static_cast<uint64_t>(state::parse_integer(words[1]).value_or(0));
    return {};
  }
  if (is_one_of(name, {"publish"}) && words.size() == 3 && words[1] == "__sentinel__:hello")
    return {};
  if (role_.of_files && is_one_of(name, {"restore-asking"})) {  // a key has come with its slot
    std::vector<std::string_view> plain(words.begin(), words.end());
    plain[0] = "RESTORE";
    return pass_on(plain);
  }
  if (const size_t at = place_of_payload(words); at < words.size()) {
    if (const std::optional<std::string> payload = older_payload(words[at])) {
      std::vector<std::string_view> older(words.begin(), words.end());
      older[at] = *payload;
      return pass_on(older);
    }
  }
  if (role_.of_files && leave_out(words)) return {};
  if (db_ >= state::databases && !is_of_any_db(name)) {
    if (role_.force) {
      ++report_.commands_left_out;
      return {};
    }
    return fail(Fault::refused,
                fmt::format("the source writes to database {}, and Coterie has only 0 to 15. With "
                            "--accept-loss such writes are left out",
                            db_));
  }
  const bool empties = is_one_of(name, {"flushall", "flushdb", "swapdb"});
  if (role_.merges && removal_by(words) == Removal::everything) {
    return fail(Fault::refused,
                fmt::format("the source has run {}, which would also hit the data that the target "
                            "had before. End the import with COTERIE IMPORT END, and begin anew",
                            readable(name)));
  }
  const bool is_about_slots =
      (role_.in_cluster && (empties || is_one_of(name, {"restore-asking"}))) ||
      is_one_of(name, {"cluster", "sflush", "trimslots"});
  if (is_about_slots || (!is_long_string(words) && !fits_a_step(words))) {
    needs_full_copy_ = true;
    return fail(Fault::io, fmt::format("has run {}, which {}", readable(name),
                                       is_about_slots ? "concerns the slots of one primary"
                                                      : "is too large for one request"));
  }
  if (role_.merges && !role_.force && is_long_string(words)) {
    return fail(Fault::refused,
                refusal_of_loss("with --merge, clients could read half of the string " +
                                readable(words[1]) + ", which is too large for one step"));
  }
  ++report_.commands;
  if (removal_by(words) != Removal::named && !is_one_of(name, {"publish", "spublish"})) ++writes_;
  if (is_long_string(words)) return pass_on_long_string(words);
  if (is_one_of(name, {"xadd", "xtrim"}) && words.size() > 2) return pass_on_stream_write(words);
  return is_one_of(name, {"function"}) && words.size() > 1 ? pass_on_function(words) : emit(words);
}

Result<void> Replay::pass_on_function(Words words) {
  if (!is_one_of(words[1], {"load"})) return role_.leads_functions ? emit(words) : Result<void>();
  const std::string_view replacing[] = {"FUNCTION", "LOAD", "REPLACE", words.back()};
  return emit(replacing);
}

// A primary replaces `~` by the exact bound and `*` by the id, and leaves options that are then valid
// only on its replicas. Where the `*` is still there, it has recognised a message and added nothing.
Result<void> Replay::pass_on_stream_write(Words words) {
  std::vector<std::string_view> plain(words.begin(), words.begin() + 2);
  Words rest = words.subspan(2), message;
  bool is_idempotent = false, is_approximate = false;
  for (size_t count = 0; rest.size() > 1; rest = rest.subspan(count)) {
    bool is_kept = true;
    if (is_one_of(rest[0], {"maxlen", "minid"})) {
      is_approximate = rest[1] == "~";
      count = is_approximate || rest[1] == "=" ? 3 : 2;
    } else if (is_one_of(rest[0], {"limit"})) {
      count = 2;
      is_kept = is_approximate;
    } else if (is_one_of(rest[0], {"idmp", "idmpauto"})) {
      count = is_one_of(rest[0], {"idmp"}) ? 3 : 2;
      if (count == 3 && rest.size() > count) message = rest.subspan(1, 2);
      is_idempotent = true;
      is_kept = false;
    } else if (is_one_of(rest[0], {"nomkstream", "keepref", "delref", "acked"})) {
      count = 1;
    } else {
      break;
    }
    count = std::min(count, rest.size());
    if (is_kept) plain.insert(plain.end(), rest.begin(), rest.begin() + static_cast<int>(count));
  }
  if (is_idempotent && !rest.empty() && rest[0] == "*") return {};
  plain.insert(plain.end(), rest.begin(), rest.end());
  COTERIE_CHECK(emit(plain));
  if (message.empty() || rest.empty()) return {};
  joined_ = true;
  const std::string_view record[] = {"XIDMPRECORD", words[1], message[0], message[1], rest[0]};
  return emit(record);
}

// The parts may be spread over steps. Repeating them from the first gives the same string. The
// conditions of the SET have held at the source, and would not hold again.
Result<void> Replay::pass_on_long_string(Words words) {
  constexpr size_t piece_bytes = 4u << 20;
  const std::string_view key = words[1], value = words[2];
  std::vector<std::string_view> first = {"SET", key, value.substr(0, piece_bytes)};
  for (size_t i = 3; i < words.size(); ++i) {
    if (is_one_of(words[i], {"ifeq", "ifne", "ifdeq", "ifdne"})) {
      ++i;
    } else if (!is_one_of(words[i], {"nx", "xx", "get"})) {
      first.push_back(words[i]);
    }
  }
  COTERIE_CHECK(emit(first));
  for (size_t at = piece_bytes; at < value.size(); at += piece_bytes) {
    const std::string offset = std::to_string(at);
    const std::string_view next[] = {"SETRANGE", key, offset, value.substr(at, piece_bytes)};
    COTERIE_CHECK(emit(next));
  }
  return {};
}

}  // namespace coterie::importer
