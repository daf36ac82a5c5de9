// The key browser. The node keeps nothing between two requests: this page asks for one step of a scan after the other, and adds them up.
// So the work ends when the tab is closed, and pauses while it is hidden.

import {bar, byId, bytes, counted, element, fill} from "./common.js";
import {showNode, showVerdict} from "./frame.js";
import {ask, bytesText, encodedPattern, typeName} from "./keys_common.js";
import {Level} from "./keys_level.js";
import {closeKey, openKey} from "./keys_value.js";

const ROWS_AT_FIRST = 30, ROWS_MORE = 200;
const COUNT_LEAST = 10, COUNT_MOST = 1000;
const RETRY_MS = 2000, RETRIES_MAX = 10, DRAW_MS = 250;
const PATIENCE_MS = 65000;  // the node itself gives a step up after a minute

let session, root;
let selected = null;  // the id of the open key
let isPaused = false, isScanning = false, trouble = null;
let count = 100;  // of a step. It follows the time that steps take, which a rate limit makes long
let stepRequest = null;  // the AbortController of the newest step
let drawnAt = 0;

const number = value => value.toLocaleString("en");
const openLevels = level => [level, ...[...level.prefixes.values()].filter(prefix => prefix.isOpen).flatMap(prefix => openLevels(prefix.level))];
const unfinished = () => openLevels(root).filter(level => !level.isDone);

// Rows are kept and only moved, so that a click or the focus survives the next step.
function arrange(parent, children) {
  children.forEach((child, i) => { if (parent.children[i] !== child) parent.insertBefore(child, parent.children[i] ?? null); });
  while (parent.children.length > children.length) parent.lastChild.remove();
}

function makeRow(level, entry, parent) {
  const name = entry.text || !parent ? entry : parent;  // a key may be named as its prefix is
  const row = element("button", {type: "button", class: "row"}, element("span", {}, bytesText(name)), ...[1, 2, 3].map(() => element("span", {})));
  row.onclick = () => {
    if (!entry.isPrefix) return select(level.prefix + entry.id);
    entry.level ??= new Level({prefix: level.prefix + entry.id});
    entry.isOpen = !entry.isOpen;
    resume();
  };
  return element("li", {}, row, element("ul", {}));
}

function drawEntry(level, entry, parent, depth) {
  entry.item ??= makeRow(level, entry, parent);
  const [row, below] = entry.item.children, [, keys, memory, share] = row.children;
  // The scan of its own level counts a prefix exactly.
  const figures = entry.level?.isDone ? entry.level : entry, atLeast = figures.isLowerBound ? "≥ " : "";
  fill(keys, [entry.isPrefix ? atLeast + number(figures.keys) : element("span", {class: "type"}, typeName(entry.type))]);
  fill(memory, figures.bytes ? [atLeast + bytes(figures.bytes)] : []);
  fill(share, figures.bytes ? [bar(figures.bytes / (root.bytes || 1))] : []);
  if (entry.isPrefix) row.setAttribute("aria-expanded", Boolean(entry.isOpen));
  else row.ariaCurrent = level.prefix + entry.id === selected ? "true" : null;
  if (entry.isOpen) drawLevel(entry.level, below, entry, depth + 1);
  else below.replaceChildren();
  return entry.item;
}

const restRow = (text, keys = "", memory = "") =>
  element("li", {class: "row rest"}, element("span", {}, text), element("span", {}, keys), element("span", {}, memory));

function drawLevel(level, list, parent, depth) {
  const all = level.entries(byId("order").value);
  level.rows ??= ROWS_AT_FIRST;
  const shown = all.filter((entry, i) => i < level.rows || entry.isOpen);
  const items = shown.map(entry => drawEntry(level, entry, parent, depth));
  const rest = field => shown.reduce((left, entry) => left - entry[field], level[field]);
  if (rest("keys") > 0) {
    level.more ??= restRow(element("button", {type: "button"}, "Show more"));
    level.more.onclick = () => { level.rows += ROWS_MORE; draw(); };
    const row = shown.length < all.length ? level.more : restRow("Smaller ones: search to find them");
    fill(row.children[1], [number(rest("keys"))]);
    fill(row.children[2], [level.bytes ? bytes(rest("bytes")) : ""]);
    items.push(row);
  }
  if (level.longNames) items.push(restRow("Names of more than 4 KiB, not counted above", number(level.longNames)));
  if (parent && !level.isDone) items.push(restRow(`Scanned ${Math.floor(level.progress * 100)} % …`));
  if (level.isDone && items.length === 0) items.push(restRow(level.pattern ? "No key matches." : session.readsAll ? "No keys." : "No keys that this user may read."));
  list.style.setProperty("--depth", depth);
  arrange(list, items);
}

function drawVerdict() {
  const levels = openLevels(root);
  const missing = [...new Set(levels.flatMap(level => [...level.missingGroups]))].sort((one, other) => one - other);
  if (trouble) {
    showVerdict("error", trouble.message, [isPaused ? "The list below is incomplete." : "This page keeps trying."]);
  } else if (missing.length) {
    showVerdict("warning", missing.length === 1 ? `Group ${missing[0]} has no majority, so its keys are missing` : `Groups ${missing.join(", ")} have no majority, so their keys are missing`,
                ["The keys of all other groups are shown. Refresh to look again."]);
  } else {
    showVerdict("info", levels.some(level => level.lacksSizes) ? "Memory is missing where this user may not run MEMORY USAGE" : "", []);
  }
  byId("verdict").hidden = !byId("headline").textContent;
}

function draw() {
  drawnAt = performance.now();
  byId("total").textContent = counted(root.keys, ...(root.pattern ? ["match", "matches"] : ["key"])) + (root.bytes ? ` · ${bytes(root.bytes)}` : "");
  byId("state").textContent = root.isDone ? "" : `so far: ${Math.floor(root.progress * 100)} % scanned`;
  byId("progress").value = root.progress;
  byId("pause").hidden = unfinished().length === 0;
  byId("pause").textContent = isPaused ? "Continue" : "Pause";
  drawLevel(root, byId("root"), null, 0);
  drawVerdict();
}

async function step(level) {
  const begun = performance.now();
  const request = (stepRequest = new AbortController()), timer = setTimeout(() => request.abort(), PATIENCE_MS);
  const parameters = {db: byId("db").value, prefix: level.prefix, pattern: level.pattern, cursor: level.cursor, count};
  level.add(await ask("scan", parameters, request.signal).finally(() => clearTimeout(timer)));
  const took = performance.now() - begun;
  count = Math.round(Math.min(COUNT_MOST, Math.max(COUNT_LEAST, count * (took < 500 ? 4 : took > 2000 ? 1 / 4 : 1))));
}

// One request at a time. The open levels take turns.
async function scan() {
  if (isScanning) return;
  isScanning = true;
  for (let turn = 0, failures = 0, levels; !isPaused && !document.hidden && (levels = unfinished()).length; ++turn) {
    const level = levels[turn % levels.length];
    try {
      await step(level);
      failures = 0;
      trouble = null;
    } catch (error) {
      if (!unfinished().includes(level)) continue;
      trouble = error;
      count = COUNT_LEAST;
      // A refused login is not repeated: failed logins are limited by address.
      isPaused ||= ![0, 503, 504].includes(error.status) || ++failures > RETRIES_MAX;
      draw();
      if (!isPaused) await new Promise(done => setTimeout(done, RETRY_MS));
    }
    if (level.isDone || performance.now() - drawnAt > DRAW_MS) draw();
  }
  isScanning = false;
  draw();
}

function resume() {
  isPaused = false;
  draw();
  scan();
}

function restart() {
  const typed = byId("pattern").value;
  root = new Level({pattern: typed ? encodedPattern(typed) : ""});
  trouble = null;
  stepRequest?.abort();
  resume();
}

// The address names the open key, so that it can be passed on.
function select(key) {
  selected = key;
  const db = byId("db").value;
  history.replaceState(null, "", `#db=${db}` + (key === null ? "" : `&key=${key}`));
  if (key === null) closeKey();
  else openKey({db, key}, () => select(null));
  if (root) draw();
}

function followAddress() {
  const [, db = 0, key = null] = location.hash.match(/^#db=(\d+)(?:&key=([\w.~:%-]*))?$/) ?? [];
  byId("db").value = db < session.databases ? Number(db) : 0;
  select(key);
  restart();
}

function showSession() {
  const user = session.hasLoggedIn ? `logged in as ${session.user}` : "the default user, without a login";
  showNode(session.node, ["read-only", user, ...(session.readsAll ? [] : ["only this user's keys"])]);
  for (let db = 0; db < session.databases; ++db) {
    const size = session.sizes[db] ? ` (${counted(session.sizes[db], "key")})` : "";
    (byId("db").options[db] ?? byId("db").appendChild(element("option", {value: db}))).textContent = `Database ${db}${size}`;
  }
}

async function begin() {
  try {
    session = await ask("session");
  } catch (error) {
    byId("off").hidden = error.status !== 404;
    byId("verdict").hidden = byId("again").hidden = error.status === 404;
    if (error.status === 404) return;
    const advice = "Log in as a user with the rules +@read and +coterie|status. If the cluster has no passwords, start the node with --key-browser local.";
    showVerdict("error", error.message, error.status === 401 ? [advice] : []);
    return;
  }
  byId("again").hidden = true;
  document.querySelector("main").hidden = false;
  showSession();
  followAddress();
  addEventListener("hashchange", followAddress);
  document.addEventListener("visibilitychange", scan);
}

byId("again").firstChild.onclick = begin;
byId("db").onchange = () => { select(null); restart(); };
byId("order").onchange = draw;
byId("pattern").onkeydown = event => { if (event.key === "Enter") restart(); };
byId("pattern").oninput = () => { if (!byId("pattern").value && root.pattern) restart(); };
byId("pause").onclick = () => { if (isPaused) resume(); else { isPaused = true; draw(); } };
byId("refresh").onclick = () => {
  select(selected);
  restart();
  ask("session").then(answer => { session = answer; showSession(); }, () => {});  // the scan reports the same failure
};
begin();
