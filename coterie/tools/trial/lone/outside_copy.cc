// See outside_copy.h.
#include "coterie/tools/trial/lone/outside_copy.h"

#include <cstdlib>
#include <memory>

#include <fmt/format.h>

#include "coterie/server/resp/value.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/rdb_export.h"

namespace coterie::trial::lone {

namespace {

namespace rdb = state::rdb;

state::FollowedCopy followed_copy_of(const state::State& state) {
  const state::StateData& data = state.data();
  return std::make_shared<state::FollowedData>(data.keyspace, data.libraries, data.now_ms,
                                               data.stored_values);
}

// By docs/formats/rdb.md.
bool version_has_encoding(uint16_t version, uint8_t encoding) {
  constexpr uint16_t of_valkey = 80;
  if (version == of_valkey || encoding == 22) return version == of_valkey && encoding <= 22;
  const int first = encoding >= 27   ? 14
                    : encoding == 26 ? 13
                    : encoding >= 24 ? 12
                    : encoding >= 20 ? 11
                    : encoding >= 16 ? 10
                                     : 9;
  return version >= first;
}

Wrong wrong_manifest(std::string_view file, const VisibleData& expected) {
  const auto manifest = rdb::Manifest::read(file);
  if (!manifest) return "has no manifest";
  uint64_t left_out = 0, changed = 0;
  for (const rdb::Remark& remark : manifest->remarks) {
    if (remark.kind == rdb::Remark::Kind::note) continue;
    (remark.kind == rdb::Remark::Kind::changed ? changed : left_out) += remark.count;
    if (remark.names.size() != remark.count) return "does not name all of " + remark.what;
  }
  if (manifest->keys + manifest->libraries == expected.digests.size() &&
      left_out == expected.left_out && changed == expected.changed &&
      manifest->has_losses() == (left_out + changed > 0))
    return {};
  return fmt::format("counts {} keys, {} left out and {} changed, instead of {}, {} and {}",
                     manifest->keys + manifest->libraries, left_out, changed,
                     expected.digests.size(), expected.left_out, expected.changed);
}

// Only the steps of an import may hold it, so it is executed beside the log.
void execute_internal(state::State& state, size_t db, const Words& words) {
  state::StateData data = state.data();
  state::Execution::Context context;
  context.state = &data;
  context.keyspace = context.writable = &data.keyspace;
  context.revision = &data.revision;
  context.now_ms = data.now_ms;
  const std::vector<std::string_view> args(words.begin() + 1, words.end());
  for (const state::CommandDefinition* command : state::all_commands()) {
    if (command->name != words[0]) continue;
    ReplyBuilder reply;
    state::Execution execution(context, *command, static_cast<uint8_t>(db), args, reply);
    command->run(execution);
  }
  state = state::State(std::move(data));
}

}  // namespace

OutsideCopy::OutsideCopy(uint64_t seed)
    : random_(seed),
      server_(other_servers()[random_.below(other_servers().size())]),
      target_(rdb::Target::of_number(
          rdb::Target::parse(server_.name).value_or(rdb::Target()).number())) {}

Wrong OutsideCopy::load(const state::State& source, const state::State& plain) {
  std::string file;
  for (state::RdbExport writer(source.data(), true, target_); !writer.complete();)
    file += writer.next(1 + random_.below(2'000));
  state_ = opened_state(source.now_ms());
  const VisibleData expected = visible_data(plain, plain.now_ms(), server_.abilities, true);
  Wrong wrong = read_file(file);
  if (!wrong) wrong = wrong_copy(expected, state_, plain.now_ms(), server_.abilities, true);
  if (!wrong && !server_.name.empty()) wrong = wrong_manifest(file, expected);
  if (wrong) return fmt::format("an export for '{}' {}", server_.name, *wrong);
  db_ = 0;
  if (server_.name == "coterie") {
    translation_.emplace(followed_copy_of(source));
  } else if (server_.version > rdb::version_of_redis_6) {
    if (!translate(translation_.emplace(followed_copy_of(source), target_)).empty())
      return "a follower is sent the keys of its export again";
  }
  return {};
}

Wrong OutsideCopy::read_file(std::string_view file) {
  rdb::Reader in(file);
  const std::string header(in.raw(9));
  const auto version = static_cast<uint16_t>(std::strtoul(header.c_str() + 6, nullptr, 10));
  if (header != (version >= 80 ? fmt::format("VALKEY{:03}", version)
                               : fmt::format("REDIS{:04}", version)) ||
      (server_.version != 0 && version != server_.version))
    return "begins with " + header;
  Wrong wrong;
  uint64_t deadline_ms = 0;
  for (uint8_t code = in.byte(); code != 0xff && in.ok() && !wrong; code = in.byte()) {
    if (code == 0xfa) {
      in.string(), in.string();
    } else if (code == 0xfe) {
      db_ = in.length();
    } else if (code == 0xfc) {
      deadline_ms = in.little_endian(8);
    } else if (code == 0xf5 && version >= rdb::version_of_redis_7_0) {
      wrong = execute_one({"FUNCTION", "LOAD", in.string()});
    } else if (!version_has_encoding(version, code)) {
      wrong = fmt::format("has the encoding {} in version {}", code, version);
    } else {
      const std::string key = in.string();
      const std::string_view rest = file.substr(file.size() - in.remaining());
      state::read_value(in, code, version, state_.now_ms());
      rdb::Writer payload;
      payload.byte(code);
      payload.raw(rest.substr(0, rest.size() - in.remaining()));
      wrong = execute_one({"RESTORE", key, std::to_string(std::exchange(deadline_ms, 0)),
                           payload.take_payload(version), "ABSTTL"});
    }
  }
  const uint64_t checksum = rdb::checksum(file.substr(0, file.size() - in.remaining()));
  if (!wrong && (in.little_endian(8) != checksum || !in.ok() || in.remaining() != 0))
    return "does not end with its checksum";
  return wrong;
}

std::string OutsideCopy::translate(state::follow::Translation& translation) {
  const uint64_t work_max = 50u << random_.below(12);
  std::string commands;
  while (!translation.iteration_ended()) commands += translation.next(work_max).view();
  return commands;
}

Wrong OutsideCopy::follow(const state::State& source, const state::State& plain) {
  if (!translation_) return {};
  translation_->begin_iteration(followed_copy_of(source));
  Wrong wrong = execute_all(translate(*translation_));
  const VisibleData expected = visible_data(plain, plain.now_ms(), server_.abilities, false);
  if (!wrong) wrong = wrong_copy(expected, state_, plain.now_ms(), server_.abilities, false);
  if (!wrong && server_.version != 0) {
    state::follow::Translation anew(followed_copy_of(source), target_);
    translate(anew);
    const std::vector<std::string> losses = translation_->losses().lines();
    if (losses != anew.losses().lines() ||
        losses.empty() != (expected.left_out + expected.changed == 0))
      wrong = "is told wrongly what it lacks";
  }
  return wrong ? fmt::format("a following {} {}", server_.name, *wrong) : Wrong();
}

Wrong OutsideCopy::execute_all(std::string_view commands) {
  resp::ReplyParser parser;
  parser.feed(commands);
  while (parser.waiting_bytes() > 0) {
    auto command = parser.next().value_or(std::nullopt);
    if (!command || command->elements.empty()) return "is sent a malformed command";
    Words words;
    for (resp::Value& word : command->elements) words.push_back(std::move(word.text));
    if (words[0] == "SELECT") {
      db_ = std::strtoul(words.at(1).c_str(), nullptr, 10);
    } else if (words[0].starts_with("standby-") && server_.version == 0) {
      execute_internal(state_, db_, words);
    } else if (auto wrong = execute_one(words)) {
      return wrong;
    }
  }
  return {};
}

Wrong OutsideCopy::execute_one(const Words& words) {
  const std::string request = request_of(words, db_);
  const Reply reply = execute(state_, request).replies[0].reply;
  // An import passes over a message whose entry has been deleted.
  if (!reply.view().starts_with('-') || words[0] == "XIDMPRECORD") return {};
  return fmt::format("has {}, which fails with {}", describe_request(request),
                     reply.view().substr(1, reply.view().find('\r') - 1));
}

}  // namespace coterie::trial::lone
