// coterie status: every node's own view of the cluster.
#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/common/leader.h"
#include "cli/common/login_flags.h"
#include "cli/common/terminal.h"
#include "cli/operate/copy_facts.h"
#include "cli/operate/shard_facts.h"
#include "cli/operate/view_print.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/client/warning.h"
#include "coterie/server/tls/certificate.h"

namespace coterie::cli {

namespace {

constexpr const char* status_name = "coterie status";
constexpr Duration status_patience = milliseconds(1'000);

// `url` and the other nodes that `coterie up` has started in the usual folder, when it is one of
// them: any of them can then tell about the others when that one is down.
std::vector<client::RedisUrl> with_neighbours(const client::RedisUrl& url) {
  std::vector<client::RedisUrl> entries{url};
  const Result<ClusterRecord> record = ClusterFolder(default_cluster_folder).read();
  if (!record) return entries;
  for (const client::RedisUrl& node : urls_of(*record)) {
    if (url.at(node) != url) entries.push_back(url.at(node));
  }
  if (entries.size() > record->nodes.size()) entries.resize(1);  // it is none of them
  return entries;
}

Result<client::ClusterView> view_of_one(const client::RedisUrl& url) {
  COTERIE_TRY(node, client::ask_node(url, status_patience));
  return client::ClusterView{.nodes = {node}, .leader = node.leader};
}

// As the leader sees them, or else any node. None: the cluster is not sharded.
std::optional<ShardFacts> shards_in(const client::ClusterView& view) {
  const client::NodeView* chosen = nullptr;
  for (const client::NodeView& node : view.nodes) {
    if (!node.shards.empty() && (chosen == nullptr || node.id == view.leader)) chosen = &node;
  }
  return chosen == nullptr ? std::nullopt : read_shard_facts(chosen->shards);
}

std::string shard_lines(const ShardFacts& shards, const Style& style) {
  std::string text;
  for (const std::string& trouble : shards.troubles()) text += style.red(trouble + "\n");
  if (text.empty()) {
    text = fmt::format("data groups: {}, each with a leader and all its copies\n",
                       std::ranges::count_if(shards.groups, [](const GroupReport& group) {
                         return !group.is_control() && !group.members.empty();
                       }));
  }
  for (const std::string& work : shards.pending) text += work + "\n";
  return text;
}

// As the leader sees them, or else any node.
std::string copies_in(const client::ClusterView& view) {
  std::string copies;
  for (const client::NodeView& node : view.nodes) {
    if (node.alive && (copies.empty() || node.id == view.leader)) copies = node.copies;
  }
  return copies;
}

std::string copy_lines(const std::string& copies, const Style& style) {
  std::string text;
  for (const Finding& finding : judge_copies(copies, tls::wall_clock()))
    text += finding.severity == Severity::ok ? finding.text + "\n" : style.red(finding.text + "\n");
  return text;
}

int report_no_answer(const Error& error) {
  fmt::print(stderr, "coterie status: no node answers: {}{}\n", error.message,
             error.fault == Fault::refused
                 ? login_advice(error)
                 : " (`coterie up` starts a cluster, --url names another node)");
  return exit_unavailable;
}

int print_leader_url(const std::vector<client::RedisUrl>& entries) {
  const Result<client::NodeView> leader = find_running_leader(entries);
  if (leader && leader->resp.empty() &&
      entries.front().is_unix()) {  // a single node without a port
    fmt::print("{}\n", client::RedisUrl().at(entries.front()).text_with_password());
    return exit_done;
  }
  if (leader) {
    fmt::print("{}://{}\n", entries.front().use_tls ? "rediss" : "redis", readable(leader->resp));
    return exit_done;
  }
  if (leader.error().fault != Fault::not_found) return report_no_answer(leader.error());
  return complain(status_name, leader.error().message, exit_no);
}

}  // namespace

int status(Arguments arguments) {
  std::string address = "redis://127.0.0.1:7379";
  bool as_json = false, only_ready = false, only_leader = false;
  Flags flags(
      status_name,
      "Asks every node for its own view of the cluster. Exit code 1: the cluster is degraded.");
  flags.text("--url", "URL", address,
             "any node of the cluster: redis://[[USER]:PASSWORD@]HOST:PORT, or rediss:// for TLS; "
             "without this flag, a cluster "
             "that `coterie up` started in this folder is preferred");
  LoginFlags login(flags);
  flags.on("--json", as_json, "print the status as JSON");
  flags.on("--ready", only_ready,
           "ask only the node at --url; exit code 1: it is not ready, as /readyz would say");
  flags.on("--leader", only_leader,
           fmt::format("print only the leader's URL; exit code 1: none was elected within {:.0f} s",
                       leader_search_time.seconds()));
  if (const auto code = flags.parse(arguments)) return *code;
  if (only_leader && (as_json || only_ready))
    return complain(status_name, "--leader prints only a URL: leave out --json and --ready",
                    exit_usage);
  Result<std::vector<client::RedisUrl>> urls = client::parse_redis_urls(address, login.context());
  if (!urls) return complain(status_name, "--url: " + urls.error().message, exit_usage);
  warn_of_inherited_url(flags);
  drop_database(*urls);
  drop_client_options(*urls);
  if (!flags.given("--url")) {
    if (const auto local = running_local_nodes(login); !local.empty())
      urls->front() = local.front();
  }
  urls = login.apply(*urls);
  if (!urls) return complain(status_name, urls.error().message, exit_code_for_login(urls.error()));
  if (only_ready && urls->size() > 1)
    client::warn("--ready asks the first URL, and the others have no effect");
  const std::vector<client::RedisUrl> entries =
      urls->size() > 1 ? *urls : with_neighbours(urls->front());
  if (only_leader) return print_leader_url(entries);
  const Result<client::ClusterView> view =
      only_ready ? view_of_one(urls->front()) : client::ask_cluster(entries, status_patience);
  if (!view) return report_no_answer(view.error());
  const std::optional<ShardFacts> shards = only_ready ? std::nullopt : shards_in(*view);
  std::string text = as_json ? view_json(*view) + "\n" : view_table(*view, is_terminal(stdout));
  if (shards && as_json) text.insert(text.rfind('}'), ",\"shards\":" + shards->json);
  if (shards && !as_json) text += shard_lines(*shards, Style(is_terminal(stdout)));
  if (const std::string copies = copies_in(*view); !as_json) {
    text += copy_lines(copies, Style(is_terminal(stdout)));
  } else if (!copies.empty()) {
    text.insert(text.rfind('}'), "," + copies.substr(1, copies.size() - 2));
  }
  std::fputs(text.c_str(), stdout);
  if (only_ready) return view->nodes[0].ready && !view->nodes[0].draining ? exit_done : exit_no;
  return view->degraded() || (shards && !shards->troubles().empty()) ? exit_no : exit_done;
}

}  // namespace coterie::cli
