// See console.h.
#include "coterie/server/monitor/console.h"

#include <algorithm>
#include <iterator>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/monitor/page_files.h"

namespace coterie::monitor {

namespace {

constexpr std::pair<std::string_view, const char*> content_types[] = {
    {".html", "text/html; charset=utf-8"},
    {".css", "text/css; charset=utf-8"},
    {".js", "text/javascript; charset=utf-8"},
    {".svg", "image/svg+xml"}};

// Empty: the path is not one of a file.
std::string page_file_name(std::string_view path) {
  constexpr std::string_view folder = "/console/";
  if (path == "/console") return "console.html";
  if (!path.starts_with(folder) || path.ends_with(".html") || path == "/console/console") return {};
  return std::string(path.substr(folder.size())) + (is_console_page(path) ? ".html" : "");
}

std::string json_text(std::string_view bytes, size_t bytes_max = 500) {
  return json_quoted(readable(bytes, bytes_max));
}

template <class Elements, class Format>
std::string json_list(const Elements& elements, const Format& format, size_t most = SIZE_MAX) {
  std::string text = "[";
  for (const auto& element : elements) {
    if (most-- == 0) break;
    if (text.size() > 1) text += ',';
    text += format(element);
  }
  return text + "]";
}

std::string json_microseconds(std::optional<Duration> duration) {
  return duration ? std::to_string((duration->ns + 999) / 1'000) : "null";
}

// Of the others a node knows only who leads and who votes.
std::string_view role_of(const node::MemberStatus& member, const node::NodeStatus& status) {
  if (member.node == status.leader) return "leader";
  if (member.witness) return "witness";
  if (member.read_replica) return "read replica";
  if (member.standby) return "standby";
  if (member.node == status.node) return status.role;
  if (status.role == "starting") return "unknown";
  if (!member.voter) return "learner";
  return status.leader && is_reachable(member) ? "follower" : "voter";
}

// null: it is not known.
std::string console_protection(NodeId node, const server::Protections& all) {
  if (!all.contains(node)) return "null";
  std::vector<server::Safeguard> present;
  for (const auto& [safeguard, has] : all.at(node)) {
    if (has) present.push_back(safeguard);
  }
  const std::vector<server::Safeguard> lacking = server::protection_gaps(all)[node];
  const auto key = [](server::Safeguard one) { return json_text(server::words_of(one).key); };
  return fmt::format(R"({{"has":{},"lacks":{},"gap":{}}})", json_list(present, key),
                     json_list(lacking, key),
                     json_text(lacking.empty() ? "" : server::gap_text(lacking)));
}

std::string console_member(const node::MemberStatus& member, const ConsoleSources& sources) {
  const std::optional<Lag> lag = sources.history.lag_of(member, sources.reading);
  return fmt::format(
      R"({{"id":{},"role":{},"zone":{},"resp":{},"http":{},"reachable":{},"draining":{},)"
      R"("diverged":{},"roundTrip":{},"slow":{},"protection":{},"lag":{}}})",
      member.node.value, json_text(role_of(member, sources.reading.status)), json_text(member.zone),
      json_text(member.resp_address), json_text(member.http_address), is_reachable(member),
      member.draining, member.diverged, member.round_trip.ns / 1'000, member.slow,
      console_protection(member.node, sources.reading.protections),
      lag ? fmt::format(R"({{"entries":{},"ms":{}}})", lag->entries, lag->time.ms()) : "null");
}

// In the order of COLUMNS in page/console.js.
std::string console_sample(const Sample& sample, Instant now) {
  return fmt::format("[{},{:.1f},{:.1f},{:.1f},{},{},{},{},{},{},{},{}]", (now - sample.at).ms(),
                     sample.reads.per_second, sample.writes.per_second, sample.errors_per_second,
                     json_microseconds(sample.reads.median), json_microseconds(sample.reads.p99),
                     json_microseconds(sample.writes.median), json_microseconds(sample.writes.p99),
                     json_microseconds(sample.sync), json_microseconds(sample.lag),
                     sample.counted_bytes, sample.resident_bytes);
}

std::string console_slow_command(const server::SlowCommand& slow, bool with_arguments) {
  constexpr size_t words_max = 8, word_bytes_max = 160;
  const auto word = [](const std::string& text) { return json_text(text, word_bytes_max); };
  return fmt::format(
      R"({{"at":{},"us":{},"words":{},"more":{},"client":{},"name":{}}})", slow.at.ms,
      json_microseconds(slow.spent), json_list(slow.words, word, with_arguments ? words_max : 1),
      with_arguments && slow.words.size() > words_max, word(with_arguments ? slow.remote : ""),
      word(with_arguments ? slow.client_name : ""));
}

std::string console_event(const Event& event) {
  static constexpr const char* severities[] = {"info", "warning", "error"};
  return fmt::format(R"({{"at":{},"severity":"{}","text":{}}})", event.at.ms,
                     severities[static_cast<size_t>(event.severity)], json_text(event.text));
}

// When the first certificate expires that should have been renewed by now. 0: there is none.
WallTime certificate_due(const Reading& reading) {
  WallTime first;
  for (const CertificateReading& files : reading.certificates) {
    for (const Validity& one : {files.own, files.authority.value_or(files.own)}) {
      if (one.ends_soon && (first.ms == 0 || one.until < first)) first = one.until;
    }
  }
  return first;
}

std::string console_node(const Reading& reading) {
  const node::NodeStatus& status = reading.status;
  const Voters voters = count_voters(status);
  const int64_t ahead_ms = log_time_ahead_ms(reading);
  const int64_t silent_ms = status.import_silent_ms.value_or(0);
  return fmt::format(
      R"("id":{},"cluster":{},"version":{},"now":{},"started":{},"ready":{},"reason":{},)"
      R"("leader":{},"term":{},"voters":{},"votersReachable":{},"divergence":{},)"
      R"("diskFull":{},"keys":{},"dataBytes":{},"dataLimit":{},"memoryLevel":{},"clients":{},)"
      R"("clientsMax":{},"backup":{},"verifiedBackup":{},"backlog":{},"featureLevel":{},)"
      R"("certificateDue":{},"logTimeAhead":{},"importSilent":{},"storedBytes":{},)"
      R"("damagedValues":{},"tieringWaits":{})",
      status.node.value, json_text(status.cluster), json_text(reading.version), reading.now.wall.ms,
      reading.started.ms, status.ready, json_text(status.not_ready_reason), status.leader.value,
      status.term.value, voters.all, voters.reachable, json_text(status.divergence),
      status.disk_full, status.keys, reading.counted_bytes, reading.data_limit_bytes,
      static_cast<int>(reading.memory_level), reading.clients, reading.clients_max,
      status.backups.last.value_or(WallTime{}).ms,
      status.backups.last_verified.value_or(WallTime{}).ms, status.eventual.commands,
      status.feature_level.in_force, certificate_due(reading).ms,
      ahead_ms > node::log_time_ahead_ms_tolerated ? ahead_ms : 0,
      silent_ms > node::import_silence_ms_tolerated ? silent_ms : 0, status.tiering.stored_bytes,
      status.tiering.damaged_values, status.tiering.on && !status.tiering.in_force);
}

}  // namespace

bool is_console_page(std::string_view path) {
  return path.starts_with("/console") && path.find('.') == std::string_view::npos;
}

std::optional<http::HttpReply> console_file(std::string_view path) {
  // The address is relative, so that it also holds behind a proxy that adds a prefix.
  if (path == "/")
    return http::HttpReply{
        .status = 303, .body = "see /console\n", .headers = "Location: console\r\n"};
  const std::string name = page_file_name(path);
  for (const PageFile& file : page_files()) {
    for (const auto& [ending, type] : content_types) {
      if (file.name == name && name.ends_with(ending))
        return http::HttpReply{200, std::string(file.text), type, console_headers};
    }
  }
  return {};
}

http::HttpReply console_data(const ConsoleSources& sources) {
  const Reading& reading = sources.reading;
  const auto member = [&](const node::MemberStatus& one) { return console_member(one, sources); };
  const auto sample = [&](const Sample& one) { return console_sample(one, reading.now.monotonic); };
  const auto slow = [&](const server::SlowCommand& one) {
    return console_slow_command(one, sources.with_arguments);
  };
  return {200,
          fmt::format(R"({{{},"user":{},"withArguments":{},"slowFrom":{},"members":{},"slow":{},)"
                      R"("events":{},"shards":{},"samples":{}}})",
                      console_node(reading), json_text(sources.user), sources.with_arguments,
                      sources.slow_microseconds, json_list(reading.status.members, member),
                      json_list(sources.slow_log, slow, console_slow_commands_max),
                      json_list(sources.events.all(), console_event),
                      reading.shards != nullptr ? shard_health_json(*reading.shards) : "null",
                      json_list(sources.history.samples(), sample)),
          "application/json", console_headers};
}

}  // namespace coterie::monitor
