
// Asks the node for /console.json every two seconds, and shows the answer. When none comes, the page says so and greys out what it has.

const POLL_MS = 2000, PATIENCE_MS = 3000;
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
const JOB_STATES = ["Waiting", "Delayed", "Blocked", "Running", "Dead"];
const BACKUP_AGE_MAX_MS = 2 * 86400000;  // as in `coterie doctor`

const byId = id => document.getElementById(id);
let latest = null;  // the last answer
let answeredAt = 0;  // by this browser's clock
let pointedAge = null;
const charts = CHARTS.map(chart => new Chart(chart, age => { pointedAge = age; drawCharts(); }));

// Leaves what has not changed alone, so that selected text stays selected, and a screen reader does not repeat it.
function fill(parent, children) {
  children.forEach((child, i) => {
    const old = parent.childNodes[i], node = typeof child === "string" ? document.createTextNode(child) : child;
    if (!old) parent.append(node);
    else if (!old.isEqualNode(node)) old.replaceWith(node);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

function showVerdict(tone, headline, lines) {
  byId("verdict").className = tone;
  fill(byId("headline"), [headline]);
  fill(byId("findings"), lines.map(text => element("li", {}, text)));
  document.title = (tone === "good" ? "" : "⚠ ") + (latest ? `Node ${latest.id} · Coterie` : "Coterie");
}

const loginLink = user => (user ? [] : [" ", element("a", {href: "console-login"}, "Log in")]);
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
  const figure = (name, value, detail) =>
    element("div", {}, element("dt", {}, name), element("dd", {}, element("b", {}, value), element("small", {}, detail)));
  const ago = time => span(node.now - time) + " ago";
  const percent = Math.floor(100 * node.dataBytes / node.dataLimit);
  const limit = node.dataLimit ? `${percent || "under 1"}% of ${bytes(node.dataLimit)}` : "no limit yet";
  fill(byId("figures"), [
    figure("Leader", node.leader ? `Node ${node.leader}` : "None", `term ${node.term}`),
    figure("Voters reachable", `${node.votersReachable} of ${node.voters}`, `${Math.floor(node.voters / 2) + 1} needed`),
    figure("Keys", node.keys < 1e7 ? node.keys.toLocaleString("en") : amount(node.keys), "in all databases"),
    figure("Data", bytes(node.dataBytes), limit),
    ...(node.storedBytes ? [figure("On disk", bytes(node.storedBytes), "stored values")] : []),
    figure("Clients here", node.clients.toLocaleString("en"), `limit ${node.clientsMax.toLocaleString("en")}`),
    figure("Last backup", node.backup ? ago(node.backup) : "None", node.verifiedBackup ? "verified up to " + ago(node.verifiedBackup) : "none verified")]);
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

function showQueues({queues: {sums, longest, withNames}, shards, user}) {
  const total = of => sums.reduce((sum, one) => sum + of(one), 0), count = total(one => one.queues);
  byId("work").hidden = count === 0;
  const elsewhere = (shards?.groups ?? []).filter(group => !sums.some(one => one.group === group.id));
  byId("queues-of").textContent = elsewhere.length ? `without ${counted(elsewhere.length, "group")} that only other nodes hold` : "in all databases";
  const row = (name, detail, jobs) => element("tr", {}, element("td", {}, element("bdi", {}, name), element("small", {}, detail)),
    ...JOB_STATES.map((state, i) => element("td", {"data-label": state, class: state === "Dead" && jobs[i] > 0 ? "warning" : ""}, jobs[i].toLocaleString("en"))));
  const rows = longest.map(queue => row(queue.name, queue.db ? ` database ${queue.db}` : "", queue.jobs));
  const isWhole = longest.length >= count;
  if (!isWhole) rows.push(row("", `${counted(count, "queue")} in all`, JOB_STATES.map((_, i) => total(one => one.jobs[i]))));
  fill(byId("queues").tBodies[0], rows);
  fill(byId("queues-note"), withNames ? ["These are the longest. Run coterie queue list to see all."]
    : ["Names are shown only to users who may run SCAN.", ...loginLink(user)]);
  byId("queues-note").hidden = isWhole;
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
  answeredAt = Date.now();
  document.body.classList.remove("stale");
  document.querySelector("main").hidden = false;
  byId("which").textContent = `node ${node.id}`;
  const about = [node.cluster && `cluster ${node.cluster.slice(0, 8)}`, `version ${node.version}`, node.featureLevel && `feature level ${node.featureLevel}`,
    `up for ${span(node.now - node.started)}`, node.user && `logged in as ${node.user}`].filter(Boolean);
  fill(byId("about"), about.flatMap(text => [" · ", element(text.length < 30 ? "span" : "bdi", {}, text)]).slice(1));
  showFindings(node);
  showFigures(node);
  showMembers(node);
  showGroups(node.shards);
  showQueues(node);
  drawCharts();
  showSlowCommands(node);
  fill(byId("events"), node.events.map(event =>
    element("li", {}, element("time", {}, clock(event.at)), element("span", {class: "dot " + event.severity}, event.text))));
}

function showFailure(headline, advice) {
  document.body.classList.add("stale");
  showVerdict("error", headline, [...(latest ? [`What is shown below is from ${clock(answeredAt)}, and may be wrong by now.`] : []), advice]);
}

// Returns whether to ask again. A refused login is not repeated: failed logins are limited by address.
async function ask() {
  const name = latest ? `Node ${latest.id}` : "The node";
  let answer, text;
  try {
    // Not relative to the page's address: fetch() refuses one that holds a user and a password.
    answer = await fetch(new URL("console.json", location.origin + location.pathname), {signal: AbortSignal.timeout(PATIENCE_MS)});
    text = await answer.text();
    if (answer.ok) {
      show(JSON.parse(text));
      return true;
    }
  } catch (error) {
    showFailure(text === undefined ? `${name} does not answer` : `This page cannot show the node's answer: ${error.message}`,
                "This page keeps trying. The other nodes may still be serving.");
    return true;
  }
  const refused = answer.status === 401 || answer.status === 403;
  showFailure(`${name} answers with status ${answer.status}: ${text.slice(0, 200).trim()}`, refused ? "Reload the page to log in again." : "This page keeps trying.");
  return !refused;
}

// A hidden tab asks nothing, and what it holds is old when it is shown again.
async function poll() {
  if (document.hidden) {
    document.body.classList.add("stale");
    showVerdict("info", "Paused while this tab is hidden", []);
    document.title = latest ? `Node ${latest.id} · Coterie` : "Coterie";
    document.addEventListener("visibilitychange", poll, {once: true});
  } else if (await ask()) {
    setTimeout(poll, POLL_MS);
  }
}

byId("charts").append(...charts.map(chart => chart.figure));
addEventListener("resize", drawCharts);
poll();
