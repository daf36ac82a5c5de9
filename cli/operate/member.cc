// coterie member: lists and changes the nodes of a running cluster. Every step asks for a state of
// the cluster and not for an action, so a run that was interrupted is simply repeated.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <functional>
#include <map>
#include <thread>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/in_context.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/member_link.h"
#include "cli/operate/progress.h"
#include "cli/serve/serve_options.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/server/node/messages/roster.h"

namespace coterie::cli {

namespace {

constexpr const char* member_command = "coterie member";
constexpr auto member_poll_interval = std::chrono::milliseconds(50);
constexpr Duration member_retry_patience = seconds(3);  // an election is over by then

constexpr const char* member_actions = R"(Actions:
  list                       the nodes, and which of them count toward the majority
  add NODE HOST:PORT         keep a place for a new node at that peer address
  remove NODE                take a node out for good, whether it runs or not
  promote NODE               let a read replica vote
  replace OLD NEW HOST:PORT  add NEW, wait for it, and remove OLD
  update NODE HOST:PORT      record another peer address for a node
  set 1=HOST:PORT,...        add and remove nodes until these are the voters; for deployment tools
Exit code 1: the cluster has refused. 75: it is not done yet; run the same command again.)";

struct MemberOrder {
  std::string action;
  std::vector<uint64_t> nodes;
  std::string address;
  std::map<NodeId, world::HostPort> wanted;  // for set
  bool read_replica = false, witness = false, dry_run = false, wait = false, before_restart = false;
  Duration timeout;
};

Result<void> parse_member_operands(std::vector<std::string> operands, MemberOrder& order) {
  static const std::map<std::string, std::vector<std::string_view>> forms{
      {"list", {}},
      {"add", {"NODE", "HOST:PORT"}},
      {"remove", {"NODE"}},
      {"promote", {"NODE"}},
      {"replace", {"OLD", "NEW", "HOST:PORT"}},
      {"update", {"NODE", "HOST:PORT"}},
      {"set", {"1=HOST:PORT,..."}}};
  const auto wrong = [](std::string why) { return fail(Fault::invalid, std::move(why)); };
  const auto form = forms.find(order.action);
  if (form == forms.end()) {
    return wrong(
        fmt::format("'{}' is not one of list, add, remove, promote, replace, update and set",
                    readable(order.action)));
  }
  std::erase(operands, "");
  if (operands.size() != form->second.size())
    return wrong(
        fmt::format("write: coterie member {} {}", order.action, fmt::join(form->second, " ")));
  for (size_t i = 0; i < operands.size(); ++i) {
    if (order.action == "set") {
      COTERIE_TRY(wanted, parse_cluster(operands[i]));
      if (wanted.empty()) return wrong("the list names no node");
      order.wanted = std::move(wanted);
      continue;
    }
    if (form->second[i] == "HOST:PORT") {
      COTERIE_CHECK(node::check_peer_address(operands[i]));
      order.address = operands[i];
      continue;
    }
    const Result<uint64_t> id = read_whole_number(operands[i]);
    if (!id || *id < 1 || *id > node::node_id_max) {
      return wrong(fmt::format("'{}' is not a node: give a number from 1 to {}",
                               readable(operands[i]), node::node_id_max));
    }
    order.nodes.push_back(*id);
  }
  if (order.read_replica && order.action != "add") return wrong("--read-replica is only for add");
  if (order.witness && (order.action != "add" || order.read_replica))
    return wrong("--witness is only for add, and not with --read-replica");
  if (order.before_restart && order.action != "set")
    return wrong("--before-restart is only for set");
  if (order.nodes.size() == 2 && order.nodes[0] == order.nodes[1]) {
    return wrong(
        "NEW needs an id of its own. To keep the id, start that node with an empty --data and "
        "--join");
  }
  return {};
}

std::string member_table(const MemberList& list) {
  size_t width = 4;
  for (const ListedMember& one : list.members) width = std::max(width, one.peer.size());
  const auto row = [&](auto node, auto role, auto votes, auto state, auto peer, auto resp) {
    return fmt::format("{:<6}{:<14}{:<7}{:<10}{:<{}}  {}\n", node, role, votes, state, peer, width,
                       resp);
  };
  std::string text = row("node", "role", "votes", "state", "peer", "clients");
  uint64_t voters = 0, up = 0;
  for (const ListedMember& one : list.members) {
    text += row(one.node, one.role, one.votes ? "yes" : "no", one.state,
                one.peer.empty() ? "-" : one.peer, one.resp.empty() ? "-" : one.resp);
    voters += one.votes ? 1 : 0;
    up += one.votes && one.state == "up" ? 1 : 0;
  }
  text +=
      fmt::format("Voters: {}. Needed for a majority: {}. Up: {}.\n", voters, list.majority, up);
  if (std::ranges::count(list.members, "standby", &ListedMember::role) > 0)
    text += "These votes are in the control group. Standbys hold data groups like the others.\n";
  if (list.leader == 0)
    text += "The node that was asked knows no leader, so this may be out of date.\n";
  return text;
}

boost::json::object member_list_json(const MemberList& list) {
  boost::json::array members;
  for (const ListedMember& one : list.members) {
    members.push_back(boost::json::object{{"node", one.node},
                                          {"role", one.role},
                                          {"votes", one.votes},
                                          {"state", one.state},
                                          {"log", one.log},
                                          {"peer", one.peer},
                                          {"resp", one.resp}});
  }
  return {{"cluster", list.cluster},
          {"version", list.version},
          {"leader", list.leader == 0 ? boost::json::value() : boost::json::value(list.leader)},
          {"majority", list.majority},
          {"commit", list.commit},
          {"members", std::move(members)}};
}

class MemberRun {
 public:
  MemberRun(MemberLink& link, const MemberOrder& order, bool quiet)
      : link_(link), order_(order), quiet_(quiet) {}

  Result<void> run(const MemberList& before) {
    if (order_.action == "set") {
      COTERIE_TRY(current, list_after_election(before));
      return set(current);
    }
    const uint64_t node = order_.nodes[0];
    if (order_.action == "replace") return replace(before, node, order_.nodes[1]);
    if (order_.action == "remove") return change({"REMOVE"}, node, "removed");
    if (order_.action == "update")
      return change({"UPDATE", order_.address}, node, "recorded at " + order_.address);
    if (order_.action == "promote") {
      const ListedMember* member = before.find(node);
      if (member != nullptr && !member->is_full_member() && member->state == "up")
        COTERIE_CHECK(await_log(node, before.commit));
      return change({"PROMOTE"}, node, "promoted");
    }
    COTERIE_CHECK(add(node, order_.read_replica, order_.witness));
    return order_.wait ? await_caught_up(node, before.commit) : Result<void>();
  }

  bool changed() const { return changed_; }
  void clear_progress() { progress_.clear(); }

 private:
  using Clock = std::chrono::steady_clock;

  void say(const std::string& line) {
    progress_.clear();
    if (!quiet_) fmt::print("{}\n", line);
    std::fflush(stdout);
  }

  Result<void> change(std::vector<std::string> words, uint64_t node, const std::string& done) {
    words.insert(words.begin() + 1, std::to_string(node));
    if (order_.dry_run) words.emplace_back("DRYRUN");
    Result<bool> changed = link_.change(words, member_retry_patience);
    // In a sharded cluster a node hands its replicas over before it is removed.
    while (!changed && changed.error().message.find("still holds replicas") != std::string::npos &&
           Clock::now() - began_ < std::chrono::nanoseconds(order_.timeout.ns)) {
      progress_.show(fmt::format("node {} is handing its replicas to other nodes", node));
      std::this_thread::sleep_for(member_poll_interval);
      changed = link_.change(words);
    }
    if (!changed) return std::unexpected(changed.error());
    changed_ |= *changed;
    say(fmt::format("node {} {} {}", node,
                    !*changed        ? "was already"
                    : order_.dry_run ? "would be"
                                     : "was",
                    done));
    return {};
  }

  Result<void> add(uint64_t node, bool read_replica, bool witness = false) {
    std::vector<std::string> words{"ADD", order_.address};
    if (read_replica) words.emplace_back("READREPLICA");
    if (witness) words.emplace_back("WITNESS");
    COTERIE_CHECK(change(words, node,
                         read_replica ? "added as a read replica"
                         : witness    ? "added as a witness"
                                      : "added"));
    const Result<MemberList> list = link_.list();
    if (const ListedMember* added = list ? list->find(node) : nullptr;
        added != nullptr && added->state == "awaited")
      say(fmt::format("start it with an empty --data: coterie serve --node {} --join URL{}", node,
                      witness ? " --witness" : ""));
    return {};
  }

  Result<void> await(uint64_t node, const std::function<bool(const ListedMember&)>& is_there) {
    for (; !order_.dry_run; std::this_thread::sleep_for(member_poll_interval)) {
      const Result<MemberList> list = link_.list();
      const ListedMember* member = list ? list->find(node) : nullptr;
      if (member != nullptr && member->state == "up" && is_there(*member)) break;
      if (list && member == nullptr && list->leader != 0)
        return fail(Fault::invalid, fmt::format("node {} was removed meanwhile", node));
      const std::string where =
          member == nullptr ? (list ? "the cluster has no leader" : list.error().message)
          : member->state == "up"
              ? fmt::format("node {} is catching up: entry {} of {}", node, member->log,
                            list->commit)
              : fmt::format("node {} does not answer at {}", node, member->peer);
      if (Clock::now() - began_ >= std::chrono::nanoseconds(order_.timeout.ns))
        return fail(Fault::timed_out, where + ". Run the same command again to go on");
      progress_.show(where);
    }
    return {};
  }

  Result<void> await_log(uint64_t node, uint64_t index) {
    return await(node, [&](const ListedMember& one) { return one.votes || one.log >= index; });
  }

  Result<void> await_caught_up(uint64_t node, uint64_t index) {
    COTERIE_CHECK(await(node, [&](const ListedMember& one) {
      return one.role == "read-replica" ? one.log >= index : one.is_full_member();
    }));
    if (!order_.dry_run) say(fmt::format("node {} has caught up", node));
    return {};
  }

  // A node that runs is removed last, so that there are never fewer copies than before. One that is
  // down goes as soon as its successor runs: it only raises the number of votes that are needed.
  Result<void> replace(const MemberList& before, uint64_t old_node, uint64_t new_node) {
    const ListedMember* old = before.find(old_node);
    const ListedMember* successor = before.find(new_node);
    if (old == nullptr) {
      COTERIE_TRY(pending, link_.change({"REMOVE", std::to_string(old_node), "DRYRUN"}));
      if (pending || successor == nullptr) {
        return fail(Fault::invalid,
                    fmt::format("node {} is not a member: use `coterie member add`", old_node));
      }
    }
    const std::string& role = (old != nullptr ? old : successor)->role;
    if (role == "witness") return replace_witness(before, old_node, new_node);
    COTERIE_CHECK(add(new_node, role == "read-replica"));
    COTERIE_CHECK(await(new_node, [](const ListedMember&) { return true; }));
    COTERIE_TRY(now, link_.list());
    old = now.find(old_node);
    const bool old_runs = old != nullptr && old->state == "up";
    if (old_runs) COTERIE_CHECK(await_caught_up(new_node, now.commit));
    if (old_runs && order_.dry_run) {
      // Whether that keeps the majority depends on the new node's vote.
      say(fmt::format("node {} would be removed when node {} has caught up", old_node, new_node));
      changed_ = true;
      return {};
    }
    COTERIE_CHECK(change({"REMOVE"}, old_node, "removed"));
    return old_runs ? Result<void>() : await_caught_up(new_node, now.commit);
  }

  // A cluster has only one witness, so the old one goes first.
  Result<void> replace_witness(const MemberList& before, uint64_t old_node, uint64_t new_node) {
    if (const ListedMember* taken = before.find(new_node);
        taken != nullptr && taken->role != "witness")
      return fail(
          Fault::invalid,
          fmt::format("node {} is already a member, and is not a witness: choose another id",
                      new_node));
    COTERIE_CHECK(change({"REMOVE"}, old_node, "removed"));
    if (order_.dry_run) {
      say(fmt::format("node {} would then be added as a witness", new_node));
      return {};
    }
    COTERIE_CHECK(add(new_node, false, true));
    return await_caught_up(new_node, before.commit);
  }

  // The cluster judges one removal at a time, so it would refuse only when the first nodes are gone.
  Result<void> check_voters_that_stay(const MemberList& before) const {
    size_t leave = 0, stay = 0, up = 0;
    for (const ListedMember& one : before.members) {
      if (!one.is_full_member()) continue;  // standbys take the votes of those that leave
      const bool stays = order_.wanted.contains(NodeId(one.node));
      leave += stays ? 0 : 1;
      stay += stays ? 1 : 0;
      up += stays && one.state == "up" ? 1 : 0;
    }
    if (leave == 0 || up > stay / 2) return {};
    if (stay == 0) {
      return fail(Fault::invalid,
                  "the list names none of the present voters: exchange them one by one with "
                  "`coterie member replace`");
    }
    return fail(Fault::invalid,
                fmt::format("the majority would be lost: {} of the {} voters that stay would be "
                            "needed, but the number that is up is {}",
                            stay / 2 + 1, stay, up));
  }

  // Ids alone would fit any cluster.
  Result<void> check_list_is_of_this_cluster(const MemberList& before) const {
    const ListedMember* elsewhere = nullptr;
    for (const auto& [node, address] : order_.wanted) {
      const ListedMember* member = before.find(node.value);
      if (member == nullptr) continue;
      if (member->peer.empty() || member->peer == address.text()) return {};
      elsewhere = member;
    }
    if (elsewhere == nullptr) return {};
    return fail(
        Fault::invalid,
        fmt::format("the list seems to be that of another cluster: none of its addresses is "
                    "that of the member with the same id. Node {} is at {}. Check --url, or "
                    "write the addresses as `coterie member list` shows them",
                    elsewhere->node, elsewhere->peer));
  }

  // A restart that begins at the highest id waits for each node, and does not look at lower ones.
  Result<void> check_restart_meets_down_nodes_first(const MemberList& before) const {
    const ListedMember* down = nullptr;
    // A witness is deployed apart from the others, so the restart never waits for it.
    for (const ListedMember& one : before.members) {
      if (one.role == "witness" && one.state == "down" && order_.wanted.contains(NodeId(one.node)))
        down = &one;
    }
    for (const auto& [node, address] : order_.wanted) {
      const ListedMember* member = before.find(node.value);
      if (member == nullptr) continue;
      if (member->state == "down") down = member;
      if (member->state != "up" || down == nullptr) continue;
      return fail(Fault::invalid,
                  fmt::format("node {} is down, and a rolling restart would stop node {} as well: "
                              "bring it back first",
                              down->node, node));
    }
    return {};
  }

  // A node without a leader may list outdated members. Usually an election is just being held.
  // The last question is asked after the wait, because this program may have been held up itself.
  Result<MemberList> list_after_election(MemberList list) {
    for (bool asked_late = false; list.leader == 0;) {
      if (asked_late)
        return fail(Fault::timed_out,
                    "the node that was asked knows no leader: there is no majority");
      std::this_thread::sleep_for(member_poll_interval);
      asked_late = Clock::now() - began_ >= std::chrono::nanoseconds(member_retry_patience.ns);
      COTERIE_TRY(newer, link_.list());
      list = std::move(newer);
    }
    return list;
  }

  // It does not wait for the new nodes, which are usually started afterwards. Read replicas stay.
  // Nodes that are down go first, because each of them raises the number of votes that are needed.
  Result<void> set(const MemberList& before) {
    std::vector<ListedMember> surplus = before.members;
    std::erase_if(surplus, [&](const ListedMember& one) {
      return order_.wanted.contains(NodeId(one.node)) || one.role == "read-replica";
    });
    COTERIE_CHECK(check_voters_that_stay(before));
    if (!surplus.empty()) COTERIE_CHECK(check_list_is_of_this_cluster(before));
    if (order_.before_restart) COTERIE_CHECK(check_restart_meets_down_nodes_first(before));
    for (const auto& [node, address] : order_.wanted) {
      if (before.find(node.value) != nullptr) continue;
      COTERIE_CHECK(change({"ADD", address.text()}, node.value, "added"));
    }
    std::ranges::sort(surplus, std::greater(), [](const ListedMember& one) {
      return std::pair(one.state != "up", one.node);
    });
    for (const ListedMember& one : surplus) COTERIE_CHECK(change({"REMOVE"}, one.node, "removed"));
    if (!changed_) say("the members are already these");
    return {};
  }

  MemberLink& link_;
  const MemberOrder& order_;
  const bool quiet_;
  const Clock::time_point began_ = Clock::now();
  Progress progress_{member_command};
  bool changed_ = false;
};

int carry_out_member_order(const MemberOrder& order, const std::vector<client::RedisUrl>& urls,
                           bool json) {
  MemberLink link(urls);
  const Result<MemberList> before = link.list();
  if (!before) {
    const Error error{before.error().fault, before.error().message + login_advice(before.error())};
    return report_failure(member_command, error, json, exit_unavailable);
  }
  if (order.action == "list") {
    fmt::print("{}", json ? boost::json::serialize(member_list_json(*before)) + "\n"
                          : member_table(*before));
    return exit_done;
  }
  if (const Result<void> one = check_one_cluster(urls); !one)
    return report_failure(member_command, one.error(), json);
  link.add_neighbours(*before);
  MemberRun run(link, order, json);
  const Result<void> done = run.run(*before);
  run.clear_progress();
  if (!done) {
    const bool refused =
        done.error().fault == Fault::invalid || done.error().fault == Fault::refused;
    return report_failure(member_command, done.error(), json, refused ? exit_no : exit_try_later);
  }
  if (!json) return exit_done;
  const boost::json::object report{
      {"action", order.action},
      {"node", order.nodes.empty() ? boost::json::value() : boost::json::value(order.nodes.back())},
      {"changed", run.changed()},
      {"dry_run", order.dry_run}};
  fmt::print("{}\n", boost::json::serialize(report));
  return exit_done;
}

}  // namespace

int manage_members(Arguments arguments) {
  MemberOrder order;
  std::vector<std::string> operands(3);
  std::string timeout = "1h";
  Flags flags(member_command, "Lists or changes the nodes of a cluster while it serves.");
  flags.argument("ACTION", order.action, "list, add, remove, promote, replace, update or set",
                 true);
  flags.argument("NODE", operands[0], "the id of a node", false);
  flags.argument("SECOND", operands[1], "see the actions below", false);
  flags.argument("THIRD", operands[2], "likewise", false);
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  flags.on("--read-replica", order.read_replica, "add: the node gets the data, but does not vote");
  flags.on("--witness", order.witness, "add: the node votes and stores the log, but holds no data");
  flags.on("--wait", order.wait, "add: wait until the node has started and caught up");
  flags.on("--before-restart", order.before_restart,
           "set: refuse if a restart from the highest id down would stop a node while another is "
           "down");
  flags.on("--dry-run", order.dry_run, "check whether the change is possible, and change nothing");
  flags.text("--timeout", "TIME", timeout,
             "how long to wait for a node to start and catch up, or to hand over its replicas");
  flags.epilogue(member_actions);
  if (const auto code = flags.parse(arguments)) return *code;
  const Result<Duration> patience = in_context("--timeout", read_duration(timeout));
  if (!patience)
    return report_failure(member_command, patience.error(), cluster.json(), exit_usage);
  order.timeout = *patience;
  if (const Result<void> valid = parse_member_operands(operands, order); !valid)
    return report_failure(member_command, valid.error(), cluster.json(), exit_usage);
  if (order.action == "list") flags.warn_unused({"--wait", "--timeout"}, "with list");
  cluster.set_harmful(order.action != "list" && !order.dry_run);
  const Result<std::vector<client::RedisUrl>> urls = cluster.urls();
  if (!urls)
    return report_failure(member_command, urls.error(), cluster.json(),
                          exit_code_for_login(urls.error()));
  return carry_out_member_order(order, *urls, cluster.json());
}

}  // namespace coterie::cli
