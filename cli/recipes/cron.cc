// `coterie cron`: adds, removes and lists schedules, and shows when they run. See
// docs/recipes/schedule.md.
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/operate/cluster_flags.h"
#include "cli/recipes/child_flags.h"
#include "cli/recipes/report.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_list.h"
#include "coterie/client/recipes/schedule.h"

namespace coterie::cli {

namespace {

constexpr const char* cron_subcommand = "coterie cron";

struct CronRequest {
  std::string action, name, expression, queue;
  std::string missed = "once", grace = "1m", priority, timeout;
  uint64_t attempts = 0, count = 5;
  recipes::ScheduleOptions options;
  bool json = false;
};

void bind_cron_flags(Flags& flags, CronRequest& request) {
  flags.argument("ACTION", request.action, "add, remove, list, next or preview", true);
  flags.argument(name_argument, request.name, "of the schedule", false);
  flags.argument("EXPRESSION", request.expression, "in quotes, such as '*/5 * * * *'", false);
  flags.text("--queue", "NAME", request.queue, "the queue of the jobs (default: NAME)");
  flags.text("--payload", "TEXT", request.options.payload, "the payload of each job");
  flags.text("--time-zone", "ZONE", request.options.time_zone, "such as Europe/Berlin");
  flags.choice("--missed", {"skip", "once", "all"}, request.missed,
               "which runs are enqueued after a time without workers");
  flags.text("--grace", "DURATION", request.grace, "a run counts as missed after this time");
  flags.text("--priority", "N", request.priority, "of the jobs; higher ones are taken first");
  flags.number("--attempts", "N", request.attempts, "of each job; 0: as the queue says");
  flags.text("--timeout", "DURATION", request.timeout, "of an attempt (default: the queue's)");
  flags.number("--count", "N", request.count, "how many runs next and preview print");
  flags.epilogue(
      "Actions:\n"
      "  add      NAME EXPRESSION: add a schedule or replace it; it is safe to repeat\n"
      "  remove   NAME: remove a schedule; its jobs stay in the queue\n"
      "  list     print the schedules of --queue, or of all queues\n"
      "  next     NAME: print the next runs of a schedule\n"
      "  preview  EXPRESSION: print the runs that a schedule would have\n"
      "The jobs are enqueued and run by `coterie queue work QUEUE -- COMMAND`.");
}

// What is wrong with the action, its arguments or its choice of flags. Empty: nothing.
std::string cron_mistake(const Flags& flags, const CronRequest& request) {
  struct Action {
    std::string_view name, arguments, flags;
  };
  constexpr Action actions[] = {
      {"add", "NAME and EXPRESSION",
       "--queue --payload --time-zone --missed --grace --priority --attempts --timeout"},
      {"remove", "NAME", "--queue"},
      {"list", "no arguments", "--queue"},
      {"next", "NAME", "--queue --count"},
      {"preview", "EXPRESSION", "--time-zone --count"}};
  for (const Action& action : actions) {
    if (action.name != request.action) continue;
    if (request.name.empty() != (action.name == "list") ||
        flags.given("EXPRESSION") != (action.name == "add"))
      return fmt::format("{} takes {}", action.name, action.arguments);
    for (const char* flag : {"--queue", "--payload", "--time-zone", "--missed", "--grace",
                             "--priority", "--attempts", "--timeout", "--count"}) {
      if (flags.given(flag) && action.flags.find(flag) == std::string_view::npos)
        return fmt::format("{} has no flag {}", action.name, flag);
    }
    return flags.given("--queue") && request.queue.empty() ? "--queue must not be empty" : "";
  }
  return fmt::format("'{}' is not add, remove, list, next or preview", readable(request.action));
}

Result<recipes::ScheduleOptions> schedule_options(const CronRequest& request) {
  recipes::ScheduleOptions options = request.options;
  options.missed = recipes::parse_missed(request.missed).value_or(options.missed);
  COTERIE_TRY(grace, read_duration_flag("--grace", request.grace));
  options.grace = grace;
  if (request.attempts != 0) options.attempts = request.attempts;
  if (!request.timeout.empty()) {
    COTERIE_TRY(timeout, read_duration_flag("--timeout", request.timeout));
    options.timeout = timeout;
  }
  if (!request.priority.empty()) {
    COTERIE_TRY(priority, read_priority_flag(request.priority));
    options.priority = priority;
  }
  return options;
}

Result<void> add_schedule(const recipes::Schedules& schedules, const CronRequest& request) {
  COTERIE_TRY(options, schedule_options(request));
  COTERIE_TRY(added, schedules.add(request.name, request.expression, options));
  const std::string next = recipes::planned_time_text(added.next);
  if (request.json) {
    fmt::print("{{\"outcome\":{},\"next\":\"{}\"}}\n", json_of_bytes(added.outcome), next);
  } else {
    fmt::print("{}; the next run is at {}\n", readable(added.outcome), next);
  }
  return {};
}

std::unexpected<Error> no_such_schedule(const CronRequest& request) {
  return fail(Fault::not_found,
              fmt::format("the queue '{}' has no schedule '{}' (`coterie cron list` shows all, and "
                          "--queue names another queue)",
                          readable(request.queue), readable(request.name)));
}

Result<void> remove_schedule(const recipes::Schedules& schedules, const CronRequest& request) {
  COTERIE_TRY(existed, schedules.remove(request.name));
  if (!existed) return no_such_schedule(request);
  fmt::print("{}\n", request.json ? R"({"outcome":"removed"})" : "removed");
  return {};
}

Result<void> print_planned_runs(const recipes::Schedules& schedules, const CronRequest& request) {
  const Result<std::vector<recipes::PlannedRun>> runs =
      request.action == "next"
          ? schedules.next(request.name, request.count)
          : schedules.preview(request.name, request.options.time_zone, request.count);
  if (!runs && runs.error().fault == Fault::not_found) return no_such_schedule(request);
  if (!runs) return std::unexpected(runs.error());
  std::string list;
  for (const recipes::PlannedRun& run : *runs) {
    const std::string time = recipes::planned_time_text(run.time, run.utc_offset);
    list += request.json ? (list.empty() ? "" : ",") + json_quoted(time) : time + '\n';
  }
  fmt::print("{}", request.json ? "{\"runs\":[" + list + "]}\n" : list);
  return {};
}

std::string schedule_json(const std::string& queue, const recipes::Schedule& schedule) {
  const auto time = [](std::optional<WallTime> run) {
    return run ? json_quoted(recipes::planned_time_text(*run)) : "null";
  };
  const auto number = [](const auto& value) { return value ? std::to_string(*value) : "null"; };
  const recipes::ScheduleOptions& options = schedule.options;
  return fmt::format(
      R"({{"name":{},"queue":{},"expression":{},"time_zone":{},"missed":"{}","grace_ms":{},"payload":{},)"
      R"("priority":{},"attempts":{},"timeout_ms":{},"next":{},"last":{},"overdue_ms":{}}})",
      json_of_bytes(schedule.name), json_of_bytes(queue), json_of_bytes(schedule.expression),
      json_of_bytes(options.time_zone), recipes::missed_name(options.missed), options.grace.ms(),
      json_of_bytes(options.payload), number(options.priority), number(options.attempts),
      options.timeout ? std::to_string(options.timeout->ms()) : "null", time(schedule.next),
      time(schedule.last), schedule.overdue.ms());
}

void print_schedule(const std::string& queue, const recipes::Schedule& schedule) {
  const auto time = [](std::optional<WallTime> run) {
    return run ? recipes::planned_time_text(*run) : "none";
  };
  fmt::print("{}  '{}' {}  queue {}  missed {}  last {}  next {}{}\n", readable(schedule.name),
             readable(schedule.expression), readable(schedule.options.time_zone), readable(queue),
             recipes::missed_name(schedule.options.missed), time(schedule.last),
             time(schedule.next),
             schedule.overdue > schedule.options.grace
                 ? "  OVERDUE: the queue is full, or no worker is asking it for jobs"
                 : "");
}

Result<void> list_schedules(const client::Client& client, const CronRequest& request) {
  COTERIE_TRY(queues, request.queue.empty()
                          ? recipes::queues_with_schedules(client)
                          : Result<std::vector<std::string>>(std::vector{request.queue}));
  std::string list;
  size_t count = 0;
  for (const std::string& queue : queues) {
    const Result<std::vector<recipes::Schedule>> schedules =
        recipes::Schedules(client, queue).list();
    if (!schedules && request.queue.empty() && recipes::is_left_out_of_lists(schedules.error()))
      continue;
    if (!schedules) return std::unexpected(schedules.error());
    count += schedules->size();
    for (const recipes::Schedule& one : *schedules) {
      if (request.json) list += (list.empty() ? "" : ",") + schedule_json(queue, one);
      if (!request.json) print_schedule(queue, one);
    }
  }
  if (request.json) fmt::print("{{\"schedules\":[{}]}}\n", list);
  if (!request.json && count == 0) fmt::print("no schedules\n");
  return {};
}

Result<void> carry_out_cron(const client::Client& client, CronRequest request) {
  if (request.action == "list") return list_schedules(client, request);
  if (request.queue.empty()) request.queue = request.name;
  const recipes::Schedules schedules(client, request.queue);
  if (request.action == "add") return add_schedule(schedules, request);
  if (request.action == "remove") return remove_schedule(schedules, request);
  return print_planned_runs(schedules, request);
}

}  // namespace

int manage_schedules(Arguments arguments) {
  Flags flags(cron_subcommand,
              "Manages schedules, which put a job into a queue at the times of a cron expression.");
  CronRequest request;
  bind_cron_flags(flags, request);
  ClusterFlags cluster(flags);
  const std::optional<int> code = flags.parse(arguments);
  if (code == exit_usage && !take_child_command(arguments).empty()) {
    fmt::print(stderr,
               "{}: a schedule only puts jobs into a queue: add it without a command, and run "
               "`coterie queue work NAME -- COMMAND`\n",
               cron_subcommand);
  }
  if (code) return *code;
  if (const std::string mistake = cron_mistake(flags, request); !mistake.empty())
    return report_usage(cron_subcommand, mistake);
  cluster.set_harmful(request.action == "add" || request.action == "remove");
  request.json = cluster.json();
  const Result<client::Client> client = cluster.client();
  if (!client) return report_connection_flags(cron_subcommand, client.error(), cluster.json());
  const Result<void> done = carry_out_cron(*client, std::move(request));
  return done ? exit_done : report_recipe_error(cron_subcommand, done.error(), cluster.json());
}

}  // namespace coterie::cli
