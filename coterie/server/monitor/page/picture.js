// The picture of the cluster: zones as boxes, nodes with their roles and groups, and the links between them.

import {named} from "./cluster.js";
import {amount, byId, element, fill, microseconds} from "./common.js";
import {layOut} from "./picture_layout.js";

const LETTER = 7.4;  // px that a letter takes, with some to spare
const ROOMY = 150;  // px of a card that has room for whole lines
const LEGEND = {up: "works", slow: "slow", "one-way": "works only along the arrow", cut: "cut", down: "to a node out of reach", unknown: "not known"};
const CHIPS = [["leads", "leads the group"], ["follows", "has a replica"], ["count", "leads so many groups"], ["lost", "group without a leader"]];
const LINK_ORDER = ["unknown", "up", "down", "slow", "one-way", "cut"];  // the last lies on top
const SHORT = {follower: "follows", "read replica": "replica", candidate: "cand.", unreachable: "lost", "not ready": "waits",
  "no readings": "mute", "disk full": "full", diverged: "differs"};

const fitted = (text, width) => (text.length * LETTER <= width ? text : text.slice(0, Math.max(1, Math.floor(width / LETTER) - 1)) + "…");
const label = (look, x, y, text, anchor = "start") => element("text", {class: look, x, y, "text-anchor": anchor}, text);
const ledBy = node => node.groups.filter(group => group.leader === node.id).map(group => group.id);

function zoneBox({name, x, y, width, height}) {
  return element("g", {class: "zone"}, element("title", {}, name ? "Zone " + name : "No zone"), element("rect", {x, y, width, height, rx: 10}),
                 label("", x + 10, y + 18, fitted(name || "no zone", width - 16)));
}

// A chip for each data group of which the node has a replica, or their number if there is no room.
function groupChips(node, width) {
  const pitch = node.groups.some(group => group.id > 99) ? 32 : 25, y = 54;
  if (node.groups.length === 0) return [label("", 12, y + 13, "no data group")];
  if (node.groups.length * pitch > width - 20) return [label("", 12, y + 13, `leads ${ledBy(node).length} of ${node.groups.length} groups`)];
  return node.groups.map((group, i) => element("g", {class: "chip " + (group.leader === node.id ? "leads" : group.leader === null ? "lost" : "follows")},
    element("rect", {x: 12 + i * pitch, y, width: pitch - 4, height: 18, rx: 5}), label("", 10 + (i + 0.5) * pitch, y + 13, String(group.id), "middle")));
}

function roomyCard(node, width, isSharded) {
  const load = node.loadNow && `${amount(Math.round(node.loadNow.requests))} req/s · ${Math.round(100 * node.loadNow.cores)}% CPU`;
  const role = node.role === "leader" ? [element("rect", {class: "crown", x: width - 66, y: 10, width: 56, height: 19, rx: 9.5}), label("crown", width - 38, 23.5, "leader", "middle")]
    : [label("", width - 12, 24, width < 180 && node.role.length > 9 ? SHORT[node.role] : node.role, "end")];
  return [element("circle", {cx: 17, cy: 19.5, r: 4.5}), label("name", 28, 24, `Node ${node.id}`), ...role,
    node.tone === "good" ? label("", 12, 44, load || "up") : label("condition", 12, 44, node.condition), ...(isSharded ? groupChips(node, width) : [])];
}

function smallCard(node, width, isSharded) {
  const word = node.tone === "good" ? node.role : node.condition, middle = width / 2;
  return [label("name", middle, 24, width < 80 ? String(node.id) : `Node ${node.id}`, "middle"),
    label("small " + (node.tone !== "good" ? "condition" : node.role === "leader" ? "leading" : ""), middle, 43, width < 90 ? SHORT[word] ?? word : word, "middle"),
    ...(isSharded && ledBy(node).length > 0 ? [element("g", {class: "chip count"},
      element("rect", {x: middle - 18, y: 54, width: 36, height: 18, rx: 5}), label("", middle, 67, "×" + ledBy(node).length, "middle"))] : [])];
}

function nodeCard({node, x, y, width, height}, cluster) {
  const about = [`Node ${node.id}: ${node.role}, ${node.condition}`, node.state?.notReady, ledBy(node).length > 0 && "It leads " + named("group", ledBy(node))];
  const look = ["node", node.tone, node.role === "leader" && "leader", !node.reachable && "gone"].filter(Boolean).join(" ");
  return element("g", {class: look, "data-node": node.id, transform: `translate(${x.toFixed(1)} ${y})`}, element("title", {}, about.filter(Boolean).join(". ")),
                 element("rect", {class: "body", width, height, rx: 8}), ...(width >= ROOMY ? roomyCard : smallCard)(node, width, cluster.shards !== null));
}

function linkMark(link, {x, y, angle}, showsTimes) {
  const sign = {cut: "M-3.5 -3.5l7 7m0 -7l-7 7", "one-way": "M-4.5 0h9m-4 -4l4 4l-4 4"}[link.kind];
  if (sign) return [element("g", {class: "mark", transform: `translate(${x} ${y}) rotate(${angle})`}, element("circle", {r: 9}), element("path", {d: sign}))];
  const isWorking = link.kind === "up" || link.kind === "slow";
  return showsTimes && isWorking && link.roundTrip > 0 ? [label("time", x, y + 4, microseconds(link.roundTrip), "middle")] : [];
}

function linkArc(link, layout, showsTimes) {
  const arc = layout.arc(link.from, link.to), time = link.kind === "up" || link.kind === "slow" ? `, ${microseconds(link.roundTrip)} for a round trip` : "";
  const state = link.kind === "one-way" ? `works only from node ${link.from} to node ${link.to}` : LEGEND[link.kind];
  return element("g", {class: "link " + link.kind, "data-link": `${link.from}-${link.to}`}, element("title", {}, `Link of nodes ${link.from} and ${link.to}: ${state}${time}`),
                 element("path", {class: "wire", d: arc.path}), ...linkMark(link, arc, showsTimes));
}

// What the picture cannot show, and why.
function blindSpots({id, nodes, isCutOff}) {
  const gone = nodes.filter(node => !node.reachable).map(node => node.id), mute = nodes.filter(node => node.reachable && !node.state).map(node => node.id);
  return [
    isCutOff && gone.length > 0 && `Node ${id} has no contact with ${named("node", gone)}, so it cannot tell whether the cluster has stopped or goes on without it. ` +
      "Open the console of another node to find out.",
    mute.length > 0 && `The figures lack ${named("node", mute)}: no readings have arrived.`,
  ].filter(Boolean).join(" ");
}

export function showPicture(cluster) {
  const svg = byId("picture"), count = cluster.nodes.length;
  const layout = layOut(cluster.nodes, Math.max(260, svg.getBoundingClientRect().width), cluster.shards ? 82 : 56);
  const links = LINK_ORDER.flatMap(kind => cluster.links.filter(link => link.kind === kind));
  svg.setAttribute("height", layout.height);
  svg.classList.toggle("crowded", count > 8);
  fill(svg, [...layout.boxes.map(zoneBox), ...links.map(link => linkArc(link, layout, layout.isRow && count <= 4)), ...layout.cards.map(card => nodeCard(card, cluster))]);
  const kinds = Object.keys(LEGEND).filter(kind => links.some(link => link.kind === kind));
  const chips = CHIPS.filter(([look]) => svg.querySelector(".chip." + look));
  fill(byId("picture-legend"), [...kinds.map(kind => element("li", {class: kind}, (kind === kinds[0] ? "link " : "") + LEGEND[kind])),
    ...chips.map(([look, text]) => element("li", {class: "chip " + look}, text))]);
  const note = blindSpots(cluster);
  byId("blind-spots").hidden = !note;
  fill(byId("blind-spots"), [note]);
}
