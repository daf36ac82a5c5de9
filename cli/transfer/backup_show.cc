// coterie backup show: one key as it was at a past time.
#include <cstdio>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/transfer/backup_flags.h"
#include "cli/transfer/restore_losses.h"
#include "cli/transfer/undo_flags.h"
#include "coterie/operate/backup/stream.h"
#include "coterie/operate/undo/past_keys.h"
#include "coterie/server/resp/reply_conversion.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::cli {

namespace {

constexpr std::string_view show_command = "coterie backup show";

std::vector<std::string_view> command_to_show(state::ValueType type, std::string_view key) {
  using enum state::ValueType;
  switch (type) {
    case list:
      return {"LRANGE", key, "0", "-1"};
    case hash:
      return {"HGETALL", key};
    case set:
      return {"SMEMBERS", key};
    case sorted_set:
      return {"ZRANGE", key, "0", "-1", "WITHSCORES"};
    case stream:
      return {"XINFO", "STREAM", key, "FULL", "COUNT", "0"};
    case json:
      return {"JSON.GET", key};
    case vector_set:
      return {"VRANGE", key, "-", "+"};
    case bloom_filter:
      return {"BF.INFO", key};
    default:
      return {"GET", key};
  }
}

// What a client would have got for the usual command.
Result<resp::Value> reply_about(const state::Record& record, const undo::PastKeys& past) {
  state::StateData data;
  data.feature_level = feature_level_known;
  data.now_ms = std::min(past.at_ms, record.end_ms() - 1);
  data.stored_values = past.stored_values;
  data.keyspace.put(0, state::KeyPlace(record.key()), record.value, record.revision,
                    record.deadline_ms());
  const auto words = command_to_show(record.value.type(), record.key());
  const state::CommandDefinition& command = *state::command_table().find(words);
  resp::ReplyParser parser({.reply_bytes_max = SIZE_MAX, .elements_max = SIZE_MAX});
  const Reply canonical =
      state::State(std::move(data)).read(command, 0, std::span(words).subspan(command.name_words));
  parser.feed(resp::convert(canonical, resp::Protocol::resp3).view());
  COTERIE_TRY(reply, parser.next());
  if (reply && !reply->is_error()) return *std::move(reply);
  return fail(Fault::refused, "the value is too large to be shown: restore it with --as");
}

// Bytes that are no text are escaped.
boost::json::value reply_json(const resp::Value& reply) {
  using enum resp::Value::Kind;
  if (reply.is_null()) return nullptr;
  if (reply.kind == integer || reply.kind == boolean) return reply.integer;
  if (reply.kind == map) {
    boost::json::object fields;
    for (size_t i = 0; i + 1 < reply.elements.size(); i += 2)
      fields[key_for_json(reply.elements[i].text)] = reply_json(reply.elements[i + 1]);
    return fields;
  }
  if (reply.kind != array && reply.kind != set)
    return boost::json::string(key_for_json(reply.text));
  boost::json::array elements;
  for (const resp::Value& element : reply.elements) elements.push_back(reply_json(element));
  return elements;
}

void print_shown_value(const resp::Value& reply) {
  const auto text_of = [](const resp::Value& one) { return key_for_json(describe(one)); };
  const size_t step = reply.kind == resp::Value::Kind::map ? 2 : 1;
  if (reply.elements.empty()) fmt::print("{}\n", text_of(reply));
  for (size_t i = 0; i + step <= reply.elements.size(); i += step) {
    fmt::print("{}{}\n", text_of(reply.elements[i]),
               step == 2 ? ": " + text_of(reply.elements[i + 1]) : "");
  }
}

boost::json::object field_deadlines(const state::Record& record, const resp::Value& fields) {
  boost::json::object deadlines;
  for (size_t i = 0; record.has_field_deadlines() && i < fields.elements.size(); i += 2) {
    const std::string& name = fields.elements[i].text;
    const int64_t deadline_ms = record.value.hash().deadline_ms(name);
    if (deadline_ms != state::no_deadline)
      deadlines[key_for_json(name)] = backup::time_text(deadline_ms);
  }
  return deadlines;
}

// False: the key did not exist.
Result<bool> print_past_key(const undo::PastKeys& past, const std::string& name, bool json) {
  const std::string time = backup::time_text(past.standby ? past.standby->until_ms : past.at_ms);
  boost::json::object out{{"key", key_for_json(name)}, {"as_of", time}, {"type", "none"}};
  if (past.feeds.contains(name))
    return fail(Fault::refused, "that is the stream of a feed: restore the backup to read it");
  if (past.keys.empty() || past.keys.begin()->second.record->expired(past.at_ms)) {
    fmt::print("{}\n", json ? boost::json::serialize(out)
                            : fmt::format("{} did not exist as of {}", quoted_key(name), time));
    return false;
  }
  const state::Record& record = *past.keys.begin()->second.record;
  COTERIE_TRY(reply, reply_about(record, past));
  const bool expires = record.deadline_ms() != state::no_deadline;
  const std::string deadline = backup::time_text(record.deadline_ms());
  const boost::json::object of_fields = field_deadlines(record, reply);
  if (json) {
    out["type"] = state::type_name(record.value.type());
    out["deadline"] = expires ? boost::json::value(deadline) : nullptr;
    out["field_deadlines"] = of_fields;
    out["value"] = reply_json(reply);
    fmt::print("{}\n", boost::json::serialize(out));
    return true;
  }
  fmt::print("{} as of {}: {}, {}\n", quoted_key(name), time, state::type_name(record.value.type()),
             expires ? "expires at " + deadline : "no deadline");
  print_shown_value(reply);
  for (const auto& field : of_fields) {
    fmt::print("the field \"{}\" expires at {}\n", std::string_view(field.key()),
               std::string_view(field.value().as_string()));
  }
  return true;
}

}  // namespace

int show_past_key(Arguments arguments) {
  Flags flags(std::string(show_command),
              "Shows the type, the deadline and the value that a key had at a past time.");
  std::string from, chain, at;
  bool json = false;
  flags.text("--from", "PLACE", from, "a directory, or s3://BUCKET/PREFIX");
  const SelectionFlags key(flags, SelectionFlags::Takes::one_key);
  flags.text("--at", "TIME", at, "as for a restore; without it, the end of the backup");
  flags.text("--chain", "NAME", chain, "only this chain");
  const BackupKeyFlags key_flags(flags);
  flags.on("--json", json, "print the result as JSON");
  if (const auto code = flags.parse(arguments)) return *code;
  if (from.empty() || backup::is_stream(from))
    return wrong_backup_flags(show_command, "--from must name a directory, or s3://BUCKET/PREFIX",
                              json);
  const auto selection = key.read();
  if (!selection) return wrong_backup_flags(show_command, selection.error().message, json);
  const auto moment = moment_of_flag(flags, "--at");
  if (!moment) return wrong_backup_flags(show_command, moment.error().message, json);
  const auto keys = key_flags.read();
  if (!keys) return report_failure(show_command, keys.error(), json);
  const auto stored = open_backup(from, chain);
  if (!stored) return report_failure(show_command, stored.error(), json);
  Progress progress{std::string(show_command)};
  const auto past = undo::read_past_keys(*stored->store, stored->chains, {*selection, *moment},
                                         reading_with(keys->get(), progress));
  progress.clear();
  if (!past) return report_failure(show_command, past.error(), json);
  for (const std::string& loss :
       losses_of_moment(past->snapshot, *moment, past->at_ms, past->standby))
    fmt::print(stderr, "{}: warning: {}\n", show_command, loss);
  const Result<bool> existed = print_past_key(*past, selection->prefix, json);
  if (!existed) return report_failure(show_command, existed.error(), json);
  return *existed ? exit_done : exit_no;
}

}  // namespace coterie::cli
