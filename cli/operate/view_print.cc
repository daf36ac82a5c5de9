// See view_print.h.
#include "cli/operate/view_print.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "cli/common/terminal.h"

namespace coterie::cli {

namespace {

namespace json = boost::json;

json::object json_of(const client::NodeView& node) {
  json::object out{{"id", node.id},
                   {"pid", nullptr},
                   {"alive", node.alive},
                   {"role", nullptr},
                   {"leader", nullptr}};
  for (const char* name : {"term", "commit", "applied", "last"}) out[name] = nullptr;
  out["resp"] = node.resp;
  out["http"] = node.http;
  out["keys"] = nullptr;
  out["ready"] = node.ready;
  if (!node.refusal.empty()) out["refusal"] = node.refusal;
  if (!node.zone.empty()) out["zone"] = node.zone;
  if (node.draining) out["draining"] = true;
  if (!node.alive) return out;
  out["pid"] = node.pid;
  out["role"] = node.role;
  if (node.leader) out["leader"] = *node.leader;
  out["term"] = node.term;
  out["commit"] = node.commit;
  out["applied"] = node.applied;
  out["last"] = node.last;
  out["keys"] = node.keys;
  if (!node.divergence.empty()) out["divergence"] = node.divergence;
  return out;
}

}  // namespace

std::string view_json(const client::ClusterView& view) {
  json::array nodes;
  for (const client::NodeView& node : view.nodes) nodes.push_back(json_of(node));
  json::object out{{"leader", nullptr}, {"nodes", std::move(nodes)}};
  if (view.leader) out["leader"] = *view.leader;
  return json::serialize(out);
}

std::string view_table(const client::ClusterView& view, bool colour) {
  const Style style(colour);
  size_t zone_width = 0;  // 0: no zones are used, and there is no such column
  for (const client::NodeView& node : view.nodes) {
    if (!node.zone.empty()) zone_width = std::max({zone_width, node.zone.size() + 2, size_t{6}});
  }
  const auto node_and_zone = [&](const auto& node, std::string_view zone) {
    if (zone_width == 0) return fmt::format("{:<5}", node);
    return fmt::format("{:<5}{:<{}}", node, zone.empty() ? "-" : zone, zone_width);
  };
  std::string out = style.bold(fmt::format("{}{:<11}{:<8}{:<6}{:<10}{:<10}{:<9}{:<9}{:<18}{}\n",
                                           node_and_zone("node", "zone"), "role", "leader", "term",
                                           "commit", "applied", "keys", "pid", "clients", "ready"));
  for (const client::NodeView& node : view.nodes) {
    if (!node.alive) {
      out += node_and_zone(node.id, node.zone) + style.red(fmt::format("{:<11}", "no answer"));
      out += fmt::format("{:<8}{:<6}{:<10}{:<10}{:<9}{:<9}{}\n", "-", "-", "-", "-", "-", "-",
                         node.resp);
      continue;
    }
    const std::string leader = node.leader ? std::to_string(*node.leader) : "-";
    out += fmt::format("{}{:<11}{:<7} {:<5} {:<9} {:<9} {:<8} {:<8} {:<17} ",
                       node_and_zone(node.id, node.zone), node.role, leader, node.term, node.commit,
                       node.applied, node.keys, node.pid, node.resp);
    out += !node.ready     ? style.red("no: " + node.not_ready_reason)
           : node.draining ? "draining"
                           : style.green("yes");
    out += "\n";
  }
  for (const client::NodeView& node : view.nodes) {
    if (!node.refusal.empty())
      out += style.red(fmt::format("node {} cannot be asked: {}\n", node.id, node.refusal));
    if (!node.divergence.empty())
      out += style.red(fmt::format("node {} reports: {}\n", node.id, node.divergence));
  }
  if (!view.leader) out += style.red("no leader: a majority of the nodes does not agree on one\n");
  return out;
}

}  // namespace coterie::cli
