// See node_view.h.
#include "coterie/client/node_view.h"

#include <algorithm>
#include <charconv>
#include <map>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/client/redis_link.h"

namespace coterie::client {

namespace {

namespace json = boost::json;

uint64_t number(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  if (value == nullptr) return 0;
  if (value->is_uint64()) return value->get_uint64();
  return value->is_int64() ? static_cast<uint64_t>(value->get_int64()) : 0;
}

std::string text(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

bool flag(const json::object& object, std::string_view name) {
  const json::value* value = object.if_contains(name);
  return value != nullptr && value->is_bool() && value->get_bool();
}

NodeView view_from(const json::object& object) {
  NodeView view;
  view.id = number(object, "id");
  view.pid = static_cast<int64_t>(number(object, "pid"));
  view.role = text(object, "role");
  if (const uint64_t leader = number(object, "leader"); leader != 0) view.leader = leader;
  view.term = number(object, "term");
  view.commit = number(object, "commit");
  view.applied = number(object, "applied");
  view.last = number(object, "last");
  view.keys = number(object, "keys");
  view.resp = text(object, "resp");
  view.http = text(object, "http");
  view.ready = flag(object, "ready");
  view.voter = flag(object, "voter");
  view.standby = flag(object, "standby");
  view.witness = flag(object, "witness");
  view.counts = view.voter || (!view.standby && !object.contains("read_replica"));
  view.not_ready_reason = text(object, "not_ready_reason");
  view.divergence = text(object, "divergence");
  view.zone = text(object, "zone");
  view.draining = flag(object, "draining");
  view.at_cluster_port = flag(object, "at_cluster_port");
  view.cluster = text(object, "cluster");
  view.peer = text(object, "peer");
  view.connected = flag(object, "connected") || !object.contains("connected");
  view.state_digest = text(object, "state_digest");
  if (const auto* shards = object.if_contains("shards")) view.shards = json::serialize(*shards);
  json::object copies;
  for (const char* name : {"standby", "copied_until_ms", "jobs"}) {
    const json::value* value = object.if_contains(name);
    if (value != nullptr && !value->is_bool()) copies[name] = *value;
  }
  if (!copies.empty()) view.copies = json::serialize(copies);
  return view;
}

// Removes and returns what comes before the next `separator`.
std::string_view take_field(std::string_view& rest, char separator) {
  const std::string_view field = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return field;
}

// CLUSTER NODES writes IPv6 addresses without brackets.
std::string address_of_cluster_node(std::string_view address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return {};
  if (colon == 0) return fmt::format("0.0.0.0{}", address);
  if (address.find(':') == colon) return std::string(address);
  return fmt::format("[{}]{}", address.substr(0, colon), address.substr(colon));
}

// The name of a node in the replies to CLUSTER.
constexpr size_t id_digits = 8, cluster_digits = 32;

resp::Value value_named(const resp::Value& pairs, std::string_view name) {
  for (size_t i = 0; i + 1 < pairs.elements.size(); i += 2) {
    if (pairs.elements[i].text == name) return pairs.elements[i + 1];
  }
  return {};
}

}  // namespace

bool ClusterView::degraded() const {
  return !leader || std::any_of(nodes.begin(), nodes.end(), [](const NodeView& node) {
    return !node.alive || !node.ready || !node.divergence.empty();
  });
}

const NodeView* ClusterView::find(uint64_t id) const {
  const auto found =
      std::find_if(nodes.begin(), nodes.end(), [&](const NodeView& node) { return node.id == id; });
  return found == nodes.end() ? nullptr : &*found;
}

Result<NodeView> parse_view(std::string_view bytes) {
  boost::system::error_code error;
  const json::value value = json::parse(bytes, error);
  if (error || !value.is_object())
    return fail(Fault::corrupt, "the node's status is no JSON object");
  NodeView view = view_from(value.get_object());
  if (view.id == 0) return fail(Fault::corrupt, "the node's status names no node");
  view.alive = true;
  if (const json::value* members = value.get_object().if_contains("members");
      members != nullptr && members->is_array()) {
    for (const json::value& member : members->get_array()) {
      if (member.is_object()) view.members.push_back(view_from(member.get_object()));
    }
  }
  return view;
}

Result<NodeView> parse_cluster_nodes(std::string_view lines) {
  NodeView view;
  while (!lines.empty()) {
    std::string_view line = take_field(lines, '\n');
    const std::string_view name = take_field(line, ' ');
    std::string_view address = take_field(line, ' ');
    const std::string_view flags = take_field(line, ' ');
    if (name.size() != id_digits + cluster_digits) continue;
    NodeView& member = view.members.emplace_back();
    std::from_chars(name.data(), name.data() + id_digits, member.id, 16);
    member.resp = address_of_cluster_node(take_field(address, '@'));
    member.connected = !flags.ends_with("fail");
    if (flags.ends_with("master")) view.leader = member.id;
    if (!flags.starts_with("myself")) continue;
    view.id = member.id;
    if (name.find_first_not_of('0', id_digits) != std::string_view::npos)
      view.cluster = name.substr(id_digits);
  }
  if (view.id == 0) return fail(Fault::corrupt, "the reply to CLUSTER NODES names no node");
  view.alive = true;
  view.ready = view.leader.has_value();
  return view;
}

Result<NodeView> parse_cluster_shards(const resp::Value& reply) {
  NodeView view;
  const resp::Value nodes =
      reply.elements.empty() ? resp::Value() : value_named(reply.elements[0], "nodes");
  for (const resp::Value& node : nodes.elements) {
    const std::string name = value_named(node, "id").text;
    if (name.size() != id_digits + cluster_digits) continue;
    NodeView& member = view.members.emplace_back();
    std::from_chars(name.data(), name.data() + id_digits, member.id, 16);
    member.resp = address_of_cluster_node(fmt::format("{}:{}", value_named(node, "endpoint").text,
                                                      value_named(node, "port").integer));
    member.connected = value_named(node, "health").text == "online";
    if (member.connected && value_named(node, "role").text == "master") view.leader = member.id;
    if (name.find_first_not_of('0', id_digits) != std::string::npos)
      view.cluster = name.substr(id_digits);
  }
  if (view.members.empty())
    return fail(Fault::corrupt, "the reply to CLUSTER SHARDS names no node");
  view.alive = true;
  view.ready = view.leader.has_value();
  return view;
}

std::optional<uint64_t> agreed_leader(const std::vector<NodeView>& nodes) {
  std::map<uint64_t, size_t> votes;
  const auto voters = static_cast<size_t>(std::ranges::count(nodes, true, &NodeView::counts));
  for (const NodeView& node : nodes) {
    if (node.counts && node.alive && node.leader && ++votes[*node.leader] * 2 > voters)
      return node.leader;
  }
  return std::nullopt;
}

Result<NodeView> ask_node(const RedisUrl& url, Duration patience, AskFor what) {
  COTERIE_TRY(link, RedisLink::connect(url, {.connect = patience, .reply = patience}));
  std::vector<std::string_view> words{"COTERIE", "STATUS"};
  if (what == AskFor::status_and_digest) words.push_back("DIGEST");
  COTERIE_TRY(reply, link.command(words));
  if (reply.is_error())
    return fail(Fault::refused, fmt::format("{}: {}", url.address(), reply.text));
  return parse_view(reply.text);
}

Result<ClusterView> ask_cluster(const std::vector<RedisUrl>& entries, Duration patience,
                                AskFor what) {
  Error last{Fault::invalid, "no node was named"};
  for (const RedisUrl& entry : entries) {
    Result<NodeView> first = ask_node(entry, patience, what);
    if (!first) {
      if (last.fault != Fault::refused) last = first.error();  // a refusal says the most
      continue;
    }
    std::map<uint64_t, NodeView> nodes;
    for (const NodeView& member : first->members) nodes[member.id] = member;
    nodes[first->id] = *first;
    for (auto& [id, node] : nodes) {
      if (node.alive || node.resp.empty()) continue;
      const Result<RedisUrl> url = parse_redis_url(node.resp);
      if (!url) continue;
      Result<NodeView> view = ask_node(entry.at(*url), patience, what);
      if (!view && view.error().fault == Fault::refused) node.refusal = view.error().message;
      if (view && view->id == id) node = *std::move(view);
    }
    for (const NodeView& member : first->members) nodes[member.id].counts = member.counts;
    ClusterView cluster;
    for (auto& [id, node] : nodes) cluster.nodes.push_back(std::move(node));
    cluster.leader = agreed_leader(cluster.nodes);
    return cluster;
  }
  return std::unexpected(last);
}

}  // namespace coterie::client
