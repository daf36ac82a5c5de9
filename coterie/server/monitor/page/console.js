// The page of the cluster.

import {Chart} from "./charts.js";
import {amount, byId, bytes, clock, counted, element, fill, microseconds, span, tile} from "./common.js";
import {loginLink, poll, showNode, showVerdict} from "./frame.js";

const COLUMNS = ["age", "reads", "writes", "errors", "readMedian", "readP99", "writeMedian", "writeP99", "sync", "lag", "data", "resident"];
const CHARTS = [
  {title: "Requests per second", format: amount, least: 2, series: [
    {column: "reads", name: "reads", look: "first"}, {column: "writes", name: "writes", look: "second"}, {column: "errors", name: "errors", look: "error dashed"}]},
  {title: "Latency of reads", format: microseconds, least: 100, series: [
    {column: "readP99", name: "p99", look: "first"}, {column: "readMedian", name: "median", look: "first dashed"}]},
  {title: "Latency of writes", format: microseconds, least: 100, series: [
    {column: "writeP99", name: "p99", look: "second"}, {column: "writeMedian", name: "median", look: "second dashed"}]},
  {title: "Syncs of the log", format: microseconds, least: 100, series: [{column: "sync", name: "mean", look: "second"}]},
  {title: "Replication lag", format: microseconds, least: 2e6, series: [{column: "lag", name: "of the slowest node", look: "first"}]},
  {title: "Memory", format: bytes, least: 2 ** 20, series: [
    {column: "data", name: "data", look: "first"}, {column: "resident", name: "process", look: "info dashed"}]},
];
const SAFEGUARDS = {
  login: "password", client_tls: "client TLS", client_certificates: "client certificates", peer_tls: "peer TLS", encryption: "encryption at rest",
  audit_log: "audit log", http_login: "HTTP login", client_allow_list: "client allow-list", peer_allow_list: "peer allow-list", http_allow_list: "HTTP allow-list"};
const BACKUP_AGE_MAX_MS = 2 * 86400000;  // as in `coterie doctor`

let latest = null;  // the last answer
let pointedAge = null;
const charts = CHARTS.map(chart => new Chart(chart, age => { pointedAge = age; drawCharts(); }));

const isBehind = member => member.lag !== null && member.lag.ms >= 3000;

const hasOldLock = group => group.leader !== null && group.oldest_lock_ms > 30000;
const isStuck = move => move.stalled_ms > 300000;
const isFounded = group => group.members.length > 0;

// What is wrong, the worst first: [tone, text].
function findings(node) {
  const found = [];
  const note = (holds, tone, text) => holds && found.push([tone, text]);
  const majority = Math.floor(node.voters / 2) + 1;
  const reached = `${node.votersReachable} of ${counted(node.voters, "voter")}`;
  note(node.votersReachable < majority && node.voters > 0, "error", `No majority: this node reaches only ${reached}`);
  note(node.divergence, "error", "Replicas differ: " + node.divergence);
  note(!node.ready, "error", "This node is not ready: " + node.reason);
  note(node.diskFull, "error", "The disk of this node is full");
  note(node.damagedValues, "error", `The disk of this node has ${counted(node.damagedValues, "damaged value")}`);
  const groups = (node.shards?.groups ?? []).filter(isFounded), dataGroups = groups.filter(group => group.id > 1);
  for (const group of dataGroups) note(group.leader === null, "error", `Group ${group.id} has no leader: its keys are unavailable`);
  for (const group of groups) {
    note(group.mismatches > 0, "error", `Group ${group.id} has run ${counted(group.mismatches, "step")} of transactions with another result than in the rehearsal`);
    note(hasOldLock(group), "error", `A transaction has held locks in group ${group.id} for ${span(group.oldest_lock_ms)}`);
  }
  note(node.memoryLevel === 2, "error", "Memory is full: writes that add data are refused");
  note(node.logTimeAhead > 0, "error", `Log time is ${span(node.logTimeAhead)} ahead of this node's clock: run coterie doctor`);
  const lessProtected = node.members.filter(member => member.protection?.gap);
  const isOpen = member => member.protection.lacks.includes("login");
  for (const member of lessProtected) note(isOpen(member), "error", `Node ${member.id} ${member.protection.gap}`);
  note(node.votersReachable === majority && majority < node.voters, "warning", `One more failure would stop the ${node.shards ? "control group" : "cluster"}: this node reaches ${reached}`);
  for (const member of node.members) {
    note(!member.reachable, "warning", `Node ${member.id} cannot be reached`);
    note(member.reachable && isBehind(member), "warning", `Node ${member.id} is ${span(member.lag?.ms)} behind`);
    note(member.draining, "warning", `Node ${member.id} is drained for maintenance`);
    note(member.slow, "warning", `Node ${member.id} has much slower links or a much slower disk than the others`);
  }
  for (const group of dataGroups) {
    note(group.leader !== null && group.copies_up < group.copies, "warning", `Group ${group.id} has ${group.copies_up} of its ${group.copies} copies`);
  }
  for (const move of node.shards?.moves ?? []) {
    note(isStuck(move), "warning", `No slot has moved from group ${move.from} to group ${move.to} for ${span(move.stalled_ms)}` + (move.error && ": " + move.error));
  }
  for (const member of lessProtected) note(!isOpen(member), "warning", `Node ${member.id} ${member.protection.gap}`);
  note(node.importSilent > 0, "warning", `An unfinished import has been silent for ${span(node.importSilent)}`);
  note(node.tieringWaits, "warning", "Some voters have no tiering, so all data must still fit into memory");
  note(node.memoryLevel === 1, "warning", "Memory is nearly full");
  note(node.backlog > 0 && !node.ready, "warning", `${counted(node.backlog, "write")} of EVENTUAL not applied yet`);
  const left = node.certificateDue - node.now;
  note(node.certificateDue > 0, "warning", left > 0 ? `A TLS certificate expires in ${span(left)}` : "A TLS certificate has expired");
  return found;
}

function backupFindings(node) {
  if (!node.verifiedBackup) return [node.backup ? "No backup has been verified" : "No backup is recorded"];
  const age = node.now - node.verifiedBackup;
  return age > BACKUP_AGE_MAX_MS ? [`The last verified backup is ${span(age)} old`] : [];
}

// The headline is about the running cluster. A missing backup stands below it, but the banner is not green then.
function showFindings(node) {
  const [worst, ...others] = findings(node), backup = backupFindings(node);
  if (worst) return showVerdict(worst[0], worst[1], [...others.map(([, text]) => text), ...backup]);
  const headline = node.members.length === 1 ? "The node is ready" : `All ${node.members.length} nodes are reachable and up to date`;
  showVerdict(backup.length > 0 ? "warning" : "good", headline, backup);
}

function showFigures(node) {
  const ago = time => span(node.now - time) + " ago";
  const percent = Math.floor(100 * node.dataBytes / node.dataLimit);
  const limit = node.dataLimit ? `${percent || "under 1"}% of ${bytes(node.dataLimit)}` : "no limit yet";
  fill(byId("figures"), [
    tile("Leader", node.leader ? `Node ${node.leader}` : "None", `term ${node.term}`),
    tile("Voters reachable", `${node.votersReachable} of ${node.voters}`, `${Math.floor(node.voters / 2) + 1} needed`),
    tile("Keys", node.keys < 1e7 ? node.keys.toLocaleString("en") : amount(node.keys), "in all databases"),
    tile("Data", bytes(node.dataBytes), limit),
    ...(node.storedBytes ? [tile("On disk", bytes(node.storedBytes), "stored values")] : []),
    tile("Clients here", node.clients.toLocaleString("en"), `limit ${node.clientsMax.toLocaleString("en")}`),
    tile("Last backup", node.backup ? ago(node.backup) : "None", node.verifiedBackup ? "verified up to " + ago(node.verifiedBackup) : "none verified")]);
}

// A link to the member's own console, if what it announces is an address.
function memberName(member, node) {
  const name = `Node ${member.id}`;
  if (member.id === node.id) return [name + " ", element("small", {}, "here")];
  if (!/^[\w.:[\]-]+:\d+$/.test(member.http)) return [name];
  return [element("a", {href: `${location.protocol}//${member.http}/console`}, name)];
}

function memberState(member, node) {
  if (!member.reachable) return ["error", "unreachable"];
  if (member.diverged) return ["error", "diverged"];
  if (member.draining) return ["warning", "drained"];
  if (member.id === node.id && !node.ready) return ["error", "not ready"];
  return isBehind(member) ? ["warning", "behind"] : ["good", "up"];
}

function lagText(member) {
  if (member.lag === null || (!member.reachable && member.lag.entries === 0)) return "unknown";
  if (member.lag.entries === 0) return "none";
  return counted(member.lag.entries, "entry", "entries") + (member.lag.ms >= 1000 ? ", " + span(member.lag.ms) : "");
}

function protectionText({protection}) {
  if (protection === null) return "unknown";
  const list = keys => keys.map(key => SAFEGUARDS[key]).join(", ");
  return [list(protection.has), protection.gap && "lacks " + list(protection.lacks)].filter(Boolean).join("; ") || "none";
}

function showMembers(node) {
  byId("seen-from").textContent = `as node ${node.id} sees them`;
  fill(byId("nodes").tBodies[0], node.members.map(member => {
    const [tone, state] = memberState(member, node);
    return element("tr", {},
      element("td", {}, ...memberName(member, node)),
      element("td", {}, member.role === "leader" ? element("span", {class: "badge first"}, "leader") : member.role),
      element("td", {}, element("span", {class: "dot " + tone}, state)),
      element("td", {"data-label": "Zone"}, member.zone || "–"),
      element("td", {"data-label": "Lag", class: isBehind(member) ? "warning" : ""}, lagText(member)),
      element("td", {}, element("code", {}, member.resp || "–")),
      element("td", {"data-label": "Protection", class: member.protection?.gap ? "warning" : ""}, protectionText(member)),
      element("td", {"data-label": "Round trip"}, member.roundTrip ? microseconds(member.roundTrip) : "–"));
  }));
}

function groupState(group) {
  if (!isFounded(group)) return ["info", "starting"];
  if (group.leader === null) return ["error", "no leader"];
  if (group.memory_level === "full" || group.disks_full) return ["error", "full"];
  if (hasOldLock(group)) return ["error", "locked"];
  if (group.copies_up < group.copies) return ["warning", `${group.copies_up} of ${group.copies} up`];
  return group.leaving ? ["info", "leaving"] : ["good", "up"];
}

function showGroups(shards) {
  byId("sharding").hidden = !shards;
  if (!shards) return;
  byId("settled").textContent = shards.pending.join("; ") || "nothing is moving";
  fill(byId("groups").tBodies[0], shards.groups.map(group => {
    const [tone, state] = groupState(group);
    const replicas = group.id === 1 ? "all nodes" : group.members.map(id => id + (group.unreachable.includes(id) ? " (down)" : "")).join(", ");
    const moves = shards.moves.filter(move => move.from === group.id).map(move => `${move.slots} to group ${move.to}`);
    return element("tr", {},
      element("td", {}, `Group ${group.id} `, element("small", {}, group.id === 1 ? "control" : "")),
      element("td", {}, group.leader === null ? "–" : `Node ${group.leader}`),
      element("td", {}, element("span", {class: "dot " + tone}, state)),
      element("td", {"data-label": "Replicas"}, replicas || "–"),
      element("td", {"data-label": "Slots"}, group.slots.toLocaleString("en") + (moves.length ? `, moving ${moves.join(", ")}` : "")),
      element("td", {"data-label": "Data"}, `${counted(group.keys, "key")}, ${bytes(group.bytes)}`));
  }));
}

function drawCharts() {
  if (!latest) return;
  const all = latest.samples.map(row => Object.fromEntries(COLUMNS.map((name, i) => [name, row[i]])));
  const minutes = Math.min(5, Math.max(1, Math.ceil((all[0]?.age ?? 0) / 60000)));
  const samples = all.filter(sample => sample.age <= minutes * 60000);
  byId("period").textContent = minutes === 1 ? "in the last minute" : `in the last ${minutes} minutes`;
  for (const chart of charts) chart.draw(samples, minutes * 60000, latest.now, pointedAge);
}

function showSlowCommands(node) {
  const quoted = word => (/^[^\s"]+$/.test(word) ? word : `"${word.replaceAll('"', '\\"')}"`);
  byId("slow-from").textContent = node.slowFrom < 0 ? "" : `executed here in ${microseconds(node.slowFrom)} or more`;
  fill(byId("slow"), node.slow.map(slow => element("li", {},
    element("time", {}, clock(slow.at)),
    element("code", {}, slow.words.map(quoted).join(" ") + (slow.more ? " …" : "")),
    element("b", {}, microseconds(slow.us)),
    slow.client ? element("small", {}, `from ${slow.client} ${slow.name}`) : "")));
  const note = node.slow.length === 0 ? [node.slowFrom < 0 ? "The slow log is switched off." : "There are none."]
    : node.withArguments ? [] : ["Arguments are shown only to users who may run SLOWLOG GET.", ...loginLink(node.user)];
  fill(byId("slow-note"), note);
  byId("slow-note").hidden = note.length === 0;
}

function show(node) {
  latest = node;
  const about = [node.cluster && `cluster ${node.cluster.slice(0, 8)}`, `version ${node.version}`, node.featureLevel && `feature level ${node.featureLevel}`,
    `up for ${span(node.now - node.started)}`, node.user && `logged in as ${node.user}`].filter(Boolean);
  showNode(node.id, about);
  showFindings(node);
  showFigures(node);
  showMembers(node);
  showGroups(node.shards);
  drawCharts();
  showSlowCommands(node);
  fill(byId("events"), node.events.map(event =>
    element("li", {}, element("time", {}, clock(event.at)), element("span", {class: "dot " + event.severity}, event.text))));
}

byId("charts").append(...charts.map(chart => chart.figure));
addEventListener("resize", drawCharts);
poll("console.json", show);
