// Asks the nodes of a cluster for COTERIE STATUS and INFO. See examine.h.
#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <thread>
#include <utility>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/operate/examine.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/client/node_view.h"
#include "coterie/server/tls/certificate.h"

namespace coterie::cli {

namespace {

// Fields by name, as text that is safe to print. One that a node does not have is empty, or 0.
class ReportedFields {
 public:
  void add_json(const boost::json::object& object) {
    for (const auto& [name, value] : object) {
      if (name == "protection" && value.is_object()) add_protection(value.get_object());
      fields_[std::string(name)] =
          value.is_string() ? std::string(value.get_string()) : boost::json::serialize(value);
    }
  }
  void add_info(std::string_view info) {
    while (!info.empty()) {
      const std::string_view line = info.substr(0, info.find("\r\n"));
      info.remove_prefix(std::min(info.size(), line.size() + 2));
      if (const size_t colon = line.find(':'); colon != std::string_view::npos)
        fields_.emplace(line.substr(0, colon), line.substr(colon + 1));
    }
  }

  std::string text(const std::string& name) const {
    const auto found = fields_.find(name);
    return found == fields_.end() ? "" : readable(found->second, 1'000);
  }
  bool flag(const std::string& name) const { return text(name) == "true"; }
  template <class Number = uint64_t>
  Number number(const std::string& name) const {
    const std::string digits = text(name);
    Number value = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), value);
    return value;
  }
  // From a field that counts `per_second` since 1970. Times beyond 2200 are cut off.
  std::optional<WallTime> time(const std::string& name, int64_t per_second = 1) const {
    const auto value = static_cast<int64_t>(
        std::min(number(name), uint64_t{7'300'000'000} * static_cast<uint64_t>(per_second)));
    if (value == 0) return std::nullopt;
    return WallTime{value * 1'000 / per_second};
  }

  server::Protection protection;

 private:
  void add_protection(const boost::json::object& object) {
    for (const server::SafeguardWords& one : server::safeguards) {
      if (const auto* has = object.if_contains(one.key); has != nullptr && has->is_bool())
        protection[one.safeguard] = has->get_bool();
    }
  }

  std::map<std::string, std::string> fields_;
};

struct NodeAnswer {
  client::RedisUrl url;
  ReportedFields fields;
  std::vector<ReportedFields> members, group_digests;
  std::optional<ShardFacts> shards;
  std::string copies;
  WallTime asked_at, answered_at;  // of INFO, by our clock
};

std::vector<ReportedFields> reported_list(const boost::json::object& status, const char* name) {
  std::vector<ReportedFields> list;
  if (const auto* items = status.if_contains(name); items != nullptr && items->is_array()) {
    for (const boost::json::value& item : items->get_array()) {
      if (item.is_object()) list.emplace_back().add_json(item.get_object());
    }
  }
  return list;
}

Result<client::Client> examining_client(const std::vector<client::RedisUrl>& urls,
                                        const ClusterExamination& how) {
  return client::Client::create(
      {.urls = urls,
       .discover = false,
       .connect_timeout = std::clamp(how.patience, nanoseconds(1), seconds(3'600))});
}

// Asks the first of `urls` that answers.
Result<NodeAnswer> question_node(const std::vector<client::RedisUrl>& urls,
                                 const ClusterExamination& how) {
  COTERIE_TRY(nodes, examining_client(urls, how));
  NodeAnswer answer;
  const auto ask = [&](const client::Command& words) -> Result<std::string> {
    COTERIE_TRY(reply, nodes.ask(words, {.reply_timeout = how.patience}));
    answer.url = std::move(reply.node);
    if (!reply.value.is_error()) return reply.value.text;
    return fail(Fault::refused,
                fmt::format("{}: {}", answer.url.address(), readable(reply.value.text)));
  };
  client::Command words{"COTERIE", "STATUS"};
  if (how.digests) words.emplace_back("DIGEST");
  COTERIE_TRY(text, ask(words));
  boost::system::error_code error;
  const boost::json::value status = boost::json::parse(text, error);
  if (status.is_object()) answer.fields.add_json(status.get_object());
  if (const auto view = client::parse_view(text)) answer.copies = view->copies;
  if (answer.fields.number("id") == 0)
    return fail(Fault::corrupt,
                answer.url.address() + " does not answer as a node of Coterie does");
  answer.members = reported_list(status.get_object(), "members");
  answer.group_digests = reported_list(status.get_object(), "group_digests");
  if (const auto* shards = status.get_object().if_contains("shards"))
    answer.shards = read_shard_facts(boost::json::serialize(*shards));
  answer.asked_at = tls::wall_clock();
  COTERIE_TRY(info, ask({"INFO"}));
  answer.answered_at = tls::wall_clock();
  answer.fields.add_info(info);
  return answer;
}

// It stops at the first error, such as a missing permission.
std::vector<std::string> failed_indexes_of(const client::Client& nodes, Duration patience) {
  bool has_failed = false;
  const auto ask = [&](const client::Command& words) {
    const auto reply = nodes.ask(words, {.reply_timeout = patience});
    has_failed = !reply || reply->value.is_error();
    return has_failed ? resp::Value() : reply->value;
  };
  ReportedFields info;
  info.add_info(ask({"INFO", "search"}).text);
  std::vector<std::string> failed;
  if (info.number("search_number_of_indexes") == 0) return failed;
  const resp::Value names = ask({"FT._LIST"});
  for (const resp::Value& name : names.elements) {
    const std::vector<resp::Value> about =
        has_failed ? std::vector<resp::Value>() : ask({"FT.INFO", name.text}).elements;
    if (!about.empty() &&
        std::ranges::count(about.back().elements, "OOM failure", &resp::Value::text) > 0)
      failed.push_back(readable(name.text));
  }
  return failed;
}

void read_certificates(const ReportedFields& fields, NodeReport& node) {
  for (const auto& [port, whom] : {std::pair{"tls", "clients"}, std::pair{"tls_peer", "peers"}}) {
    if (const auto end = fields.time(fmt::format("{}_cert_expires_at", port)))
      node.certificates.push_back({fmt::format("a certificate for {}", whom), *end});
    if (const auto end = fields.time(fmt::format("{}_ca_cert_expires_at", port)))
      node.certificates.push_back({fmt::format("an authority for {}", whom), *end});
    if (fields.text(fmt::format("{}_last_reload_status", port)) == "err") node.reload_failed = true;
  }
}

void read_answer(const NodeAnswer& answer, NodeReport& node) {
  const ReportedFields& fields = answer.fields;
  node.cluster = fields.text("cluster");
  node.version = fields.text("coterie_version");
  node.leads = fields.text("role") == "leader";
  node.ready = fields.flag("ready");
  node.just_started = fields.number("uptime_in_seconds") < 10;
  node.not_ready_reason = fields.text("not_ready_reason");
  node.disk_full = fields.flag("disk_full");
  node.tiering = fields.number("tiering_on") == 1;
  node.tiering_in_force = fields.number("tiering_in_force") == 1;
  node.damaged_values = fields.number("tiering_damaged_values");
  node.repaired_values = fields.number("tiering_repaired_values");
  node.damaged_files = fields.number("damaged_files");
  node.replaced_files = fields.number("replaced_files");
  node.divergence = fields.text("divergence");
  node.protection = fields.protection;
  for (const ReportedFields& member : answer.members) {
    if (member.number("id") != node.id && !member.flag("connected"))
      node.unreachable.push_back(member.number("id"));
    if (member.number("id") == node.id) node.slow = member.flag("slow");
    if (const uint64_t us = member.number("round_trip_us"); us > 0 && us <= INT32_MAX)
      node.round_trips[member.number("id")] = microseconds(static_cast<int64_t>(us));
  }
  node.term = fields.number("term");
  node.commit = fields.number("commit");
  node.applied = fields.number("applied");
  node.digest = fields.text("state_digest");
  for (const ReportedFields& one : answer.group_digests) {
    node.group_digests.push_back({one.number("group"), one.text("identity"), one.number("applied"),
                                  one.text("state_digest")});
  }
  const double sync_ms = std::min(1e9, fields.number<double>("recent_sync_ms"));
  node.recent_sync = microseconds(static_cast<int64_t>(std::max(0.0, sync_ms) * 1e3));
  if (const auto clock = fields.time("server_time_usec", 1'000'000)) {
    const int64_t half_trip_ms = (answer.answered_at.ms - answer.asked_at.ms) / 2;
    node.clock_offset = milliseconds(clock->ms - answer.asked_at.ms - half_trip_ms);
    node.clock_error = milliseconds(half_trip_ms + 2);
  }
  if (const auto time = fields.time("log_time_ms", 1'000))
    node.log_time_offset = milliseconds(time->ms - answer.asked_at.ms);
  if (!fields.text("import_silent_ms").empty()) {
    node.import_silence =
        milliseconds(fields.time("import_silent_ms", 1'000).value_or(WallTime{}).ms);
  }
  node.copies = answer.copies;
  node.clients = fields.number("connected_clients");
  node.clients_max = fields.number("maxclients");
  node.memory_level = fields.text("memory_level");
  node.data_bytes = fields.number("mem_counted_for_evict");
  node.data_limit_bytes = fields.number("maxmemory");
  if (node.data_limit_bytes == 0) node.data_limit_bytes = fields.number("memory_ceiling");
  node.own_ceiling_bytes = fields.number("memory_ceiling_of_node");
  node.resident_data_bytes = fields.number("mem_counted_for_ceiling");
  node.ceiling_bytes = fields.number("memory_ceiling");
  node.allocator_failed_calls = fields.text("allocator_failed_calls");
  node.level_in_force = fields.number("feature_level");
  node.level_known = fields.number("feature_level_known");
  node.level_held_at = fields.number("feature_level_held_at");
  read_certificates(fields, node);
  node.last_backup = fields.time("backup_last_time");
  node.last_verified_backup = fields.time("backup_last_verified_time");
  node.erasure_is_overdue = fields.number("erase_overdue") != 0;
  node.nodes_not_erased = fields.text("erase_unfinished_nodes");
  node.eventual_commands = fields.number("eventual_commands");
  node.eventual_oldest = fields.time("eventual_oldest_ms", 1'000);
}

Result<NodeAnswer> question_member(const client::RedisUrl& login, const ReportedFields& member,
                                   const ClusterExamination& how) {
  const Result<client::RedisUrl> address = client::parse_redis_url(member.text("resp"));
  if (member.text("resp").empty() || !address)
    return fail(Fault::not_found, "it has not told the others its address for clients");
  COTERIE_TRY(answer, question_node({login.at(*address)}, how));
  if (answer.fields.number("id") == member.number("id")) return answer;
  return fail(Fault::refused, fmt::format("node {} answers at its address, {}",
                                          answer.fields.number("id"), address->address()));
}

// `seen`: what the nodes that have answered say about the members.
void read_failure(const Error& error, const std::vector<ReportedFields>& seen, NodeReport& node) {
  node.failure = error.message;
  for (const char* code : {"NOAUTH", "WRONGPASS", "NOPERM", "DENIED", "LOADING", "DISKFULL"})
    node.runs = node.runs || error.message.contains(code);
  for (const ReportedFields& member : seen) {
    if (member.number("id") != node.id) continue;
    node.runs = node.runs || member.flag("connected");
    if (!member.protection.empty()) node.protection = member.protection;
  }
}

Result<ClusterFacts> examine_once(const std::vector<client::RedisUrl>& urls,
                                  const ClusterExamination& how, Progress& progress) {
  // A digest costs a node much work, and this answer only shows whom to ask.
  ClusterExamination without_digest = how;
  without_digest.digests = false;
  COTERIE_TRY(first, question_node(urls, without_digest));
  // A node without a password may have answered, and the others' login be in another URL of the list.
  const auto has_login = [](const client::RedisUrl& one) { return !one.login().empty(); };
  const auto login = std::ranges::find_if(urls, has_login);
  const client::RedisUrl url =
      has_login(first.url) || login == urls.end() ? first.url : login->at(first.url);
  const uint64_t first_id = first.fields.number("id"), leader = first.fields.number("leader");
  std::vector<ReportedFields> members = first.members;
  ClusterFacts cluster;
  cluster.shards = first.shards;
  // The leader knows the members best. Whoever is asked after it does not seem to lag for that.
  std::map<uint64_t, Result<NodeAnswer>> answers;
  for (const ReportedFields& member : first.members) {
    if (member.number("id") != leader) continue;
    const Result<NodeAnswer>& answer =
        answers
            .emplace(leader, leader == first_id ? question_node({url}, how)
                                                : question_member(url, member, how))
            .first->second;
    if (answer) members = answer->members;
    if (answer && answer->shards) cluster.shards = answer->shards;
  }
  // The node at `url` is reported even if it is no member.
  const auto is_first = [&](const ReportedFields& one) { return one.number("id") == first_id; };
  if (std::ranges::none_of(members, is_first)) members.push_back(first.fields);

  std::vector<ReportedFields> seen;
  std::map<size_t, Error> failures;  // by the place in cluster.nodes
  for (const ReportedFields& member : members) {
    NodeReport node;
    node.id = member.number("id");
    node.zone = member.text("zone");
    node.machine = member.text("peer").substr(0, member.text("peer").rfind(':'));
    node.voter = member.flag("voter");
    node.read_replica = member.flag("read_replica");
    node.standby = member.flag("standby");
    node.witness = member.flag("witness");
    node.draining = member.flag("draining");
    progress.show(fmt::format("asking node {}", node.id));
    const Result<NodeAnswer> answer = answers.contains(node.id) ? answers.at(node.id)
                                      : is_first(member)        ? question_node({url}, how)
                                                                : question_member(url, member, how);
    if (answer) {
      read_answer(*answer, node);
      seen.insert(seen.end(), answer->members.begin(), answer->members.end());
    } else {
      failures.emplace(cluster.nodes.size(), answer.error());
    }
    cluster.nodes.push_back(std::move(node));
  }
  for (const auto& [place, error] : failures) read_failure(error, seen, cluster.nodes[place]);
  std::ranges::sort(cluster.nodes, {}, &NodeReport::id);
  cluster.now = tls::wall_clock();
  return cluster;
}

}  // namespace

Result<ClusterFacts> examine_cluster(const std::vector<client::RedisUrl>& urls,
                                     const ClusterExamination& how, Progress& progress) {
  const auto give_up = std::chrono::steady_clock::now() +
                       std::chrono::nanoseconds(std::min(how.patience, seconds(3)).ns);
  const ClusterExamination quickly{.patience = how.patience};
  Result<ClusterFacts> facts = examine_once(urls, quickly, progress);
  while (facts && is_settling(*facts) && std::chrono::steady_clock::now() < give_up) {
    progress.show("waiting for the nodes to get ready");
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    facts = examine_once(urls, quickly, progress);
  }
  if (facts && how.digests) facts = examine_once(urls, how, progress);
  const Result<client::Client> nodes = examining_client(urls, how);
  if (!facts || !nodes) return facts;
  if (facts->shards) facts->shards->proposals = ask_for_proposals(*nodes, how.patience);
  if (!std::ranges::any_of(facts->nodes, &NodeReport::ready)) return facts;
  facts->failed_indexes = failed_indexes_of(*nodes, how.patience);
  progress.show("looking for stuck work");
  facts->work = ask_about_work(*nodes, how.patience);
  return facts;
}

}  // namespace coterie::cli
