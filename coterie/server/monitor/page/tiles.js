// The row of figures on the cluster's page.

import {isStandbyBehind, named} from "./cluster.js";
import {amount, byId, bytes, counted, fill, span, tile} from "./common.js";

const SLOTS = 16384;
const percent = share => `${Math.floor(100 * share) || "<1"}%`;
const sum = (nodes, of) => nodes.reduce((total, node) => total + (of(node) ?? 0), 0);

function groupsTile({dataGroups, lostGroups}) {
  const lost = sum(lostGroups, group => group.slots) / SLOTS;
  const detail = lostGroups.length === 0 ? "each has a leader"
    : lost > 0 ? `${percent(lost)} of slots down` : "no leader in " + named("group", lostGroups.map(group => group.id));
  return tile("Groups available", `${dataGroups.length - lostGroups.length} of ${dataGroups.length}`, detail, lostGroups.length > 0 ? "error" : "");
}

// Each gets what describe() returns, and returns tiles or nothing.
const TILES = [
  ({shards, leader, term}) => tile(shards ? "Control leader" : "Leader", leader ? `Node ${leader}` : "None", `term ${term}`, leader ? "" : "error"),
  ({shards, voters, isCutOff}) => tile("Voters reachable", `${voters.reached} of ${voters.all}`, `${voters.majority} needed${shards ? " for control" : ""}`,
                                       isCutOff ? "error" : voters.reached < voters.all ? "warning" : ""),
  cluster => cluster.shards && groupsTile(cluster),
  ({standby}) => standby && tile("Standby lag", standby.lag === null ? "No copy" : span(standby.lag), "behind " + standby.primary.slice(0, 8),
                                 isStandbyBehind(standby) ? "warning" : ""),
  ({copiedAge}) => copiedAge !== null && tile("Standby heard", span(copiedAge) + " ago", "it had all writes until then", isStandbyBehind({lag: copiedAge}) ? "warning" : ""),
  ({nodes}) => tile("Requests", amount(Math.round(sum(nodes, node => node.loadNow?.requests))) + "/s", counted(sum(nodes, node => node.state?.clients), "client")),
  ({data, lostGroups, isCutOff}) =>
    tile("Keys", data.keys < 1e7 ? data.keys.toLocaleString("en") : amount(data.keys), isCutOff || lostGroups.length > 0 ? "as last known" : "in all databases"),
  ({data}) => tile("Data", bytes(data.dataBytes), data.dataLimit ? `${percent(data.dataBytes / data.dataLimit)} of ${bytes(data.dataLimit)}` : "no limit yet"),
  ({nodes}) => nodes.some(node => node.state?.storedBytes) && tile("Values on disk", bytes(sum(nodes, node => node.state?.storedBytes)), "on all nodes together"),
  ({data}) => tile("Last backup", data.backupAge === null ? "None" : span(data.backupAge) + " ago",
                   data.verifiedBackupAge === null ? "none verified" : `verified ${span(data.verifiedBackupAge)} ago`),
  ({jobs}) => jobs.map(({name, node, problem}) => tile(name === "backup" ? "Backup job" : "Standby job", problem ? "Failing" : "Running", `on node ${node}`, problem ? "warning" : "")),
];

export function showTiles(cluster) {
  fill(byId("figures"), TILES.flatMap(make => make(cluster)).filter(Boolean));
}
