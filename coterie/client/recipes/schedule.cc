// See schedule.h.
#include "coterie/client/recipes/schedule.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/base/text/date_time.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/queue_list.h"
#include "coterie/client/recipes/reply_shape.h"

namespace coterie::recipes {

namespace {

constexpr std::array<std::string_view, 3> missed_names = {"skip", "once", "all"};
constexpr size_t zone_file_bytes_max = 64u << 10;

// Without dots, a name cannot lead out of the folder of zones.
bool is_zone_name(std::string_view name) {
  constexpr std::string_view allowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
  return !name.empty() && name[0] != '/' && name.find_first_not_of(allowed) == name.npos;
}

// Empty if it cannot be read.
std::string read_zone_file(const std::string& path) {
  std::FILE* file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return {};
  std::string bytes(zone_file_bytes_max, '\0');
  bytes.resize(std::fread(bytes.data(), 1, bytes.size(), file));
  std::fclose(file);
  return bytes;
}

Result<void> append_zone(client::Command& words, std::string_view name) {
  if (name == "UTC") return {};
  const char* given = std::getenv("TZDIR");
  const std::string folder = given != nullptr && *given != '\0' ? given : "/usr/share/zoneinfo";
  std::string rules = is_zone_name(name) ? read_zone_file(fmt::format("{}/{}", folder, name)) : "";
  if (!rules.starts_with("TZif")) {
    return fail(Fault::invalid,
                fmt::format("the time zone '{}' is not in {}. Give a name such as Europe/Berlin, "
                            "and check that the package tzdata is installed",
                            readable(name), readable(folder)));
  }
  words.insert(words.end(), {"ZONE", std::string(name), "RULES", std::move(rules)});
  return {};
}

int64_t schedule_number(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::optional<WallTime> run_time_if_any(const resp::Value& field) {
  return field.integer == 0 ? std::nullopt : std::optional(WallTime{field.integer});
}

Schedule parse_schedule(const std::vector<resp::Value>& fields) {
  ScheduleOptions options{.payload = fields[5].text,
                          .time_zone = fields[2].text,
                          .missed = parse_missed(fields[3].text).value_or(Missed::once),
                          .grace = milliseconds(fields[4].integer)};
  const std::vector<resp::Value>& job = fields[8].elements;
  for (size_t i = 0; i + 1 < job.size(); i += 2) {
    const int64_t value = schedule_number(job[i + 1].text);
    if (job[i].text == "PRIORITY") options.priority = value;
    if (job[i].text == "ATTEMPTS") options.attempts = static_cast<uint64_t>(value);
    if (job[i].text == "TIMEOUT") options.timeout = milliseconds(value);
  }
  return {fields[0].text,
          fields[1].text,
          std::move(options),
          run_time_if_any(fields[6]),
          run_time_if_any(fields[7]),
          milliseconds(fields[9].integer)};
}

Result<std::vector<PlannedRun>> parse_planned_runs(const Result<resp::Value>& reply) {
  if (!reply) return std::unexpected(reply.error());
  std::vector<PlannedRun> runs;
  runs.reserve(reply->elements.size());
  for (const resp::Value& row : reply->elements) {
    COTERIE_CHECK(expect_elements(2, row));
    runs.push_back({WallTime{row.elements[0].integer}, seconds(row.elements[1].integer)});
  }
  return runs;
}

}  // namespace

std::string_view missed_name(Missed missed) { return missed_names.at(static_cast<size_t>(missed)); }

std::optional<Missed> parse_missed(std::string_view name) {
  const auto* const found = std::ranges::find(missed_names, name);
  if (found == missed_names.end()) return std::nullopt;
  return static_cast<Missed>(found - missed_names.begin());
}

Schedules::Schedules(client::Client client, std::string_view queue)
    : object_(std::move(client), functions::library("schedule"),
              functions::object_key("queue", queue)) {}

Result<AddedSchedule> Schedules::add(std::string_view name, std::string_view expression,
                                     const ScheduleOptions& options,
                                     const client::Limit& limit) const {
  client::Command words{std::string(name), std::string(expression)};
  words.insert(words.end(),
               {"PAYLOAD", options.payload, "MISSED", std::string(missed_name(options.missed)),
                "GRACE", std::to_string(options.grace.ms())});
  COTERIE_CHECK(append_zone(words, options.time_zone));
  if (options.priority) words.insert(words.end(), {"PRIORITY", std::to_string(*options.priority)});
  if (options.attempts) words.insert(words.end(), {"ATTEMPTS", std::to_string(*options.attempts)});
  if (options.timeout)
    words.insert(words.end(), {"TIMEOUT", std::to_string(options.timeout->ms())});
  COTERIE_TRY(reply, with_elements(2, object_.call("add", std::move(words), limit)));
  return AddedSchedule{reply.elements[0].text, WallTime{reply.elements[1].integer}};
}

Result<bool> Schedules::remove(std::string_view name, const client::Limit& limit) const {
  COTERIE_TRY(reply, object_.call("remove", {std::string(name)}, limit));
  return reply.integer == 1;
}

Result<std::vector<Schedule>> Schedules::list(const client::Limit& limit) const {
  std::vector<Schedule> all;
  while (true) {
    COTERIE_TRY(page,
                object_.look("inspect", {"AFTER", all.empty() ? "" : all.back().name}, limit));
    if (page.elements.empty()) return all;
    for (const resp::Value& row : page.elements) {
      COTERIE_CHECK(expect_elements(10, row));
      all.push_back(parse_schedule(row.elements));
    }
  }
}

Result<std::vector<PlannedRun>> Schedules::next(std::string_view name, uint64_t count,
                                                const client::Limit& limit) const {
  return parse_planned_runs(
      object_.look("next", {std::string(name), "COUNT", std::to_string(count)}, limit));
}

Result<std::vector<PlannedRun>> Schedules::preview(std::string_view expression,
                                                   std::string_view time_zone, uint64_t count,
                                                   const client::Limit& limit) const {
  client::Command words{std::string(expression), "COUNT", std::to_string(count)};
  COTERIE_CHECK(append_zone(words, time_zone));
  return parse_planned_runs(object_.look("preview", std::move(words), limit));
}

Result<std::vector<std::string>> queues_with_schedules(const client::Client& client,
                                                       const client::Limit& limit) {
  return queues_with_keys(client, {":schedules"}, limit);
}

std::optional<ScheduledRun> scheduled_run(std::string_view job_id) {
  const size_t at = job_id.rfind('@');
  if (at == 0 || at == job_id.npos) return std::nullopt;
  const std::string_view text = job_id.substr(at + 1);
  const std::optional<WrittenTime> planned = read_date_time(text);
  if (!planned || planned_time_text(planned->time) != text) return std::nullopt;
  return ScheduledRun{std::string(job_id.substr(0, at)), planned->time};
}

std::string planned_time_text(WallTime time, Duration utc_offset) {
  const int64_t minutes = std::abs(utc_offset.ms()) / 60'000;
  const std::string zone =
      minutes == 0
          ? "Z"
          : fmt::format("{}{:02}:{:02}", utc_offset.ns < 0 ? '-' : '+', minutes / 60, minutes % 60);
  return utc_text({time.ms + utc_offset.ms()}, to_the_second) + zone;
}

}  // namespace coterie::recipes
