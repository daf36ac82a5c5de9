// See target.h.
#include "coterie/operate/import/target.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/command.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::importer {

namespace {

using client::append_word;
using client::Stream;

// A step is one command to the nodes, and their other clients wait while it is applied.
constexpr size_t step_bytes_usual = 256u << 10, step_commands_usual = 1'000;
constexpr size_t steps_under_way_max = 8;
// A check waits for all steps that are under way, so a busy stream is not checked at each.
constexpr Duration removal_check_interval = milliseconds(100);
// One of them may stand before the stored position.
constexpr std::string_view merge_mark = "merge ", replace_mark = "replace ";

std::unexpected<Error> target_refusal(std::string_view error) {
  std::string_view advice;
  if (error.starts_with("OOM")) advice = ". Then run the import again: it resumes";
  if (error.starts_with("NOAUTH")) advice = " (give the password with --password-file)";
  if (error.starts_with("ERR unknown"))
    advice = " (--url must name a node of Coterie that knows COTERIE IMPORT)";
  return fail(Fault::refused,
              fmt::format("the target refuses: {}{}", readable(error, 400), advice));
}

Result<std::map<std::string, resp::Value>> fields_of_status(const resp::Value& reply) {
  if (reply.is_error()) return target_refusal(reply.text);
  std::map<std::string, resp::Value> fields;
  const std::vector<resp::Value>& flat = reply.elements;
  for (size_t i = 0; i + 1 < flat.size(); i += 2) fields[flat[i].text] = flat[i + 1];
  return fields;
}

// An eviction counts as a write of others. A cluster that evicts may lose any single key anyway.
Result<std::string> objection_to_removal(Removal removal, const std::string& cause,
                                         const TargetLink::Ask& ask) {
  COTERIE_TRY(status, ask({"COTERIE", "IMPORT", "STATUS"}));
  COTERIE_TRY(fields, fields_of_status(status));
  if (fields["shared"].integer == 0) return std::string();
  if (removal == Removal::named) {
    COTERIE_TRY(info, ask({"INFO", "memory"}));
    const std::string policy = info_fields(info.text)["maxmemory_policy"];
    if (!policy.empty() && policy != "noeviction") return std::string();
  }
  return fmt::format(
      "others have written to the target, and {} might delete their writes. If the clients have "
      "been switched, send COTERIE IMPORT END to the target. Otherwise run the import again with "
      "--merge",
      cause);
}

}  // namespace

Result<std::vector<resp::Value>> Target::ask(Requests requests) {
  COTERIE_CHECK(commit());
  link_.send(std::move(requests));
  return link_.receive();
}

// Waits for the steps that were sent, but leaves the next one unsent.
Result<resp::Value> Target::exchange(std::initializer_list<std::string_view> words) {
  while (link_.unanswered() > 0) COTERIE_CHECK(await_step());
  Requests request;
  request.add(words);
  link_.send(std::move(request));
  COTERIE_TRY(replies, link_.receive());
  return std::move(replies[0]);
}

Result<TargetStatus> Target::status_in(const resp::Value& reply) {
  COTERIE_TRY(fields, fields_of_status(reply));
  const auto number = [&](const char* name) { return static_cast<uint64_t>(fields[name].integer); };
  clock_ahead_ms_ = fields["time-ms"].integer - wall_clock_ms();
  const std::string& stored = fields["position"].text;
  const bool merges = stored.starts_with(merge_mark), replaces = stored.starts_with(replace_mark);
  return TargetStatus{.source = fields["source"].text,
                      .position = stored.substr(merges || replaces ? stored.find(' ') + 1 : 0),
                      .failed = number("failed"),
                      .shared = number("shared") != 0,
                      .merges = merges,
                      .replaces = replaces,
                      .keys = number("keys"),
                      .libraries = number("libraries"),
                      .used_bytes = number("used-bytes"),
                      .limit_bytes = number("limit-bytes")};
}

Result<TargetStatus> Target::status() {
  COTERIE_CHECK(commit());
  COTERIE_TRY(reply, exchange({"COTERIE", "IMPORT", "STATUS"}));
  return status_in(reply);
}

Result<std::optional<TieredRoom>> Target::tiered_room(const TargetStatus& status) {
  COTERIE_TRY(reply, exchange({"INFO"}));
  InfoFields fields = info_fields(reply.text);
  const auto number = [&](const char* name) {
    return static_cast<uint64_t>(state::parse_integer(fields[name]).value_or(0));
  };
  if (number("tiering_in_force") == 0) return std::optional<TieredRoom>();
  // The status of a sharded cluster names what all nodes can hold, unless maxmemory is lower.
  const bool is_sharded = number("shard_groups") > 0;
  return std::optional(
      TieredRoom{.limit_bytes = number("maxmemory"),
                 .used_memory_bytes = number("mem_counted_for_ceiling"),
                 .memory_limit_bytes = is_sharded ? status.limit_bytes : number("memory_ceiling")});
}

Result<TargetStatus> Target::begin(const std::string& source, bool resumes) {
  uint64_t random[2] = {};  // two runs must differ, on any machines
  if (getentropy(random, sizeof random) != 0)
    return fail(Fault::refused, "the system gives no random bytes");
  const std::string owner = fmt::format("{:016x}{:016x}", random[0], random[1]);
  COTERIE_CHECK(commit());
  const std::string_view how = resumes ? "RESUME" : "RESTART";
  const bool merges = options_.existing == Options::Existing::merge;
  Result<resp::Value> reply;
  if (!merges) reply = exchange({"COTERIE", "IMPORT", "BEGIN", owner, source, how, "ALONE"});
  // Below Feature::guarded_imports, only spare_others() protects the writes of clients.
  const bool is_open =
      !merges && reply && reply->is_error() && reply->text.starts_with("ERR syntax");
  if (is_open && !options_.accepts_clients && !options_.force) {
    return fail(Fault::refused,
                "the target is below feature level 19, so its clients could read the incomplete "
                "copy, and lose their writes. Upgrade all its nodes, or stop its clients and add "
                "--accept-clients");
  }
  if (merges || is_open) reply = exchange({"COTERIE", "IMPORT", "BEGIN", owner, source, how});
  if (!reply) return std::unexpected(reply.error());
  COTERIE_TRY(found, status_in(*reply));
  owner_ = owner;
  step_ = 0;
  spares_others_ = false;
  failed_ = found.failed;
  sent_position_ = found.position;
  sent_at_ = Stream::now();
  position = [kept = found.position] { return kept; };
  return found;
}

Result<void> Target::suspend() {
  COTERIE_CHECK(commit());
  owner_.clear();
  return {};
}

Result<void> Target::end() {
  Requests request;
  request.add({"COTERIE", "IMPORT", "END", owner_});
  COTERIE_TRY(replies, ask(std::move(request)));
  owner_.clear();
  if (replies[0].is_error()) return target_refusal(replies[0].text);
  return {};
}

Result<void> Target::add(uint64_t db, Words words, bool joined) {
  const size_t bytes = words_.size() + request_bytes(words);
  const bool full = joined ? bytes > step_bytes_max
                           : bytes > step_bytes_usual || command_count_ >= step_commands_usual;
  if (full && command_count_ > 0) COTERIE_CHECK(send_step());
  append_word(words_, std::to_string(db));
  append_word(words_, std::to_string(words.size()));
  for (const std::string_view word : words) append_word(words_, word);
  word_count_ += 2 + words.size();
  ++command_count_;
  if (const Removal removal = spares_others_ ? removal_by(words) : Removal::nothing;
      removal > removal_) {
    removal_ = removal;
    cause_of_removal_ =
        "the source's " + readable(words[0]) + (words.size() > 1 ? " " + readable(words[1]) : "");
  }
  return {};
}

CommandSink Target::sink_of_key(uint64_t db) {
  return [this, db, bytes = size_t{0}](Words words) mutable {
    const bool is_first = bytes == 0;
    bytes += request_bytes(words);
    const bool merges = options_.existing == Options::Existing::merge;
    return add(db, words, merges && !is_first && bytes <= whole_key_bytes_max);
  };
}

Result<void> Target::flush(bool spares_others) {
  const std::string_view functions[] = {"FUNCTION", "FLUSH"}, keys[] = {"FLUSHALL"};
  COTERIE_CHECK(add(0, functions));
  COTERIE_CHECK(add(0, keys, true));
  removal_ = spares_others ? Removal::everything : Removal::nothing;
  cause_of_removal_ = "a new full copy";
  return commit();
}

// Returns the same check for the case that the step is sent again, which may be a minute later.
Result<TargetLink::Objection> Target::check_removal() {
  const Removal removal = std::exchange(removal_, Removal::nothing);
  if (removal == Removal::nothing) return TargetLink::Objection();
  TargetLink::Objection check = std::bind_front(objection_to_removal, removal, cause_of_removal_);
  if (removal == Removal::everything || link_.unanswered() == 0 ||
      Stream::now() - removal_checked_at_ >= removal_check_interval) {
    COTERIE_TRY(objection, check(std::bind_front(&Target::exchange, this)));
    if (!objection.empty()) return fail(Fault::refused, objection);
    removal_checked_at_ = Stream::now();
  }
  return check;
}

Result<void> Target::send_step() {
  const bool is_large = words_.size() > steps_under_way_max * step_bytes_usual;
  while (link_.unanswered() >= (is_large ? 1 : steps_under_way_max)) COTERIE_CHECK(await_step());
  COTERIE_TRY(check, check_removal());
  sent_position_ = position();
  sent_at_ = Stream::now();
  const std::string number = std::to_string(++step_);
  std::string stored = sent_position_;
  if (options_.existing == Options::Existing::merge) stored.insert(0, merge_mark);
  if (options_.existing == Options::Existing::replace) stored.insert(0, replace_mark);
  const std::string_view first[] = {"COTERIE", "IMPORT", "STEP", owner_, number, stored};
  Requests step{fmt::format("*{}\r\n", std::size(first) + word_count_), 1};
  for (const std::string_view word : first) append_word(step.bytes, word);
  step.bytes += words_;
  words_.clear();
  word_count_ = command_count_ = 0;
  link_.send(std::move(step), std::move(check));
  return {};
}

Result<void> Target::await_step() {
  COTERIE_TRY(replies, link_.receive());
  const resp::Value& reply = replies[0];
  if (reply.elements.size() != 2) return target_refusal(reply.text);
  failed_ = static_cast<uint64_t>(reply.elements[0].integer);
  failure_ = readable(reply.elements[1].text, 512);
  if (failed_ == 0 || options_.force) return {};
  return fail(Fault::refused,
              fmt::format("a command of the source has failed in the target: {}. Run the import "
                          "again for a new full copy, or with --accept-loss to go on without it",
                          failure_));
}

Result<void> Target::commit() {
  constexpr Duration silence_max = seconds(60);  // far below the time after which an import lapses
  if (owner_.empty()) return {};
  if (command_count_ > 0 || position() != sent_position_ || Stream::now() - sent_at_ > silence_max)
    COTERIE_CHECK(send_step());
  while (link_.unanswered() > 0) COTERIE_CHECK(await_step());
  return {};
}

}  // namespace coterie::importer
