// See work_facts.h.
#include "cli/operate/work_facts.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include <boost/json.hpp>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"

namespace coterie::cli {

namespace {

uint64_t work_number(const boost::json::value& object, const char* name) {
  return object.at(name).to_number<uint64_t>();
}

Duration work_duration(const boost::json::value& object, const char* name) {
  return milliseconds(static_cast<int64_t>(std::min<uint64_t>(work_number(object, name), 1e12)));
}

// The node has escaped it. Only a text that it has not is escaped here, so that no backslash is doubled twice.
std::string work_name(const boost::json::value& object, const char* field) {
  std::string name(object.at(field).as_string()), plain = name;
  std::erase(plain, '\\');
  return readable(plain, plain.size()) == plain ? name : readable(name);
}

StuckWork read_stuck_work(const boost::json::value& report, const char* list, const char* figure,
                          const char* duration = nullptr) {
  StuckWork stuck{work_number(report.at("totals"), figure)};
  for (const boost::json::value& one : report.at(list).as_array()) {
    if (work_number(one, figure) == 0) continue;
    stuck.examples.push_back(
        {work_name(one, "name"), one.as_object().contains("queue") ? work_name(one, "queue") : "",
         work_number(one, "db"), duration != nullptr ? work_duration(one, duration) : Duration()});
  }
  return stuck;
}

std::optional<WorkFacts> ask_once_about_work(const client::Client& cluster, Duration patience) {
  const Result<client::NodeReply> reply =
      cluster.ask({"COTERIE", "STATUS", "WORK"},
                  {.reply_timeout = patience,
                   .passes_on = [](const resp::Value& value) { return value.is_error(); }});
  if (!reply || reply->value.is_error()) return std::nullopt;
  try {
    const boost::json::value report = boost::json::parse(reply->value.text);
    const boost::json::value& totals = report.at("totals");
    return WorkFacts{work_number(totals, "queues") + work_number(totals, "schedules") +
                         work_number(totals, "services"),
                     read_stuck_work(report, "schedules", "overdue_schedules", "late_ms"),
                     read_stuck_work(report, "queues", "unattended_queues", "oldest_job_ms"),
                     read_stuck_work(report, "queues", "queues_with_dead_letters"),
                     read_stuck_work(report, "services", "down_services"),
                     work_number(totals, "dead"),
                     !report.at("counting").as_array().empty(),
                     report.at("unreachable").as_array().size(),
                     work_number(totals, "unread"),
                     work_duration(report, "age_ms")};
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

std::optional<WorkFacts> await_new_census(const client::Client& cluster, Duration patience) {
  const Instant began = client::now();
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
    std::optional<WorkFacts> facts = ask_once_about_work(cluster, patience);
    const Duration waited = client::now() - began;
    if (!facts) return facts;
    if (facts->is_counting ? waited >= std::max(patience, seconds(30))
                           : facts->age <= waited || waited >= patience)
      return facts;
  }
}

}  // namespace

std::optional<WorkFacts> ask_about_work(const client::Client& cluster, Duration patience) {
  std::optional<WorkFacts> facts = await_new_census(cluster, patience);
  if (!facts || facts->unattended_queues.count == 0) return facts;
  // The census may have met a worker between two jobs. The next one sees that it makes progress.
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  const std::optional<WorkFacts> again = await_new_census(cluster, patience);
  return again ? again : facts;
}

}  // namespace coterie::cli
