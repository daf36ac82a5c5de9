// The banner of the cluster's page: what is wrong, the worst first.

import {isBehind, isFounded, isStandbyBehind, named} from "./cluster.js";
import {counted, span} from "./common.js";
import {showVerdict} from "./frame.js";
import {stuckWork} from "./stuck.js";

const BACKUP_AGE_MAX_MS = 2 * 86400000;  // as in `coterie doctor`
const LINES_MAX = 8;

export const hasOldLock = group => group.leader !== null && group.oldest_lock_ms > 30000;
export const isStuck = move => move.stalled_ms > 300000;

// One line for all items of which `say` says the same. It speaks of one item, and begins with the verb.
function each(noun, items, say) {
  const same = new Map();
  for (const item of items) {
    const text = say(item);
    if (text) same.set(text, [...(same.get(text) ?? []), item.id]);
  }
  const plural = text => text.replace(/^is /, "are ").replace(/^has /, "have ").replace(/^([^:]*?(: )?)\bits /, "$1their ").replace(": it lacks", ": they lack");
  return [...same].map(([text, ids]) => `${named(noun, ids)} ${ids.length === 1 ? text : plural(text)}`);
}
const ofNodes = say => cluster => each("Node", cluster.nodes, say);
const ofStates = say => ofNodes(node => node.state && say(node.state));
const ofGroups = say => cluster => each("Group", cluster.dataGroups, say);
const ofAllGroups = say => cluster => each("Group", (cluster.shards?.groups ?? []).filter(isFounded), say);
const ofLinks = (kind, say) => cluster => cluster.links.filter(link => link.kind === kind).map(say);

const reach = ({voters}) => `${voters.reached} of ${counted(voters.all, "voter")}`;
const lacksLogin = node => node.protection?.lacks.includes("login");

// [tone, check], the worst first. A check gets what describe() returns, and returns a line, several, or nothing.
const CHECKS = [
  ["error", cluster => cluster.isCutOff && `No majority: this node reaches only ${reach(cluster)}`],
  ["error", cluster => [...new Set(cluster.nodes.map(node => node.state?.divergence).filter(Boolean))].map(text => "Replicas differ: " + text)],
  ["error", ofGroups(group => group.leader === null && "has no leader: its keys are unavailable")],
  ["error", ofStates(state => state.notReady && "is not ready: " + state.notReady)],
  ["error", ({id, nodes, state}) => state.notReady && !nodes.some(node => node.id === id) && "This node is not ready: " + state.notReady],
  ["error", ofStates(state => state.diskFull && "has a full disk")],
  ["error", ofStates(state => state.damagedValues && `has ${counted(state.damagedValues, "damaged value")} on its disk`)],
  ["error", ofAllGroups(group => group.mismatches && `has run ${counted(group.mismatches, "step")} of transactions with another result than in the rehearsal`)],
  ["error", ofAllGroups(group => hasOldLock(group) && `has had a transaction hold locks for ${span(group.oldest_lock_ms)}`)],
  ["error", ({data}) => data.memoryLevel === 2 && "Memory is full: writes that add data are refused"],
  ["error", ofStates(state => state.logTimeAhead && `has its clock ${span(state.logTimeAhead)} behind the log time: run coterie doctor`)],
  ["error", ofNodes(node => lacksLogin(node) && node.protection.gap)],
  ["warning", cluster => cluster.voters.reached === cluster.voters.majority && cluster.voters.majority < cluster.voters.all &&
    `One more failure would stop the ${cluster.shards ? "control group" : "cluster"}: it has ${reach(cluster)}`],
  ["warning", ofNodes(node => !node.reachable && "cannot be reached")],
  ["warning", ofLinks("cut", link => `The link between nodes ${link.from} and ${link.to} is cut`)],
  ["warning", ofLinks("one-way", link => `The link from node ${link.to} to node ${link.from} is cut, but the other direction works`)],
  ["warning", ofNodes(node => node.reachable && isBehind(node) && `is ${span(node.lag.ms)} behind`)],
  ["warning", ({standby}) => standby && isStandbyBehind(standby) &&
    (standby.lag === null ? "This standby cluster has not finished its first copy" : `This standby cluster is ${span(standby.lag)} behind its primary`)],
  ["warning", ({copiedAge}) => copiedAge !== null && isStandbyBehind({lag: copiedAge}) && `The standby has got no writes of the last ${span(copiedAge)}`],
  ["warning", ({jobs}) => jobs.filter(job => job.problem).map(job => `The ${job.name} job on node ${job.node} is failing: ${job.problem}`)],
  ["warning", ({work}) => stuckWork(work)],
  ["warning", ofNodes(node => node.draining && "is drained for maintenance")],
  ["warning", ofNodes(node => node.reachable && node.slow && "has much slower links or a much slower disk than the others")],
  ["warning", ofGroups(group => group.leader !== null && group.copies_up < group.copies && `has ${group.copies_up} of its ${group.copies} copies`)],
  ["warning", ({shards}) => shards?.moves.filter(isStuck).map(move =>
    `No slot has moved from group ${move.from} to group ${move.to} for ${span(move.stalled_ms)}` + (move.error && ": " + move.error))],
  ["warning", ofNodes(node => !lacksLogin(node) && node.protection?.gap)],
  ["warning", ({data}) => data.importSilent && `An unfinished import has been silent for ${span(data.importSilent)}`],
  ["warning", ({data}) => data.tieringWaits && "Some voters have no tiering, so all data must still fit into memory"],
  ["warning", ({data}) => data.memoryLevel === 1 && "Memory is nearly full"],
  ["warning", ofStates(state => state.backlog && state.notReady && `has not applied ${counted(state.backlog, "write")} of EVENTUAL yet`)],
  ["warning", ofStates(({certificateLeft: left}) => left !== null && `has a TLS certificate that ${left > 0 ? "expires in " + span(left) : "has expired"}`)],
];

function backupLines({backupAge, verifiedBackupAge}) {
  if (verifiedBackupAge === null) return [backupAge === null ? "No backup is recorded" : "No backup has been verified"];
  return verifiedBackupAge > BACKUP_AGE_MAX_MS ? [`The last verified backup is ${span(verifiedBackupAge)} old`] : [];
}

// The headline is about the running cluster. A missing backup stands below it, but the banner is not green then.
export function showFindings(cluster) {
  const [worst, ...others] = CHECKS.flatMap(([tone, check]) => [check(cluster)].flat().filter(Boolean).map(text => ({tone, text})));
  const backup = backupLines(cluster.data), lines = [...others.map(one => one.text), ...backup];
  if (lines.length > LINES_MAX) lines.splice(LINES_MAX - 1, Infinity, `and ${lines.length - LINES_MAX + 1} more: run coterie doctor`);
  const fine = cluster.nodes.length === 1 ? "The node is ready" : `All ${cluster.nodes.length} nodes are reachable and up to date`;
  const calm = cluster.work.counting.length > 0 ? "info" : "good";  // it is not known yet whether work is stuck
  showVerdict(worst?.tone ?? (backup.length > 0 ? "warning" : calm), worst?.text ?? fine, lines);
}
