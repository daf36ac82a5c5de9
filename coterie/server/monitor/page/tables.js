// The tables of the nodes and of the groups.

import {sparkline} from "./charts.js";
import {isFounded, named} from "./cluster.js";
import {periodOf} from "./cluster_charts.js";
import {amount, bar, byId, bytes, counted, dot, element, fill, fillTable, microseconds, span} from "./common.js";
import {hasOldLock} from "./verdict.js";

const SAFEGUARDS = {
  login: "password", client_tls: "client TLS", client_certificates: "client certificates", peer_tls: "peer TLS", encryption: "encryption at rest",
  audit_log: "audit log", http_login: "HTTP login", client_allow_list: "client allow-list", peer_allow_list: "peer allow-list", http_allow_list: "HTTP allow-list"};

const below = text => element("small", {class: "below", title: text}, text);

// A link to the node's own console, if what it announces is an address.
function nodeName(node, cluster) {
  const name = `Node ${node.id}`;
  if (node.id === cluster.id) return [name + " ", element("small", {}, "here")];
  return /^[\w.:[\]-]+:\d+$/.test(node.http) ? [element("a", {href: `${location.protocol}//${node.http}/console`}, name)] : [name];
}

function lagText(node) {
  if (node.lag === null || (!node.reachable && node.lag.entries === 0)) return "unknown";
  if (node.lag.entries === 0) return "none";
  return [counted(node.lag.entries, "entry", "entries"), ...(node.lag.ms >= 1000 ? [below(span(node.lag.ms))] : [])];
}

function protectionText({protection}) {
  if (protection === null) return "unknown";
  const list = keys => keys.map(key => SAFEGUARDS[key]).join(", ");
  return [list(protection.has), protection.gap && "lacks " + list(protection.lacks)].filter(Boolean).join("; ") || "none";
}

// From the node that serves the page.
function roundTripText(node, {id, links}) {
  const link = links.find(({from, to}) => (from === id && to === node.id) || (to === id && from === node.id));
  return link?.roundTrip && (link.kind === "up" || link.kind === "slow") ? microseconds(link.roundTrip) : "–";
}

function diskCell({state}) {
  if (!state?.disk) return "–";
  const share = 1 - state.diskFree / state.disk;
  return [`${bytes(state.diskFree)} free`, bar(share, state.diskFull ? "error" : share > 0.9 ? "warning" : "first")];
}

export function showNodes(cluster) {
  // One scale for all nodes, so that they can be compared.
  const trend = (column, least) => {
    const most = Math.max(least, ...cluster.nodes.flatMap(node => node.load.map(point => point[column])));
    return node => sparkline(node.load, column, periodOf(cluster), most);
  };
  const requests = trend("requests", 1), cores = trend("cores", 0.1), resident = trend("resident", 1);
  fillTable(byId("nodes"), cluster.nodes.map(node => {
    const {state, loadNow} = node, figure = (value, detail) => element("span", {class: "figure"}, value, below(detail));
    return [
      [...nodeName(node, cluster), below(node.resp)],
      [node.role === "leader" ? element("span", {class: "badge first"}, "leader") : node.role, below(node.zone)],
      [dot(node.tone, node.condition), below(state ? `${state.version}, for ${span(state.upFor)}` : "")],
      lagText(node),
      [loadNow ? figure(amount(Math.round(loadNow.requests)) + "/s", counted(state.clients, "client")) : figure("–", ""), requests(node)],
      [loadNow ? figure(Math.round(100 * loadNow.cores) + "%", "of a core") : figure("–", ""), cores(node)],
      [state ? figure(bytes(state.resident), state.memory ? "of " + bytes(state.memory) : "") : figure("–", ""), resident(node)],
      diskCell(node),
      roundTripText(node, cluster)];
  }));
  const protections = new Map();
  for (const node of cluster.nodes) protections.set(protectionText(node), [...(protections.get(protectionText(node)) ?? []), node.id]);
  fill(byId("protection"), [[...protections].map(([text, ids]) => `Protection${protections.size > 1 ? " of " + named("node", ids) : ""}: ${text}.`).join(" ")]);
}

function groupState(group) {
  if (!isFounded(group)) return ["info", "starting"];
  if (group.leader === null) return ["error", "no leader"];
  if (group.memory_level === "full" || group.disks_full) return ["error", "full"];
  if (hasOldLock(group)) return ["error", "locked"];
  if (group.copies_up < group.copies) return ["warning", `${group.copies_up} of ${group.copies} up`];
  return group.leaving ? ["info", "leaving"] : ["good", "up"];
}

export function showGroups({shards}) {
  byId("sharding").hidden = !shards;
  if (!shards) return;
  fill(byId("settled"), [shards.pending.join("; ") || "nothing is moving"]);
  fillTable(byId("groups"), shards.groups.map(group => {
    const replicas = group.id === 1 ? "all nodes" : group.members.map(id => id + (group.unreachable.includes(id) ? " (down)" : "")).join(", ");
    const moves = shards.moves.filter(move => move.from === group.id).map(move => `${move.slots} to group ${move.to}`);
    return [
      [`Group ${group.id} `, element("small", {}, group.id === 1 ? "control" : "")],
      group.leader === null ? "–" : `Node ${group.leader}`,
      dot(...groupState(group)),
      replicas || "–",
      group.slots.toLocaleString("en") + (moves.length ? `, moving ${moves.join(", ")}` : ""),
      `${counted(group.keys, "key")}, ${bytes(group.bytes)}` + (group.leader === null && isFounded(group) ? " (as last known)" : "")];
  }));
}
