// coterie drain: moves leadership and clients away from a node or a zone, waits until that is done, and
// says whether the drained nodes can be stopped.
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/in_context.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/json_fields.h"
#include "cli/operate/progress.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/server/state/data/drains.h"

namespace coterie::cli {

namespace {

constexpr std::string_view drain_name = "coterie drain";
constexpr auto drain_poll_interval = std::chrono::milliseconds(100);
// Nodes report their health about once a second.
constexpr auto health_patience = std::chrono::seconds(2);

// The reply to COTERIE DRAINS.
struct DrainReport {
  struct Node {
    uint64_t id = 0;
    std::string zone;
    bool reachable = false;
    std::optional<uint64_t> old_clients;  // none: it has not confirmed its drain
    uint64_t new_clients = 0;
  };
  boost::json::object json;
  std::vector<std::string> drained;
  std::vector<Node> nodes;
  uint64_t leader = 0, voters = 0, voters_left = 0;
  bool majority_left = false;  // also in every data group
  std::vector<uint64_t> groups_led, groups_without_majority;
};

Result<DrainReport> parse_drain_report(const std::string& text) {
  try {
    DrainReport report;
    const boost::json::object& json = report.json = boost::json::parse(text).as_object();
    for (const auto& target : json.at("drained").as_array())
      report.drained.emplace_back(target.as_string());
    for (const auto& one : json.at("nodes").as_array()) {
      DrainReport::Node& node = report.nodes.emplace_back();
      node.id = json_count(one.at("id"));
      node.zone = one.at("zone").as_string();
      node.reachable = one.at("reachable").as_bool();
      if (!one.at("old_clients").is_null()) node.old_clients = json_count(one.at("old_clients"));
      node.new_clients = json_count(one.at("new_clients"));
    }
    report.leader = json_count(json.at("leader"));
    report.voters = json_count(json.at("voters"));
    report.voters_left = json_count(json.at("voters_left"));
    report.majority_left = json.at("majority_left").as_bool();
    if (!json.contains("groups_led")) return report;
    using Ids = std::vector<uint64_t>;
    report.groups_led = boost::json::value_to<Ids>(json.at("groups_led"));
    report.groups_without_majority = boost::json::value_to<Ids>(json.at("groups_without_majority"));
    return report;
  } catch (const std::exception&) {
    return fail(Fault::corrupt, "the node's reply to COTERIE DRAINS is malformed");
  }
}

// The commands of a drain, with their errors in the user's terms.
class DrainLink {
 public:
  explicit DrainLink(client::Client client) : client_(std::move(client)) {}

  // Whether any command has got as far as a node.
  bool has_reached_node() const { return has_reached_node_; }

  Result<resp::Value> ask(const client::Command& words) {
    Result<client::NodeReply> answer = client_.ask(words);
    has_reached_node_ |= answer || answer.error().fault == Fault::outcome_unknown;
    if (!answer) return std::unexpected(answer.error());
    const resp::Value& reply = answer->value;
    if (!reply.is_error()) return reply;
    const std::string& text = reply.text;
    if (text.starts_with("UNKNOWN") || text.starts_with("CLUSTERDOWN") ||
        text.starts_with("LOADING"))
      return fail(Fault::timed_out, text + ". It is safe to run the command again");
    const Error error{Fault::refused, text.starts_with("ERR ") ? text.substr(4) : text};
    return fail(error.fault, error.message + (text.starts_with("NO") ? login_advice(error) : ""));
  }

  Result<DrainReport> report() {
    COTERIE_TRY(reply, ask({"COTERIE", "DRAINS"}));
    return parse_drain_report(reply.text);
  }

 private:
  client::Client client_;
  bool has_reached_node_ = false;
};

std::string clients_text(uint64_t count) {
  return fmt::format("{} client{}", count, count == 1 ? "" : "s");
}

// What is still to happen; empty: nothing.
std::string drain_remainder(const DrainReport& report) {
  if (report.leader == 0) return "no leader is known";
  for (const DrainReport::Node& node : report.nodes) {
    if (node.id == report.leader) return fmt::format("node {} still leads", node.id);
    if (!node.reachable) continue;
    if (!node.old_clients) return fmt::format("node {} has not begun to drain", node.id);
    if (*node.old_clients > 0)
      return fmt::format("node {} still has {}", node.id, clients_text(*node.old_clients));
  }
  if (!report.groups_led.empty())
    return fmt::format("a drained node still leads group {}", report.groups_led[0]);
  return {};
}

// The last report, when nothing remains or the time is over.
Result<DrainReport> await_drain(DrainLink& link, Duration timeout) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point began = Clock::now();
  Progress progress{std::string(drain_name)};
  while (true) {
    Result<DrainReport> report = link.report();
    const std::string remainder = report ? drain_remainder(*report) : report.error().message;
    const auto passed = Clock::now() - began;
    if (remainder.empty() && (report->majority_left || passed >= health_patience)) return report;
    if (passed >= std::chrono::nanoseconds(timeout.ns)) return report;
    if (!remainder.empty()) progress.show(remainder);
    std::this_thread::sleep_for(drain_poll_interval);
  }
}

std::string drained_node_text(const DrainReport::Node& node) {
  const std::string name =
      fmt::format("node {}{}", node.id, node.zone.empty() ? "" : " in zone " + node.zone);
  if (!node.reachable) return name + " is drained, and does not answer";
  if (node.old_clients != 0) return name + " is draining";
  if (node.new_clients == 0) return name + " is drained";
  return fmt::format("{} is drained, but has {} that came later: give them another address", name,
                     clients_text(node.new_clients));
}

// Returns the exit code.
int print_drain_report(DrainReport report, bool as_json) {
  const std::string remainder = report.drained.empty() ? "" : drain_remainder(report);
  const bool safe = report.drained.empty() || report.majority_left;
  const int exit_code = !safe ? exit_no : remainder.empty() ? exit_done : exit_try_later;
  if (as_json) {
    report.json["complete"] = remainder.empty();
    fmt::print("{}\n", boost::json::serialize(report.json));
    return exit_code;
  }
  if (report.drained.empty()) {
    fmt::print("nothing is drained\n");
    return exit_code;
  }
  fmt::print("drained: {}\n", fmt::join(report.drained, ", "));
  for (const DrainReport::Node& node : report.nodes) fmt::print("{}\n", drained_node_text(node));
  if (remainder.empty()) {
    fmt::print("node {} leads\n", report.leader);
  } else {
    fmt::print("the drain is not complete, and goes on: {}\n", remainder);
  }
  if (!report.groups_without_majority.empty()) {
    fmt::print("without the drained nodes, these groups have no majority: {}. Do NOT stop them\n",
               fmt::join(report.groups_without_majority, ", "));
    return exit_code;
  }
  fmt::print("without the drained nodes, {} of {} voters are healthy: {}\n", report.voters_left,
             report.voters,
             !safe               ? "that is no majority. Do NOT stop them"
             : remainder.empty() ? "that is a majority. You can stop them"
                                 : "that is a majority");
  return exit_code;
}

struct DrainRequest {
  std::string target;  // empty: only report
  bool undo = false;
  int64_t grace_seconds = 0;
  Duration timeout;
};

Result<DrainRequest> check_drain_request(DrainRequest request, const std::string& grace_text,
                                         const std::string& timeout_text) {
  if (request.undo && request.target.empty())
    return fail(Fault::invalid, "--undo needs the node or the zone");
  if (const auto valid = state::check_drain_target(request.target);
      !valid && !request.target.empty())
    return fail(Fault::invalid,
                fmt::format("'{}': {}", readable(request.target), valid.error().message));
  COTERIE_TRY(grace, in_context("--grace", read_duration(grace_text)));
  if (grace.ns < 0 || grace > seconds(state::drain_grace_seconds_max))
    return fail(Fault::invalid, "--grace: give at most an hour");
  request.grace_seconds = (grace.ms() + 999) / 1'000;
  request.timeout = grace + seconds(30);
  if (timeout_text.empty()) return request;
  COTERIE_TRY(timeout, in_context("--timeout", parse_duration(timeout_text)));
  request.timeout = timeout;
  return request;
}

Result<int> carry_out_drain(DrainLink& link, const DrainRequest& request, bool as_json) {
  if (request.target.empty()) {
    COTERIE_TRY(report, link.report());
    return print_drain_report(std::move(report), as_json);
  }
  if (!request.undo) {
    const std::string grace = std::to_string(request.grace_seconds);
    COTERIE_CHECK(link.ask({"COTERIE", "DRAIN", request.target, "GRACE", grace}));
    COTERIE_TRY(report, await_drain(link, request.timeout));
    if (std::ranges::count(report.drained, request.target) == 0)
      return fail(Fault::refused,
                  fmt::format("the drain of {} was undone meanwhile", request.target));
    return print_drain_report(std::move(report), as_json);
  }
  COTERIE_TRY(undone, link.ask({"COTERIE", "UNDRAIN", request.target}));
  COTERIE_TRY(report, link.report());
  if (as_json) {
    report.json["undone"] = undone.integer != 0;
    fmt::print("{}\n", boost::json::serialize(report.json));
    return exit_done;
  }
  fmt::print("{} {} {}\n", state::check_zone_name(request.target) ? "zone" : "node", request.target,
             undone.integer != 0 ? "is in service again" : "was not drained");
  if (!report.drained.empty()) fmt::print("still drained: {}\n", fmt::join(report.drained, ", "));
  return exit_done;
}

}  // namespace

int drain(Arguments arguments) {
  DrainRequest given;
  std::string grace = "10s", timeout;
  Flags flags(std::string(drain_name),
              "Moves leadership and clients away from a node or a zone, and waits until that is "
              "done. The nodes still vote, and stay drained until --undo, also across restarts.");
  flags.argument("NODE|ZONE", given.target, "what to drain; without it, shows what is drained",
                 false);
  flags.on("--undo", given.undo, "let the node or zone lead and take clients again");
  flags.text("--grace", "TIME", grace, "how long busy connections may stay before they are closed");
  flags.text("--timeout", "TIME", timeout, "how long to wait [the grace time and 30s]");
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  flags.epilogue(
      "Exit code 0: the drained nodes can be stopped. 1: the drain was refused, or the other nodes "
      "are no majority. 75: it is not complete yet.");
  if (const auto code = flags.parse(arguments)) return *code;
  const Result<DrainRequest> request = check_drain_request(given, grace, timeout);
  if (!request) return report_failure(drain_name, request.error(), cluster.json(), exit_usage);
  if (given.undo || given.target.empty())
    flags.warn_unused({"--grace", "--timeout"}, "unless a drain begins");
  cluster.set_harmful(!request->target.empty());
  const Result<std::vector<client::RedisUrl>> urls = cluster.urls();
  const Result<client::Client> client =
      urls ? cluster.client(*urls) : std::unexpected(urls.error());
  if (!client)
    return report_failure(drain_name, client.error(), cluster.json(),
                          exit_code_for_login(client.error()));
  if (const auto one = request->target.empty() ? Result<void>() : check_one_cluster(*urls); !one)
    return report_failure(drain_name, one.error(), cluster.json());
  DrainLink link(*client);
  const Result<int> exit_code = carry_out_drain(link, *request, cluster.json());
  if (exit_code) return *exit_code;
  const Error& error = exit_code.error();
  if (link.has_reached_node()) return report_failure(drain_name, error, cluster.json());
  const std::string advice =
      error.fault == Fault::refused ? login_advice(error) : " (--url names another node)";
  return report_failure(drain_name, {error.fault, error.message + advice}, cluster.json(),
                        exit_unavailable);
}

}  // namespace coterie::cli
