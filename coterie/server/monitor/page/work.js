// The page of the work: the queues, schedules, services, locks, elections and circuit breakers of the whole cluster, the stuck ones first.

import {byId, clock, counted, dot, element, fill, fillTable, span, tile} from "./common.js";
import {loginLink, poll, showNode, showVerdict} from "./frame.js";
import {stuckWork} from "./stuck.js";

const number = count => count.toLocaleString("en");
const none = text => element("span", {class: "none"}, text);
const jobs = count => (count === 0 ? none("0") : number(count));
const nameOf = item => [element("bdi", {}, item.name), ...(item.db ? [" ", element("small", {}, `database ${item.db}`)] : [])];
const groupsInWords = ids => (ids.length === 1 ? `group ${ids[0]}` : `groups ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`);

// `count` includes those that are not listed.
function partyList(parties, count, describe) {
  if (count === 0) return none("–");
  const more = count > parties.length ? [element("li", {class: "none"}, `and ${number(count - parties.length)} more`)] : [];
  return element("ul", {class: "parties"}, ...parties.map(party => element("li", {}, ...describe(party))), ...more);
}

function requests(line, state, count) {
  return partyList(line.parties.filter(party => party.state === state), count, party => [
    element("code", {}, element("bdi", {}, party.name)),
    element("small", {}, ...(party.detail ? [element("bdi", {}, party.detail), " · "] : []), party.token ? `token ${party.token} · ` : "",
            `for ${span(party.age_ms)} · lease ends in ${span(party.lease_left_ms)}`)]);
}

function queueRow(queue) {
  const state = queue.unattended_queues ? dot("warning", "No worker") : queue.dead ? dot("warning", "Dead letters")
    : queue.running ? dot("good", "Working") : dot("info", queue.waiting ? "Waiting" : "Idle");
  const marked = (isStuck, text) => (isStuck ? element("b", {class: "warning"}, text) : text);
  return [state, jobs(queue.waiting), jobs(queue.delayed), jobs(queue.blocked), jobs(queue.running), marked(queue.dead, jobs(queue.dead)),
    queue.oldest_job_ms ? marked(queue.unattended_queues, span(queue.oldest_job_ms)) : none("–")];
}

function scheduleRow(schedule) {
  const state = schedule.overdue_schedules ? dot("warning", `Overdue by ${span(schedule.late_ms)}`)
    : schedule.next_at_ms === 0 ? dot("info", "No further run") : schedule.late_ms >= 2000 ? dot("info", `Due for ${span(schedule.late_ms)}`) : dot("good", "On time");
  return [state, element("bdi", {}, schedule.queue), element("code", {}, schedule.expression), schedule.next_at_ms ? clock(schedule.next_at_ms) : none("–")];
}

function serviceRow(service) {
  const all = service.healthy + service.unhealthy;
  const state = service.down_services ? dot("warning", "No healthy instance") : dot(service.unhealthy ? "info" : "good", `${number(service.healthy)} of ${number(all)} healthy`);
  const instance = party => [
    dot({up: "good", failing: "error", expired: "error"}[party.state] ?? "info", element("code", {}, element("bdi", {}, party.name))),
    element("small", {}, `${party.state} for ${span(party.age_ms)}`, ...(party.detail ? [" · zone ", element("bdi", {}, party.detail)] : []))];
  return [state, all === 0 ? "None is registered, and clients are waiting for one" : partyList(service.parties, all, instance)];
}

function lockRow(lock) {
  const held = lock.holders === 0 ? "Handing over" : lock.permits > 1 ? `${number(lock.holders)} of ${counted(lock.permits, "permit")}`
    : lock.holders > 1 ? counted(lock.holders, "reader") : "Held";
  return [dot(lock.waiters ? "info" : "good", held + (lock.waiters ? `, ${number(lock.waiters)} waiting` : "")),
    requests(lock, "holder", lock.holders), requests(lock, "waiter", lock.waiters)];
}

function electionRow(election) {
  const leaders = election.parties.filter(party => party.state === "holder").length;
  return [leaders ? dot("good", "Has a leader") : dot("info", "Handing over"), requests(election, "holder", leaders), requests(election, "waiter", election.candidates)];
}

function breakerRow(breaker, now) {
  return [dot("info", breaker.state === "open" ? "Open" : "Half-open"), number(breaker.failures),
    breaker.probe_at_ms > now ? `in ${span(breaker.probe_at_ms - now)}` : "the next call"];
}

// The list in the data, its total, the subcommand that lists all, and the cells behind the name.
const SECTIONS = [
  ["queues", "queues", "queue", queueRow],
  ["schedules", "schedules", "cron", scheduleRow],
  ["services", "services", "service", serviceRow],
  ["locks", "locks", "lock", lockRow],
  ["elections", "elections", "elect", electionRow],
  ["breakers", "open_breakers", "breaker", breakerRow],
];

function showSections(work) {
  for (const [list, total, subcommand, row] of SECTIONS) {
    const section = byId(list), items = work[list], more = work.totals[total] - items.length, note = section.querySelector(".note");
    section.hidden = items.length === 0;
    fillTable(section.querySelector("table"), items.map(item => [nameOf(item), ...row(item, work.now_ms)]));
    note.hidden = more <= 0;
    fill(note, [`And ${number(more)} more. `, element("code", {}, `coterie ${subcommand} list`), " shows all that you may read."]);
  }
}

function showFigures({totals}) {
  const tone = stuck => (stuck > 0 ? "warning" : "");
  fill(byId("figures"), [
    tile("Waiting jobs", number(totals.waiting), `in ${counted(totals.queues, "queue")}`, tone(totals.unattended_queues)),
    tile("Dead letters", number(totals.dead), `in ${counted(totals.queues_with_dead_letters, "queue")}`, tone(totals.dead)),
    tile("Schedules", number(totals.schedules), `${number(totals.overdue_schedules)} overdue`, tone(totals.overdue_schedules)),
    tile("Services", number(totals.services), `${number(totals.down_services)} down`, tone(totals.down_services)),
    tile("Locks", number(totals.locks), counted(totals.waiters, "waiter")),
    tile("Elections", number(totals.elections), `${counted(totals.candidates, "candidate")} waiting`)]);
}

function showFindings(work) {
  const stuck = stuckWork(work);
  const keysOf = ids => (work.is_sharded ? groupsInWords(ids) : "the cluster");
  const gaps = [
    work.unreachable.length > 0 && `This node cannot reach a current copy of ${keysOf(work.unreachable)}, whose work is missing below`,
    work.totals.unread > 0 && `${counted(work.totals.unread, "object")} could not be read`].filter(Boolean);
  const counting = work.counting.length > 0 ? [`The keys of ${keysOf(work.counting)} are being counted`] : [];
  const lines = [...stuck, ...gaps, ...counting];
  const tone = work.unreachable.length > 0 ? "error" : stuck.length + gaps.length > 0 ? "warning" : counting.length > 0 ? "info" : "good";
  if (stuck.length > 0) showVerdict(tone, "Work is stuck", lines);
  else showVerdict(tone, lines[0] ?? "No work is stuck", lines.slice(1));
}

function showNotice(work) {
  const count = SECTIONS.reduce((sum, [, total]) => sum + work.totals[total], 0), isNamed = SECTIONS.some(([list]) => work[list].length > 0);
  const isWhole = work.counting.length + work.unreachable.length === 0;
  const notice = count === 0 ? (isWhole ? ["Queues, schedules, services, locks and elections appear here as soon as a client uses them."] : [])
    : isNamed ? [] : ["Names are shown only to users who may run SCAN and read the keys, and never on a witness.", ...loginLink(work.user)];
  fill(byId("notice"), notice);
  byId("notice").hidden = notice.length === 0;
}

function show(work) {
  showNode(work.id, ["the whole cluster", work.age_ms >= 5000 && `counted ${span(work.age_ms)} ago`, work.user && `logged in as ${work.user}`].filter(Boolean));
  showFindings(work);
  showFigures(work);
  showNotice(work);
  showSections(work);
}

poll("console/work.json", show, 1000);
