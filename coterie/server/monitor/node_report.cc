// See node_report.h.
#include "coterie/server/monitor/node_report.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/reply.h"

namespace coterie::monitor {

namespace {

constexpr std::string_view readings_question = "readings";
constexpr size_t report_bytes_max = 1u << 20;
// Over 70 years, and low enough that sums of a few times do not overflow.
constexpr Duration reported_time_max = {int64_t{1} << 61};

// Until the first certificate expires that should have been renewed by now.
std::optional<int64_t> certificate_left_ms(const Reading& reading) {
  std::optional<int64_t> least;
  for (const CertificateReading& files : reading.certificates) {
    for (const Validity& one : {files.own, files.authority.value_or(files.own)}) {
      if (one.ends_soon)
        least = std::min(least.value_or(INT64_MAX), one.until.ms - reading.now.wall.ms);
    }
  }
  return least;
}

bool is_sound(const NodeReport& report) {
  const auto is_duration = [](Duration time) { return time.ns >= 0 && time <= reported_time_max; };
  const auto is_past = [&](Instant at) { return at.ns >= 0 && at <= report.now; };
  const auto is_sound_sample = [&](const Sample& sample) {
    return is_past(sample.at) && sample.period.ns > 0 && is_duration(sample.period) &&
           is_duration(sample.sync_time) && is_duration(sample.processor_time) &&
           is_duration(sample.lag) && sample.reads.is_valid() && sample.writes.is_valid();
  };
  return is_duration({report.now.ns}) && report.samples.size() <= NodeReport::samples_max &&
         report.events.size() <= Events::events_max && report.tasks.size() <= tasks_max &&
         std::ranges::all_of(report.samples, is_sound_sample) &&
         std::ranges::all_of(report.events, [&](const Event& event) {
           return is_past(event.at) && event.severity <= Severity::error;
         });
}

}  // namespace

NodeState state_of(const Reading& reading, const History& history) {
  const node::NodeStatus& status = reading.status;
  const auto age_ms = [&](std::optional<WallTime> time) {
    return time ? std::optional(reading.now.wall.ms - time->ms) : std::nullopt;
  };
  const auto beyond = [](int64_t ms, int64_t tolerated) { return ms > tolerated ? ms : 0; };
  NodeState state{
      .version = reading.version,
      .role = status.role,
      .not_ready_reason = status.not_ready_reason,
      .divergence = status.divergence,
      .up_ms = reading.now.wall.ms - reading.started.ms,
      .clients = reading.clients,
      .clients_max = reading.clients_max,
      .resident_bytes = status.memory.resident_bytes,
      .memory_bytes = reading.process_limit_bytes > 0 ? reading.process_limit_bytes
                                                      : status.memory.machine_bytes,
      .disk_bytes = reading.disk_bytes,
      .disk_free_bytes = reading.disk_free_bytes,
      .disk_full = status.disk_full,
      .stored_bytes = status.tiering.stored_bytes,
      .damaged_values = status.tiering.damaged_values,
      .backlog = status.eventual.commands,
      .certificate_left_ms = certificate_left_ms(reading),
      .log_time_ahead_ms = beyond(log_time_ahead_ms(reading), node::log_time_ahead_ms_tolerated),
      .keys = status.keys,
      .data_bytes = reading.counted_bytes,
      .data_limit_bytes = reading.data_limit_bytes,
      .memory_level = static_cast<uint8_t>(reading.memory_level),
      .backup_age_ms = age_ms(status.backups.last),
      .verified_backup_age_ms = age_ms(status.backups.last_verified),
      .import_silent_ms =
          beyond(status.import_silent_ms.value_or(0), node::import_silence_ms_tolerated),
      .tiering_waits = status.tiering.on && !status.tiering.in_force};
  for (const node::MemberStatus& member : status.members) {
    if (member.node == status.node) continue;
    state.links.push_back({member.node, member.connected, !member.silent, member.slow,
                           member.round_trip, history.lag_as_follower(member, reading)});
  }
  return state;
}

void add_past(NodeReport& report, const ReportRequest& request, const History& history,
              const Events& events) {
  ReportCursor cursor;
  for (const ReportCursor& one : request.cursors) {
    if (one.node == report.node && one.run == report.run) cursor = one;
  }
  const std::deque<Sample>& samples = history.samples();
  auto next = std::ranges::upper_bound(samples, cursor.sample, {}, &Sample::at);
  while (next != samples.end() && report.samples.size() < NodeReport::samples_max)
    report.samples.push_back(*next++);
  report.has_more = next != samples.end();
  for (const Event& event : events.all()) {
    if (event.number <= cursor.event) break;
    report.events.push_back(event);
  }
  std::ranges::reverse(report.events);
}

std::vector<std::string> encode_request(const ReportRequest& request) {
  return {std::string(readings_question), to_wire(request).text()};
}

std::optional<ReportRequest> decode_request(const std::vector<std::string>& words) {
  if (words.size() != 2 || words[0] != readings_question || words[1].size() > report_bytes_max)
    return {};
  Result<ReportRequest> request = from_wire<ReportRequest>(Payload::copy_of(words[1]));
  return request ? std::optional(std::move(*request)) : std::nullopt;
}

Payload encode_report(const NodeReport& report) {
  ReplyBuilder reply;
  reply.bulk(to_wire(report).view());
  return reply.take();
}

std::optional<NodeReport> decode_report(const Payload& answer) {
  const std::string_view bytes = answer.view();
  const size_t begin = bytes.find('\n') + 1;
  if (bytes.size() > report_bytes_max || bytes.size() < begin + 2) return {};
  const size_t size = bytes.size() - begin - 2;
  if (bytes.substr(0, begin) != fmt::format("${}\r\n", size)) return {};
  Result<NodeReport> report = from_wire<NodeReport>(answer.slice(begin, size));
  return report && is_sound(*report) ? std::optional(std::move(*report)) : std::nullopt;
}

}  // namespace coterie::monitor
