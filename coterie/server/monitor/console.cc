// See console.h.
#include "coterie/server/monitor/console.h"

#include <algorithm>
#include <iterator>
#include <map>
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

std::string json_number(std::optional<int64_t> number) {
  return number ? std::to_string(*number) : "null";
}

std::string json_node(NodeId node) { return std::to_string(node.value); }

// Of the nodes that answer, and of this one.
using NodeStates = std::map<NodeId, const NodeState*>;

// Without a node's report, all that is known is whether it leads and whether it votes.
std::string_view role_of(const node::MemberStatus& member, const node::NodeStatus& status,
                         const NodeState* state) {
  if (member.node == status.leader) return "leader";
  if (member.witness) return "witness";
  if (member.read_replica) return "read replica";
  if (member.standby) return "standby";
  // Two nodes may both believe for a moment that they lead.
  if (state != nullptr && (state->role != "leader" || !status.leader)) return state->role;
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

std::string console_standby(const Reading& reading) {
  const std::optional<node::StandbyStatus>& standby = reading.status.standby;
  if (!standby) return "null";
  return fmt::format(R"({{"primary":{},"lag":{},"consistent":{}}})", json_text(standby->primary),
                     standby->until ? std::to_string(standby->lag_ms(reading.now.wall)) : "null",
                     standby->is_consistent);
}

std::string console_job(const node::JobStatus& job) {
  return fmt::format(R"({{"name":"{}","node":{},"problem":{}}})", job.name, job.node.value,
                     json_quoted(job.problem));
}

std::string console_link(const LinkEnd& link) {
  return fmt::format("[{},{:d},{:d},{:d},{}]", link.peer.value, link.sends, link.hears,
                     link.is_slow, link.round_trip.ns / 1'000);
}

std::string console_state(const NodeState& state) {
  return fmt::format(
      R"({{"version":{},"notReady":{},"divergence":{},"upFor":{},"clients":{},"clientsMax":{},)"
      R"("resident":{},"memory":{},"disk":{},"diskFree":{},"diskFull":{},"storedBytes":{},)"
      R"("damagedValues":{},"backlog":{},"certificateLeft":{},"logTimeAhead":{},"links":{},)"
      R"("keys":{},"dataBytes":{},"dataLimit":{},"memoryLevel":{},"backupAge":{},)"
      R"("verifiedBackupAge":{},"importSilent":{},"tieringWaits":{}}})",
      json_text(state.version), json_text(state.not_ready_reason), json_text(state.divergence),
      state.up_ms, state.clients, state.clients_max, state.resident_bytes, state.memory_bytes,
      state.disk_bytes, state.disk_free_bytes, state.disk_full, state.stored_bytes,
      state.damaged_values, state.backlog, json_number(state.certificate_left_ms),
      state.log_time_ahead_ms, json_list(state.links, console_link), state.keys, state.data_bytes,
      state.data_limit_bytes, state.memory_level, json_number(state.backup_age_ms),
      json_number(state.verified_backup_age_ms), state.import_silent_ms, state.tiering_waits);
}

// As the leaders of its groups say. This node's estimate stands in for a leader that does not report.
std::string console_lag(const node::MemberStatus& member, const ConsoleSources& sources,
                        const NodeStates& states) {
  const NodeId leader = sources.reading.status.leader;
  std::optional<Lag> lag = member.node == leader ? Lag{}
                           : states.contains(leader)
                               ? std::optional<Lag>()
                               : sources.history.lag_of(member, sources.reading);
  for (const auto& [node, state] : states) {
    for (const LinkEnd& link : state->links) {
      if (link.peer == member.node && link.lag) (lag ? *lag : lag.emplace()).add(*link.lag);
    }
  }
  return lag ? fmt::format(R"({{"entries":{},"ms":{}}})", lag->entries, lag->time.ms()) : "null";
}

std::string console_member(const node::MemberStatus& member, const ConsoleSources& sources,
                           const NodeStates& states) {
  const NodeState* state = states.contains(member.node) ? states.at(member.node) : nullptr;
  return fmt::format(
      R"({{"id":{},"role":{},"votes":{},"witness":{},"zone":{},"resp":{},"http":{},"draining":{},)"
      R"("diverged":{},"protection":{},"lag":{},"state":{}}})",
      member.node.value, json_text(role_of(member, sources.reading.status, state)), member.voter,
      member.witness, json_text(member.zone), json_text(member.resp_address),
      json_text(member.http_address), member.draining, member.diverged,
      console_protection(member.node, sources.reading.protections),
      console_lag(member, sources, states), state != nullptr ? console_state(*state) : "null");
}

// In the order of COLUMNS in page/cluster_charts.js.
std::string console_second(int64_t second, const ClusterSecond& all, Instant now) {
  return fmt::format(
      "[{},{:.1f},{:.1f},{:.1f},{},{},{},{},{},{},{},{},{}]",
      std::max<int64_t>(now.ms_floor() - second * 1'000, 0), all.reads.per_second,
      all.writes.per_second, all.errors_per_second, json_microseconds(all.reads.median),
      json_microseconds(all.reads.p99), json_microseconds(all.writes.median),
      json_microseconds(all.writes.p99),
      all.syncs > 0 ? fmt::format("{:.0f}", all.sync_seconds * 1e6 / all.syncs) : "null",
      json_microseconds(all.lag), all.counted_bytes, all.of_nodes.size(), all.members);
}

// The seconds of the cluster, and of each node the means of every five, which keeps the reply small.
std::string console_past(const ConsoleSources& sources) {
  constexpr int64_t step = 5;
  struct Sums {
    double count = 0, requests = 0, cores = 0, resident = 0;
  };
  const Instant now = sources.reading.now.monotonic;
  const int64_t last = sources.cluster.last_complete_second(sources.reading.status, now);
  std::vector<std::string> rows;
  std::map<NodeId, std::map<int64_t, Sums>> nodes;  // by the steps before the last second
  for (const auto& [second, all] : sources.cluster.history().seconds_known()) {
    if (second > last) break;
    rows.push_back(console_second(second, all, now));
    for (const ClusterSecond::OfNode& one : all.of_nodes) {
      Sums& sums = nodes[one.node][(last - second) / step];
      sums = {sums.count + 1, sums.requests + one.requests_per_second, sums.cores + one.cores,
              sums.resident + static_cast<double>(one.resident_bytes)};
    }
  }
  const auto point = [](const auto& one) {
    const Sums& sums = one.second;
    return fmt::format("[{},{:.1f},{:.3f},{:.0f}]", one.first * step * 1'000,
                       sums.requests / sums.count, sums.cores / sums.count,
                       sums.resident / sums.count);
  };
  const auto of_node = [&](const auto& one) {
    return fmt::format("[{},{}]", one.first.value, json_list(one.second, point));
  };
  return fmt::format(R"("samples":[{}],"loads":{})", fmt::join(rows, ","),
                     json_list(nodes, of_node));
}

std::string console_tasks(const ConsoleSources& sources) {
  static constexpr const char* kinds[] = {"backup", "export",   "continuous",
                                          "index",  "snapshot", "move"};
  const node::NodeStatus& status = sources.reading.status;
  std::vector<Task> parts = sources.tasks;
  uint64_t keys = status.databases.empty() ? 0 : status.databases[0].keys;
  for (const node::MemberStatus& member : status.members) {
    const NodeReport* report = sources.cluster.report_of(member, sources.reading.now.monotonic);
    if (report == nullptr) continue;
    parts.insert(parts.end(), report->tasks.begin(), report->tasks.end());
    if (status.keys == 0) keys = std::max(keys, report->state.keys);  // a witness counts none
  }
  return json_list(whole_tasks(parts, keys), [&](const Task& task) {
    return fmt::format(
        R"({{"kind":"{}","node":{},"group":{},"number":{},"name":{},"left":{},"total":{},"sent":{}}})",
        kinds[static_cast<size_t>(task.kind)], task.node.value, task.group.value, task.number,
        sources.with_index_names ? json_text(task.name, 100) : "null", task.left, task.total,
        task.sent_bytes);
  });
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

std::string console_event(const ClusterEvent& event, Now now) {
  static constexpr const char* severities[] = {"info", "warning", "error"};
  return fmt::format(R"({{"at":{},"severity":"{}","text":{},"seenBy":{}}})",
                     now.wall.ms - (now.monotonic - event.at).ms(),
                     severities[static_cast<size_t>(event.severity)], json_text(event.text),
                     event.is_about_itself ? "[]" : json_list(event.seen_by, json_node));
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
  const node::NodeStatus& status = reading.status;
  const NodeState own = state_of(reading, sources.history);
  NodeStates states{{status.node, &own}};
  for (const node::MemberStatus& member : status.members) {
    if (const NodeReport* report = sources.cluster.report_of(member, reading.now.monotonic))
      states.emplace(member.node, &report->state);
  }
  const auto member = [&](const auto& one) { return console_member(one, sources, states); };
  const auto event = [&](const ClusterEvent& one) { return console_event(one, reading.now); };
  const auto slow = [&](const server::SlowCommand& one) {
    return console_slow_command(one, sources.with_arguments);
  };
  return {
      200,
      fmt::format(
          R"({{"id":{},"cluster":{},"now":{},"leader":{},"term":{},"featureLevel":{},"state":{},)"
          R"("user":{},"withArguments":{},"slowFrom":{},"slow":{},"members":{},)"
          R"("shards":{},"tasks":{},"events":{},"standby":{},"copiedAge":{},"jobs":{},"work":{{{}}},{}}})",
          status.node.value, json_text(status.cluster), reading.now.wall.ms, status.leader.value,
          status.term.value, status.feature_level.in_force, console_state(own),
          json_text(sources.user), sources.with_arguments, sources.slow_microseconds,
          json_list(sources.slow_log, slow, console_slow_commands_max),
          json_list(status.members, member),
          reading.shards != nullptr ? shard_health_json(*reading.shards) : "null",
          console_tasks(sources), json_list(sources.cluster.history().events(), event),
          console_standby(reading),
          status.copied_until
              ? std::to_string(std::max<int64_t>(reading.now.wall.ms - status.copied_until->ms, 0))
              : "null",
          json_list(status.jobs, console_job), sources.work, console_past(sources)),
      "application/json", console_headers};
}

}  // namespace coterie::monitor
