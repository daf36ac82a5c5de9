// `coterie queue`, and its verbs that add, await and delete jobs. See docs/recipes/queue.md.
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/in_context.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/queue_verb.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/client/recipes/queue_json.h"

namespace coterie::cli {

QueueVerb::QueueVerb(const std::string& verb, std::string summary, bool needs_name)
    : who_("coterie queue " + verb), flags_(who_, std::move(summary)) {
  flags_.argument(name_argument, name_, "the queue's name", needs_name);
}

void QueueVerb::format_flag(const std::string& help) {
  flags_.choice("--format", {"bytes", "json"}, format_, "json: " + help);
}

std::string QueueVerb::data_as_json(std::string_view data) const {
  if (!has_json_data() || !recipes::parse_job_json(data)) return json_of_bytes(data);
  // The text is kept, because printing its value would round long numbers.
  std::string line(data);
  std::erase_if(line, [](char byte) { return byte == '\n' || byte == '\r'; });
  return line.empty() ? "null" : line;
}

void QueueVerb::operand(std::string name, std::string help, bool required) {
  operand_name_ = name;
  operand_is_required_ = required;
  flags_.argument(std::move(name), parsed_operand_, std::move(help), false);
}

std::optional<int> QueueVerb::parse(Arguments arguments) {
  cluster_.emplace(flags_);
  cluster_->set_harmful(!who_.ends_with(" show") && !who_.ends_with(" list") &&
                        !who_.ends_with(" dead"));
  std::vector<std::string> rest(arguments.begin(), arguments.end());
  // The parser of flags would take "-x" for a flag, and correct dashes.
  if (!operand_name_.empty() && rest.size() > 1 && !rest[0].starts_with('-') &&
      !rest[1].starts_with("--") && rest[1] != "-h") {
    operand_ = std::move(rest[1]);
    rest.erase(rest.begin() + 1);
  }
  if (const std::optional<int> code = flags_.parse(rest)) return code;
  if (!operand_name_.empty() && flags_.given(operand_name_)) {
    if (operand_) return report_usage(who_, readable(parsed_operand_) + " was not expected");
    operand_ = parsed_operand_;
  }
  if (operand_is_required_ && !operand_) return report_usage(who_, operand_name_ + " is required");
  if (name_.empty() && flags_.given("--name")) return report_usage(who_, "NAME must not be empty");
  const Result<client::Client> client = cluster_->client();
  if (!client) return report_connection_flags(who_, client.error(), json());
  client_ = *client;
  queue_.emplace(*client, name_);
  return std::nullopt;
}

Result<std::optional<Duration>> QueueVerb::duration(const std::string& flag) const {
  if (!flags_.given(flag)) return std::optional<Duration>();
  COTERIE_TRY(time, read_duration_flag(flag, flags_.value(flag)));
  return std::optional(time);
}

Result<std::optional<uint64_t>> QueueVerb::number(const std::string& flag) const {
  if (!flags_.given(flag)) return std::optional<uint64_t>();
  COTERIE_TRY(value, in_context(flag, read_whole_number(flags_.value(flag))));
  return std::optional(value);
}

int QueueVerb::failed(const Error& error) const {
  if (recipes::has_code(error, "DEAD")) return report_failure(who_, error, json(), exit_no);
  if (recipes::has_code(error, "PENDING"))
    return report_failure(who_, error, json(), exit_try_later);
  return report_recipe_error(who_, error, json());
}

namespace {

// One byte too many is enough for the queue to refuse it.
Result<std::string> read_payload_from_input() {
  std::string bytes;
  char part[65536];
  while (bytes.size() <= recipes::job_bytes_max && std::feof(stdin) == 0) {
    bytes.append(part, std::fread(part, 1, sizeof part, stdin));
    if (std::ferror(stdin) != 0)
      return fail(Fault::io,
                  fmt::format("cannot read the standard input: {}", std::strerror(errno)));
  }
  return bytes;
}

Result<recipes::NewJob> read_job_flags(QueueVerb& verb) {
  recipes::NewJob job;
  if (verb.flags().given("--priority")) {
    COTERIE_TRY(priority, read_priority_flag(verb.flags().value("--priority")));
    job.priority = priority;
  }
  COTERIE_TRY(delay, verb.duration("--delay"));
  COTERIE_TRY(attempts, verb.number("--attempts"));
  COTERIE_TRY(backoff, verb.duration("--backoff"));
  COTERIE_TRY(timeout, verb.duration("--timeout"));
  job.delay = delay.value_or(Duration{});
  if (attempts) job.attempts = static_cast<uint32_t>(std::min<uint64_t>(*attempts, UINT32_MAX));
  job.backoff = backoff;
  job.timeout = timeout;
  job.keep_result = !verb.flags().given("--no-result");
  return job;
}

// Each batch is printed as soon as it is added, in case a later one fails.
Result<void> put_payloads(QueueVerb& verb, const std::string& id,
                          const std::vector<std::string>& after,
                          std::vector<std::string> payloads) {
  COTERIE_TRY(model, read_job_flags(verb));
  COTERIE_TRY(wait, verb.duration("--wait"));
  model.id = id;
  model.after = after;
  if (verb.operand() == "-") {
    COTERIE_TRY(input, read_payload_from_input());
    payloads.front() = std::move(input);
  }
  for (size_t i = 0; verb.has_json_data() && i < payloads.size(); ++i) {
    COTERIE_CHECK(recipes::parse_job_json(payloads[i], fmt::format("payload {}", i + 1)));
  }
  const client::Limit limit = limit_of_wait(wait, {});
  const size_t batch =
      std::clamp<size_t>(recipes::job_links_max / (after.size() + 1), 1, recipes::job_batch_max);
  for (size_t first = 0; first < payloads.size(); first += batch) {
    std::vector<recipes::NewJob> jobs(std::min(batch, payloads.size() - first), model);
    for (size_t i = 0; i < jobs.size(); ++i) jobs[i].payload = std::move(payloads[first + i]);
    COTERIE_TRY(all, verb.queue().put_many(
                         jobs, wait ? recipes::WhenFull::wait : recipes::WhenFull::refuse, limit));
    for (const recipes::PutJob& one : all) {
      if (verb.json()) {
        fmt::print("{{\"id\":{},\"added\":{}}}\n", json_of_bytes(one.id), one.added);
        continue;
      }
      fmt::print("{}\n", readable(one.id, one.id.size()));
      if (!one.added)
        fmt::print(stderr, "{}: not added, because the queue has this id\n", verb.who());
    }
  }
  return {};
}

int put_job(Arguments arguments) {
  QueueVerb verb("put", "Adds a job to a queue, and prints its id.");
  Flags& flags = verb.flags();
  std::string id, priority, delay, attempts, backoff, timeout, wait;
  std::vector<std::string> after;
  bool no_result = false;
  verb.operand("PAYLOAD", "the job's data; - reads it from the standard input", false);
  flags.text("--id", "ID", id, "add nothing if the queue has a job or a result with this id");
  flags.repeated("--after", "ID", after,
                 "do not start the job before this one is done; may be repeated");
  verb.format_flag("refuse a payload that is not JSON");
  flags.text("--priority", "N", priority, "higher ones are taken first (default: 0)");
  flags.text("--delay", "DURATION", delay, "do not start the job before this time has passed");
  flags.text("--attempts", "N", attempts, "for this job, instead of the queue's setting");
  flags.text("--backoff", "DURATION", backoff, "likewise");
  flags.text("--timeout", "DURATION", timeout, "likewise");
  flags.on("--no-result", no_result, "keep no result, so that the id is free once the job is done");
  flags.text("--wait", "DURATION", wait, "if the queue is full, wait this long for room");
  flags.epilogue(
      "Each argument after -- is the payload of a job of its own.\nExit codes: 0 added, or a "
      "duplicate; 66 a job of --after is unknown; 69 no node answers; 75 the queue is full; 81 it "
      "may or may not have been added.");
  std::vector<std::string> payloads = take_child_command(arguments);
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  if (verb.operand()) payloads.insert(payloads.begin(), *verb.operand());
  if (payloads.empty()) return report_usage(verb.who(), "PAYLOAD is required");
  if (flags.given("--id") && (id.empty() || payloads.size() > 1))
    return report_usage(verb.who(), "--id names one job, and must not be empty");
  const Result<void> put = put_payloads(verb, id, after, std::move(payloads));
  return put ? exit_done : verb.failed(put.error());
}

int await_job_result(Arguments arguments) {
  QueueVerb verb("result", "Waits until a job is done, and prints its result byte for byte.");
  std::string wait_text;
  verb.operand("ID", "as `coterie queue put` has printed it", true);
  verb.flags().text("--wait", "DURATION", wait_text, "give up after this time (default: never)");
  verb.format_flag("--json prints a result that is JSON as a value, not as a string");
  verb.flags().epilogue(
      "Exit codes: 1 the job is a dead letter; 66 there is no such job, or its result is no longer "
      "kept; 69 no node answers; 75 it is not done yet.");
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  const Result<std::optional<Duration>> wait = verb.duration("--wait");
  if (!wait) return verb.failed(wait.error());
  const Result<std::string> result = verb.queue().result(*verb.operand(), limit_of_wait(*wait, {}));
  if (!result) return verb.failed(result.error());
  if (verb.json()) {
    fmt::print("{{\"id\":{},\"result\":{}}}\n", json_of_bytes(*verb.operand()),
               verb.data_as_json(*result));
  } else {
    std::fwrite(result->data(), 1, result->size(), stdout);
  }
  return exit_done;
}

int change_dead_letters(Arguments arguments, bool retries) {
  QueueVerb verb(retries ? "retry" : "purge", retries
                                                  ? "Gives dead letters all their attempts again."
                                                  : "Deletes dead letters.");
  bool all = false;
  verb.operand("ID", "of one dead letter", false);
  verb.flags().on("--all", all, "all dead letters of the queue");
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  if (all == verb.operand().has_value())
    return report_usage(verb.who(), "give either an ID or --all");
  const recipes::Queue& queue = verb.queue();
  const std::string ids[] = {verb.operand().value_or("")};
  const Result<uint64_t> count = all ? (retries ? queue.retry_all() : queue.purge_all())
                                     : (retries ? queue.retry(ids) : queue.purge(ids));
  if (!count) return verb.failed(count.error());
  if (!all && *count == 0)
    return verb.failed(
        {Fault::not_found,
         retries
             ? "the queue has no dead letter with this id, or a job that it waited for was removed"
             : "the queue has no dead letter with this id"});
  const char* const done = retries ? "retried" : "purged";
  if (verb.json()) {
    fmt::print("{{\"{}\":{}}}\n", done, *count);
  } else {
    fmt::print("{} {}\n", *count, done);
  }
  return exit_done;
}

int remove_job(Arguments arguments) {
  QueueVerb verb("remove",
                 "Deletes a job in any state, or its result. Its worker loses its lease.");
  verb.operand("ID", "of the job", true);
  if (const std::optional<int> code = verb.parse(arguments)) return *code;
  const Result<bool> removed = verb.queue().remove(*verb.operand());
  if (!removed) return verb.failed(removed.error());
  if (!*removed) return verb.failed({Fault::not_found, "the queue has no job with this id"});
  if (verb.json()) fmt::print("{{\"removed\":1}}\n");
  return exit_done;
}

struct QueueVerbEntry {
  std::string_view name;
  std::string_view operands;
  std::string_view summary;
  int (*run)(Arguments);
};

constexpr QueueVerbEntry queue_verbs[] = {
    {"put", "NAME PAYLOAD [FLAGS]", "add a job", put_job},
    {"work", "NAME [FLAGS] -- CMD [ARG...]", "run a command for each job", work_on_queue},
    {"result", "NAME ID [FLAGS]", "wait for a job's result", await_job_result},
    {"show", "NAME [ID] [FLAGS]", "show a queue, or one job", show_queue},
    {"list", "[NAME] [FLAGS]", "list all queues, or the jobs of one", list_queue_jobs},
    {"dead", "NAME [FLAGS]", "list the dead letters", list_dead_letters},
    {"retry", "NAME ID|--all [FLAGS]", "queue dead letters again",
     [](Arguments arguments) { return change_dead_letters(arguments, true); }},
    {"purge", "NAME ID|--all [FLAGS]", "delete dead letters",
     [](Arguments arguments) { return change_dead_letters(arguments, false); }},
    {"remove", "NAME ID [FLAGS]", "delete a job", remove_job},
    {"configure", "NAME [FLAGS]", "change a queue's limits and defaults", configure_queue},
};

}  // namespace

int manage_queue(Arguments arguments) {
  const std::string first = arguments.empty() ? "" : arguments[0];
  std::string help = "A work queue whose jobs outlive their workers.\n\n";
  std::vector<std::string> names;
  for (const QueueVerbEntry& verb : queue_verbs) {
    if (verb.name == first) return verb.run(arguments.subspan(1));
    help += fmt::format("{:<6} coterie queue {:<34}  {}\n", names.empty() ? "Usage:" : "",
                        fmt::format("{} {}", verb.name, verb.operands), verb.summary);
    names.emplace_back(verb.name);
  }
  const bool wants_help = first == "--help" || first == "-h" || first == "help";
  if (!wants_help && !first.empty()) {
    return report_usage("coterie queue", fmt::format("there is no action '{}'{}", readable(first),
                                                     did_you_mean(first, names)));
  }
  fmt::print(
      wants_help ? stdout : stderr,
      "{}\ncoterie queue put --help lists the flags, and so does --help after the other actions.\n",
      help);
  return wants_help ? exit_done : exit_usage;
}

}  // namespace coterie::cli
